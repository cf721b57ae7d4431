// Package login exchanges the ID tokens of OpenID Connect providers for ordinary tokens of the cluster.
//
// Only the leader contacts a provider, and only for a request, so a provider's outage blocks nothing but new
// logins. The package owns state.Provider and state.UsedIDToken, and deletes the tokens of logins when they expire.
package login

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"shoal/api/access"
	"shoal/internal/apierr"
	"shoal/internal/net/outbound"
)

const (
	requestTimeout   = 10 * time.Second
	maxResponseBytes = 1 << 20
	// discoveryAge is how long the endpoints and keys of an issuer are used before they are read again.
	discoveryAge = 10 * time.Minute
)

// Issuers contacts providers. The zero value is ready, and is safe for concurrent use.
type Issuers struct {
	mu    sync.Mutex
	known map[issuerKey]*issuer
}

type issuerKey struct{ url, caCert string }

// issuer is the result of a discovery.
type issuer struct {
	*oidc.Provider
	client       *http.Client
	discoveredAt time.Time
	metadata     struct {
		KeysURL     string   `json:"jwks_uri"`
		Scopes      []string `json:"scopes_supported"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
		SendsIssuer bool     `json:"authorization_response_iss_parameter_supported"`
	}
}

// boundedTransport limits what a provider can make the leader read, and where it can send it.
type boundedTransport struct{ next http.RoundTripper }

func (t boundedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := access.CheckIssuerURL(r.URL.Scheme + "://" + r.URL.Host); err != nil {
		return nil, err
	}
	response, err := t.next.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponseBytes)
	}
	return response, err
}

func newClient(caCert string) *http.Client {
	transport := outbound.NewTransport(nil)
	transport.DisableKeepAlives = true
	if caCert != "" {
		transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		transport.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(caCert))
	}
	client := outbound.NewClient(boundedTransport{transport})
	client.Timeout = requestTimeout
	return client
}

func discover(ctx context.Context, spec access.ProviderSpec) (*issuer, error) {
	found := &issuer{client: newClient(spec.CACert), discoveredAt: time.Now()}
	var err error
	found.Provider, err = oidc.NewProvider(oidc.ClientContext(ctx, found.client), spec.Issuer)
	if err != nil {
		return nil, err
	}
	return found, found.Claims(&found.metadata)
}

func (i *Issuers) get(ctx context.Context, spec access.ProviderSpec) (*issuer, error) {
	key := issuerKey{spec.Issuer, spec.CACert}
	i.mu.Lock()
	known := i.known[key]
	i.mu.Unlock()
	if known != nil && time.Since(known.discoveredAt) < discoveryAge {
		return known, nil
	}
	found, err := discover(ctx, spec)
	if err != nil {
		return nil, unreachable(spec, err)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.known == nil || len(i.known) > access.MaxProviders {
		i.known = map[issuerKey]*issuer{}
	}
	i.known[key] = found
	return found, nil
}

func describe(spec access.ProviderSpec, err error) error {
	return outbound.Describe(err, spec.Issuer, requestTimeout)
}

func unreachable(spec access.ProviderSpec, err error) error {
	return apierr.Unavailable("provider %s cannot be reached: %v; try again, or use a token", spec.Name, describe(spec, err))
}

// Check confirms that the issuer of a valid spec responds under that name, and has the endpoints that its type needs.
func Check(ctx context.Context, spec access.ProviderSpec) error {
	found, err := discover(ctx, spec)
	if mismatch, isMismatch := errors.AsType[*oidc.IssuerMismatchError](err); isMismatch {
		return apierr.Invalid("invalid issuer: it calls itself %.200q; use exactly that URL", mismatch.Discovered)
	}
	if _, isUntrusted := errors.AsType[x509.UnknownAuthorityError](err); isUntrusted {
		return apierr.Invalid("invalid issuer: its certificate is from an unknown authority; pass that authority's certificate with --ca-file")
	}
	if err != nil {
		return apierr.Invalid("invalid issuer: cannot read %s/.well-known/openid-configuration: %v; check the URL", spec.Issuer, describe(spec, err))
	}
	endpoints := []string{found.metadata.KeysURL}
	if !spec.Type.IsCI() {
		endpoints = append(endpoints, cmp.Or(found.Endpoint().AuthURL, found.metadata.KeysURL), cmp.Or(found.Endpoint().TokenURL, found.metadata.KeysURL))
	}
	for _, endpoint := range endpoints {
		if err := access.CheckIssuerURL(endpoint); err != nil {
			return apierr.Invalid("invalid issuer: it has an invalid endpoint: %v", err)
		}
	}
	return nil
}

func (i *issuer) config(spec access.ProviderSpec, redirectURL string) *oauth2.Config {
	scopes := spec.Scopes
	if len(scopes) == 0 {
		isOffered := func(scope string) bool { return slices.Contains(i.metadata.Scopes, scope) }
		scopes = slices.DeleteFunc([]string{"profile", "email", "groups"}, func(scope string) bool { return !isOffered(scope) })
	}
	return &oauth2.Config{
		ClientID: spec.ClientID, Endpoint: i.Endpoint(), RedirectURL: redirectURL,
		Scopes: append([]string{oidc.ScopeOpenID}, slices.DeleteFunc(slices.Clone(scopes), func(scope string) bool { return scope == oidc.ScopeOpenID })...),
	}
}
