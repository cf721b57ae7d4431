package resolver

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/registry"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/errcode"

	"shoal/internal/docker/pin"
	"shoal/internal/net/outbound"
)

const (
	// maxRetryAfter keeps a registry from ending the checks for good.
	maxRetryAfter = 24 * time.Hour
	// maxManifestBytes is what registries accept.
	maxManifestBytes = 4 << 20

	dockerManifest = "application/vnd.docker.distribution.manifest.v2+json"
	dockerList     = "application/vnd.docker.distribution.manifest.list.v2+json"
	manifestTypes  = ocispec.MediaTypeImageIndex + ", " + dockerList + ", " + ocispec.MediaTypeImageManifest + ", " + dockerManifest
)

// endpoint is a registry or a mirror.
type endpoint struct {
	url        url.URL
	isInsecure bool // in the engine's configuration
	followsTLS bool // it is the attempt with plain HTTP
}

// endpointsOf returns where the engine would look for the images of a registry, in its order.
func endpointsOf(config registry.ServiceConfig, domain string) (endpoints []endpoint) {
	if domain == "docker.io" {
		for _, mirror := range config.Mirrors {
			if address, err := url.Parse(mirror); err == nil {
				endpoints = append(endpoints, endpoint{url: *address, isInsecure: isInsecure(config, address.Host)})
			}
		}
		return append(endpoints, endpoint{url: url.URL{Scheme: "https", Host: "registry-1.docker.io"}})
	}
	secure := endpoint{url: url.URL{Scheme: "https", Host: domain}, isInsecure: isInsecure(config, domain)}
	if !secure.isInsecure {
		return []endpoint{secure}
	}
	return []endpoint{secure, {url: url.URL{Scheme: "http", Host: domain}, followsTLS: true}}
}

// isInsecure leaves a name that resolves into an insecure network to the engine.
func isInsecure(config registry.ServiceConfig, host string) bool {
	if index := config.IndexConfigs[host]; index != nil {
		return !index.Secure
	}
	name := (&url.URL{Host: host}).Hostname()
	if name == "localhost" {
		name = "127.0.0.1"
	}
	address := net.ParseIP(name)
	return slices.ContainsFunc(config.InsecureRegistryCIDRs, func(network *registry.NetIPNet) bool { return (*net.IPNet)(network).Contains(address) })
}

// repository sends the requests of one lookup, which share a connection and a token.
type repository struct {
	name      reference.Named
	url       *url.URL
	client    *auth.Client
	transport *http.Transport
}

func openRepository(e endpoint, name reference.Named, encodedAuth, certsDir string) *repository {
	transport := outbound.NewTransport(tlsConfig(e, certsDir))
	return &repository{
		name:      name,
		url:       e.url.JoinPath("v2", reference.Path(name)),
		transport: transport,
		client: &auth.Client{
			Client:     &http.Client{Transport: transport},
			Credential: auth.StaticCredential(e.url.Host, credentialOf(encodedAuth)),
			Cache:      auth.NewCache(),
		},
	}
}

func (r *repository) close() { r.transport.CloseIdleConnections() }

// reference returns the digest of the image's name, or else its tag.
func (r *repository) reference() string {
	switch name := r.name.(type) {
	case reference.Digested:
		return name.Digest().String()
	case reference.Tagged:
		return name.Tag()
	}
	return "latest"
}

// head returns the digest of a tag, or of a digest that exists.
func (r *repository) head(ctx context.Context, ref string) (digest.Digest, error) {
	header, _, err := r.send(ctx, http.MethodHead, "manifests", ref)
	if err != nil {
		return "", err
	}
	if own, err := digest.Parse(ref); err == nil {
		return own, nil
	}
	found, err := digest.Parse(header.Get("Docker-Content-Digest"))
	if err != nil {
		return "", fmt.Errorf("digest of %s: %w", r.name, err)
	}
	return found, nil
}

// get downloads from "manifests" or "blobs".
func (r *repository) get(ctx context.Context, collection string, d digest.Digest) ([]byte, error) {
	if err := d.Validate(); err != nil {
		return nil, err
	}
	_, body, err := r.send(ctx, http.MethodGet, collection, d.String())
	if err != nil {
		return nil, err
	}
	if d.Algorithm().FromBytes(body) != d {
		return nil, fmt.Errorf("the content of %s does not match its digest", d)
	}
	return body, nil
}

func (r *repository) send(ctx context.Context, method, collection, ref string) (http.Header, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, pin.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, r.url.JoinPath(collection, ref).String(), nil)
	if err != nil {
		return nil, nil, err
	}
	request.Header.Set("Accept", manifestTypes)
	response, err := r.client.Do(request)
	if err != nil {
		return nil, nil, loginError(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, nil, errorOf(response)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxManifestBytes))
	return response.Header, body, err
}

// responseError is a response other than 200.
type responseError struct {
	status  int
	retryAt time.Time // zero without Retry-After
}

func (e *responseError) Error() string {
	return fmt.Sprintf("responded with %d %s", e.status, http.StatusText(e.status))
}

// statusOf returns 0 unless an error is a response.
func statusOf(err error) int {
	if response, hasResponded := errors.AsType[*responseError](err); hasResponded {
		return response.status
	}
	return 0
}

func errorOf(response *http.Response) *responseError {
	e := &responseError{status: response.StatusCode}
	if wait := outbound.RetryAfter(response.Header, time.Now(), maxRetryAfter); wait > 0 {
		e.retryAt = time.Now().Add(wait)
	}
	return e
}

// loginError turns the refusal of a token server, or a demand for credentials, into a response.
func loginError(err error) error {
	if refusal, hasResponded := errors.AsType[*errcode.ErrorResponse](err); hasResponded {
		return &responseError{status: refusal.StatusCode}
	}
	if errors.Is(err, auth.ErrBasicCredentialNotFound) {
		return &responseError{status: http.StatusUnauthorized}
	}
	return err
}

func credentialOf(encodedAuth string) auth.Credential {
	c, _ := registry.DecodeAuthConfig(encodedAuth) // it is empty then
	return auth.Credential{Username: c.Username, Password: c.Password, RefreshToken: c.IdentityToken, AccessToken: c.RegistryToken}
}

// tlsConfig has the authorities and the client certificates that the engine uses for an endpoint.
// A file that cannot be read is left to the engine.
func tlsConfig(e endpoint, certsDir string) *tls.Config {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	config := &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12, InsecureSkipVerify: e.isInsecure} //nolint:gosec // as the engine is configured
	dir := filepath.Join(certsDir, e.url.Host)
	entries, _ := os.ReadDir(dir) // most registries have none
	for _, entry := range entries {
		file := filepath.Join(dir, entry.Name())
		switch filepath.Ext(file) {
		case ".crt":
			text, _ := os.ReadFile(file)
			roots.AppendCertsFromPEM(text)
		case ".cert":
			if pair, err := tls.LoadX509KeyPair(file, strings.TrimSuffix(file, ".cert")+".key"); err == nil {
				config.Certificates = append(config.Certificates, pair)
			}
		}
	}
	return config
}
