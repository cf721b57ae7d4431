package git

import (
	"testing"

	"shoal/api/gitspec"
)

func TestSendsSecretElsewhere(t *testing.T) {
	old := gitspec.Spec{URL: "https://git.example.com/shop.git", Secret: "token"}
	for _, test := range []struct {
		url, secret string
		want        bool
	}{
		{"https://acme@GIT.example.com:443/store.git", "token", false},
		{"https://git.example.org/shop.git", "token", true},
		{"https://git.example.org/shop.git", "", false},
		{"ssh://git@git.example.org/shop.git", "key", false},
	} {
		if got := sendsSecretElsewhere(old, gitspec.Spec{URL: test.url, Secret: test.secret}); got != test.want {
			t.Errorf("%s with the secret %q: got %t", test.url, test.secret, got)
		}
	}
}

func TestAnUpdateWaitsForTheNewTask(t *testing.T) {
	source := gitspec.Source{Absence: &gitspec.Absence{Overdue: true}}
	source.Failure.Error = "no contact"
	source.SyncsRequested = 1
	if outcomeOf(source, 1).Err == nil {
		t.Error("a sync waits for a task that is overdue")
	}
	source.Generation = 1
	if err := outcomeOf(source, 1).Err; err != nil {
		t.Errorf("an update fails because of the task that it replaces: %v", err)
	}
}
