package access

import (
	"strings"
	"testing"
)

func TestCovers(t *testing.T) {
	r := Rights{Role: Deployer, Stacks: []string{"shop", "team-?-*"}}
	for stack, want := range map[string]bool{"shop": true, "shop2": false, "Shop": false, "team-a-web": true, "team-ab-web": false, "": false} {
		if r.Covers(stack) != want {
			t.Errorf("Covers(%q) should be %t", stack, want)
		}
	}
	if (Rights{Stacks: []string{"*"}}).Covers("") || !(Rights{}).Covers("") {
		t.Error("only rights without patterns cover objects outside stacks")
	}
}

func TestValidate(t *testing.T) {
	for want, r := range map[string]Rights{
		"":                      {Role: Deployer, Stacks: []string{"a*"}, Grants: []Grant{Engine, "volume:group:x"}},
		"invalid role":          {Role: "root"},
		"invalid stack pattern": {Role: Viewer, Stacks: []string{""}},
		`pattern "[a"`:          {Role: Viewer, Stacks: []string{"[a"}},
		"invalid grant":         {Role: Deployer, Grants: []Grant{"secret:"}},
		"no effect":             {Role: Viewer, Grants: []Grant{Privileged}},
		"too many":              {Role: Viewer, Stacks: make([]string, MaxEntries+1)},
	} {
		if err := r.Validate(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", r, err, want)
		}
	}
}
