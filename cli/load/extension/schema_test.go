package extension

import (
	"slices"
	"strings"
	"testing"

	"shoal/api/autoscale"
	"shoal/api/ingress"
	"shoal/api/rollout"
	"shoal/api/volumespec"
)

// The parsers of these options are in other packages, so a new option could lack its type.
func TestOptionTypesMatchTheirParsers(t *testing.T) {
	options := slices.Concat(new(ingress.Route).Options(), new(rollout.Canary).Options(), new(rollout.BlueGreen).Options())
	for _, o := range options {
		accepts := func(text string) bool { return o.Set(text) == nil }
		want := "text"
		switch {
		case o.Repeatable:
			want = "text or list"
		case accepts("word"), accepts("off"), accepts("1%"), accepts("1G"): // a name, or a value with several forms
		case accepts("true"):
			want = "boolean"
		case accepts("7"):
			want = "integer"
		case accepts("7s"):
			want = "duration"
		}
		if got := optionType(o); got.Kind != want && got.Kind != "word" {
			t.Errorf("%s is declared as %s, but parsed as %s", o.Name, got.Kind, want)
		}
	}
}

func TestDeclaredWordsAreAccepted(t *testing.T) {
	for _, k := range optionKeys(new(ingress.Route).Options()) {
		for _, word := range k.Words {
			if _, err := ingress.Parse("a.test:80," + k.Name + "=" + word); err != nil {
				t.Error(err)
			}
		}
	}
	modes := access(new(volumespec.Access))
	for _, word := range slices.Concat(modes.Words, modes.aliases) {
		if err := modes.Set(word); err != nil {
			t.Errorf("%s: %v", word, err)
		}
	}
}

func TestAutoscaleKeysMatchTheParser(t *testing.T) {
	var declared []string
	for _, k := range flatPolicyKeys() {
		declared = append(declared, hyphenated(k.Name))
		if _, err := autoscale.Parse(k.Name + "=1"); err != nil && strings.Contains(err.Error(), "unknown key") {
			t.Error(err)
		}
		if got, want := len(describeSection(k.Name)), len(sectionKeys(k.Name)); got != want {
			t.Errorf("%d of the %d keys of %s are described", got, want, k.Name)
		}
	}
	_, err := autoscale.Parse("nosuch=1")
	_, known, found := strings.Cut(err.Error(), "use one of ")
	if !found {
		t.Fatalf("the error lists no keys: %v", err)
	}
	for name := range strings.SplitSeq(known, ", ") {
		if !slices.Contains(declared, name) {
			t.Errorf("%s is not described", name)
		}
	}
}
