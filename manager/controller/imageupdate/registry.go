package imageupdate

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/registry"
	"oras.land/oras-go/v2/errdef"
	"oras.land/oras-go/v2/registry/remote"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/errcode"

	"shoal/api/imagespec"
	"shoal/internal/net/outbound"
)

// CertsDir is where Docker keeps the authorities of registries.
const CertsDir = "/etc/docker/certs.d"

const (
	headTimeout = 5 * time.Second
	// maxRetryAfter keeps a registry from ending the checks for good.
	maxRetryAfter = 24 * time.Hour
)

// InspectFunc asks a registry through the engine, which downloads the manifest.
type InspectFunc func(ctx context.Context, image, auth string) (registry.DistributionInspect, error)

// Resolver finds the digests of tags with HEAD requests, which registries do not count as pulls.
type Resolver struct {
	CertsDir string
	// Inspect is for registries that only the engine reaches, with its proxy, mirrors and insecure registries.
	Inspect InspectFunc

	mu        sync.Mutex
	notBefore map[string]time.Time // by registry, from Retry-After
}

// Resolve returns the digest of NAME:TAG. encodedAuth is an X-Registry-Auth value, or empty.
func (r *Resolver) Resolve(ctx context.Context, image, encodedAuth string) (string, error) {
	host := imagespec.RegistryOf(image)
	if until := r.pausedUntil(host); time.Now().Before(until) {
		return "", fmt.Errorf("registry %s is rate limiting until %s", host, until.UTC().Format(time.RFC3339))
	}
	digest, err := r.head(ctx, image, encodedAuth)
	response, hasResponded := errors.AsType[*errcode.ErrorResponse](err)
	switch {
	case err == nil:
		return digest, nil
	case errors.Is(err, errdef.ErrNotFound):
		return "", fmt.Errorf("registry %s does not have this tag", host)
	case errors.Is(err, auth.ErrBasicCredentialNotFound), hasResponded && isDenial(response.StatusCode):
		return "", fmt.Errorf("registry %s denies access; 'shoal registry ls' shows whether a working login covers this stack", host)
	case hasResponded:
		return "", fmt.Errorf("registry %s responded with %d %s", host, response.StatusCode, http.StatusText(response.StatusCode))
	}
	found, err := r.Inspect(ctx, image, encodedAuth)
	if err != nil {
		return "", fmt.Errorf("the leader and its engine get no digest from registry %s", host)
	}
	return found.Descriptor.Digest.String(), nil
}

func isDenial(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden
}

func (r *Resolver) head(ctx context.Context, image, encodedAuth string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, headTimeout)
	defer cancel()
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return "", err
	}
	repository, err := remote.NewRepository(reference.TagNameOnly(named).String())
	if err != nil {
		return "", err
	}
	host := reference.Domain(named)
	transport := outbound.NewTransport(r.tlsConfig(host))
	defer transport.CloseIdleConnections()
	repository.Client = &auth.Client{
		Client:     &http.Client{Transport: pausing{transport, r, imagespec.RegistryOf(image)}},
		Credential: auth.StaticCredential(host, credentialOf(encodedAuth)),
	}
	descriptor, err := repository.Resolve(ctx, repository.Reference.Reference)
	return descriptor.Digest.String(), err
}

func credentialOf(encodedAuth string) auth.Credential {
	c, _ := registry.DecodeAuthConfig(encodedAuth) // it is empty then
	return auth.Credential{Username: c.Username, Password: c.Password, RefreshToken: c.IdentityToken, AccessToken: c.RegistryToken}
}

func (r *Resolver) tlsConfig(host string) *tls.Config {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	dir := filepath.Join(r.CertsDir, host)
	entries, _ := os.ReadDir(dir) // most registries have none
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".crt") {
			text, _ := os.ReadFile(filepath.Join(dir, e.Name())) // without it, the engine is asked
			roots.AppendCertsFromPEM(text)
		}
	}
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
}

func (r *Resolver) pausedUntil(host string) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.notBefore[host]
}

// pausing records the Retry-After of responses.
type pausing struct {
	next     http.RoundTripper
	resolver *Resolver
	host     string
}

func (p pausing) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := p.next.RoundTrip(request)
	if err != nil || response.StatusCode < http.StatusBadRequest {
		return response, err
	}
	if wait := outbound.RetryAfter(response.Header, time.Now(), maxRetryAfter); wait > 0 {
		p.resolver.pause(p.host, wait)
	}
	return response, nil
}

func (r *Resolver) pause(host string, wait time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.notBefore == nil {
		r.notBefore = map[string]time.Time{}
	}
	r.notBefore[host] = time.Now().Add(wait)
}
