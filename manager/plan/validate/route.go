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
	"shoal/internal/text/constraint"
	"shoal/internal/text/lazyregexp"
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
	var err error
	s.RouteOptions, err = canonicalShared("RouteOptions", s.RouteOptions)
	return err
}

// canonicalShared also sorts the list.
func canonicalShared(field string, list []ingress.SharedOptions) ([]ingress.SharedOptions, error) {
	if len(list) > ingress.MaxShared {
		return nil, apierr.Invalid("invalid %s: use at most %d", field, ingress.MaxShared)
	}
	list = slices.Clone(list)
	for i, shared := range list {
		canonical, err := shared.Canonical()
		if err != nil {
			return nil, apierr.Invalid("invalid %s[%d]: %v", field, i, err)
		}
		if _, isRepeated := ingress.FindShared(list[:i], canonical.Name); isRepeated {
			return nil, apierr.Invalid("invalid %s[%d]: the name %s is given twice: remove one", field, i, canonical.Name)
		}
		list[i] = canonical
	}
	slices.SortFunc(list, func(a, b ingress.SharedOptions) int { return strings.Compare(a.Name, b.Name) })
	return list, nil
}

// Maintenance checks the clients that a host in maintenance still serves.
func Maintenance(m ingress.Maintenance) error {
	const maxSubnets = 100
	if len(m.Allow) > maxSubnets || slices.Contains(m.Allow, netip.Prefix{}) {
		return apierr.Invalid("invalid Allow: use at most %d subnets such as 192.0.2.0/24", maxSubnets)
	}
	return nil
}

var serverAddress = lazyregexp.New(`^([\w.-]{1,253}|[0-9a-fA-F:]+|\[[0-9a-fA-F:]+\])(:\d{1,5})?$`)

func checkDNS(s ingress.DNSSettings) error {
	switch {
	case s == ingress.DNSSettings{}:
	case s.Provider != ingress.Cloudflare && s.Provider != ingress.RFC2136:
		return apierr.Invalid("invalid DNS.Provider: set --dns-provider to cloudflare or rfc2136")
	case s.Secret == "":
		return apierr.Invalid("invalid DNS.Secret: name the secret with the provider's credentials in --dns-secret")
	case s.Provider == ingress.RFC2136 && !serverAddress.MatchString(s.Server):
		return apierr.Invalid("invalid DNS.Server: give HOST[:PORT] of the server that accepts updates in --dns-server")
	case s.Provider == ingress.Cloudflare && s.Server != "":
		return apierr.Invalid("invalid DNS.Server: it is only for rfc2136: add --dns-server none")
	case s.Resolver != "" && !serverAddress.MatchString(s.Resolver):
		return apierr.Invalid("invalid DNS.Resolver: use HOST[:PORT]")
	}
	return nil
}

// RouteSettings checks the settings for routes, and makes their shared options canonical.
func RouteSettings(stored *ingress.StoredSettings) (err error) {
	const maxEntries, maxRootBytes = 100, 64 << 10
	stored.Settings.Shared, err = canonicalShared("Shared", stored.Settings.Shared)
	if err != nil {
		return err
	}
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
	case s.TraefikMode != "" && s.TraefikMode != ingress.TraefikFull:
		return apierr.Invalid("invalid TraefikMode: full is the only mode: leave it out, or ignore the labels with --traefik-labels=false")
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
	return checkDNS(s.DNS)
}
