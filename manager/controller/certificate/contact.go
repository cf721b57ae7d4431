package certificate

import (
	"net/url"
	"slices"
	"strings"

	"shoal/api/ingress"
)

// contacts omits an address that was copied from an example. Let's Encrypt refuses those, but requires no contact.
func contacts(s ingress.Settings) []string {
	_, domain, _ := strings.Cut(strings.ToLower(s.ACMEEmail), "@")
	isExample := slices.Contains([]string{"example.com", "example.net", "example.org"}, domain)
	directory, err := url.Parse(s.ACMEDirectory)
	isLetsEncrypt := err == nil && strings.HasSuffix(directory.Hostname(), ".api.letsencrypt.org")
	if isExample && isLetsEncrypt {
		return nil
	}
	return []string{"mailto:" + s.ACMEEmail}
}
