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
