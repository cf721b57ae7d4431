package certificate

import (
	"strings"
	"testing"

	"shoal/api/ingress"
)

func TestContacts(t *testing.T) {
	for _, c := range []struct{ email, directory, want string }{
		{"admin@example.com", "", ""},
		{"admin@Example.org", "https://acme-staging-v02.api.letsencrypt.org/directory", ""},
		{"admin@example.com", "https://ca.test/dir", "mailto:admin@example.com"},
		{"admin@example.com.test", "", "mailto:admin@example.com.test"},
	} {
		if got := contacts(ingress.Settings{ACMEEmail: c.email, ACMEDirectory: c.directory}.WithDefaults()); strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
