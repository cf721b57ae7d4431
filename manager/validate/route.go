package validate

import (
	"crypto/x509"
	"net/mail"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/internal/apierr"
	"shoal/internal/constraint"
)

// checkRoutes makes the routes of the setting canonical.
func checkRoutes(s *api.ServiceSpec) error {
	s.Routes = slices.Clone(s.Routes)
	for i, r := range s.Routes {
		canonical, err := r.Canonical()
		if err != nil {
			return apierr.Invalid("invalid Routes[%d]: %v", i, err)
		}
		s.Routes[i] = canonical
	}
	return nil
}

// RouteSettings checks the settings for routes.
func RouteSettings(stored *ingress.StoredSettings) error {
	const maxEntries, maxRootBytes = 100, 64 << 10
	s := stored.Settings.WithDefaults()
	for _, text := range s.Nodes {
		if _, err := constraint.ParseStrict(text); err != nil {
			return apierr.Invalid("invalid Nodes: %.80q: %v", text, err)
		}
	}
	email, emailErr := mail.ParseAddress(s.ACMEEmail)
	directory, directoryErr := url.Parse(s.ACMEDirectory)
	switch {
	case len(s.Nodes) > maxEntries || len(s.TrustedProxies) > maxEntries:
		return apierr.Invalid("invalid Nodes or TrustedProxies: use at most %d of each", maxEntries)
	case s.HTTPPort == s.HTTPSPort:
		return apierr.Invalid("invalid HTTPSPort: %d is the HTTP port too: change one", s.HTTPPort)
	case slices.Contains(s.TrustedProxies, netip.Prefix{}):
		return apierr.Invalid("invalid TrustedProxies: use subnets such as 192.0.2.0/24")
	case s.ProxyProtocol && len(s.TrustedProxies) == 0:
		return apierr.Invalid("invalid ProxyProtocol: any client could forge its address: name the load balancers with --trusted-proxy")
	case s.FloatingAddr.IsValid() && (!s.FloatingAddr.Is4() || !s.FloatingAddr.IsGlobalUnicast()):
		return apierr.Invalid("invalid FloatingAddr: use a free IPv4 address in the subnet of the hosts")
	case s.ACMEEmail != "" && (emailErr != nil || email.Address != s.ACMEEmail):
		return apierr.Invalid("invalid ACMEEmail: use a plain address such as admin@example.com")
	case directoryErr != nil || directory.Scheme != "https" || directory.Host == "" || directory.User != nil:
		return apierr.Invalid("invalid ACMEDirectory: use an https URL without a user name")
	case len(s.ACMERoots) > maxRootBytes || strings.Contains(s.ACMERoots, "PRIVATE KEY"),
		s.ACMERoots != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(s.ACMERoots)):
		return apierr.Invalid("invalid ACMERoots: use a PEM file of at most 64 KiB, with certificates and without keys")
	}
	return nil
}
