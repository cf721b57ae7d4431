package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/docker/cli/cli/config"
	"helm.sh/helm/v4/pkg/registry"
	"oras.land/oras-go/v2/errdef"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/errcode"
)

const ociPrefix = registry.OCIScheme + "://"

// Pushed identifies a chart in a registry.
type Pushed struct{ Ref, Digest string }

// Push uploads a chart archive, with its provenance file if it has one, to oci://HOST/PATH.
func Push(ctx context.Context, path, remote string, o Options) (Pushed, error) {
	if !registry.IsOCI(remote) {
		return Pushed{}, fmt.Errorf("cannot push to %s: expected oci://HOST/PATH; for an HTTP repository, use 'shoal app repo index'", redact(remote))
	}
	info, err := os.Stat(path)
	if err != nil {
		return Pushed{}, err
	}
	if info.IsDir() || isBundle(path) {
		return Pushed{}, fmt.Errorf("%s is not a chart archive; create one with 'shoal app package'", path)
	}
	a, err := readArchive(path)
	if err != nil {
		return Pushed{}, err
	}
	c, err := a.load()
	if err != nil {
		return Pushed{}, err
	}
	var pushed Pushed
	err = withRegistry(ctx, "push to", remote, o, func(client *registry.Client, u *url.URL) error {
		if strings.ContainsAny(u.Path, ":@") {
			return errors.New("omit the chart's name and tag, which come from Chart.yaml")
		}
		ref := u.Host + strings.TrimSuffix(u.Path, "/") + "/" + c.Name() + ":" + c.Metadata.Version
		result, err := client.Push(a.data, ref, registry.PushOptProvData(a.provenance),
			registry.PushOptCreationTime(info.ModTime().UTC().Format(time.RFC3339)))
		if err == nil {
			pushed = Pushed{Ref: result.Ref, Digest: result.Manifest.Digest}
		}
		return err
	})
	return pushed, err
}

func pullFromRegistry(ctx context.Context, ref string, o Options) (*archive, error) {
	var result *registry.PullResult
	err := withRegistry(ctx, "pull", ref, o, func(client *registry.Client, u *url.URL) error {
		resolved, err := resolveReference(client, u, o)
		if err != nil {
			return err
		}
		result, err = client.Pull(resolved.Host+"/"+strings.TrimPrefix(resolved.Path, "/"),
			registry.PullOptWithProv(o.Verify || o.WithProvenance), registry.PullOptIgnoreMissingProv(true))
		return err
	})
	if err != nil {
		return nil, err
	}
	a := &archive{name: ref, data: result.Chart.Data, provenance: result.Prov.Data}
	c, err := a.load()
	if err != nil {
		return nil, err
	}
	a.name = archiveName(c)
	if o.Verify {
		tagged, _, _ := strings.Cut(filepath.Base(result.Ref), "@")
		name, tag, _ := strings.Cut(tagged, ":")
		if err := checkIdentity(c, name, strings.ReplaceAll(tag, "_", "+")); err != nil {
			return nil, err
		}
	}
	o.printf("Pulled: %s\nDigest: %s", result.Ref, result.Manifest.Digest)
	return a, nil
}

// resolveReference selects the tag or digest to pull. A tag has "_" where its version has "+",
// and Helm finds such a version only if it is given apart from the reference.
func resolveReference(client *registry.Client, u *url.URL, o Options) (*url.URL, error) {
	tagged, _, hasDigest := strings.Cut(u.Path, "@")
	repository, tag, _ := strings.Cut(tagged, ":")
	version := strings.ReplaceAll(cmp.Or(tag, o.Version), "_", "+")
	switch {
	case o.Version != "" && strings.ReplaceAll(o.Version, "_", "+") != version:
		return nil, fmt.Errorf("the tag does not match version %s; give only one of them", o.Version)
	case hasDigest:
		version = strings.ReplaceAll(version, "+", "_")
	default:
		u.Path, version = repository, cmp.Or(version, o.constraint())
	}
	_, resolved, err := client.ValidateReference(ociPrefix+u.Host+u.Path, version, u)
	return resolved, err
}

// withRegistry calls use with a client for the registry of ref. As in Docker, a registry
// on a loopback address may use plain HTTP.
func withRegistry(ctx context.Context, action, ref string, o Options, use func(*registry.Client, *url.URL) error) error {
	u, err := url.Parse(ref)
	if err != nil || u.Host == "" || u.User != nil {
		return errors.New("invalid registry reference: expected oci://HOST/PATH, without credentials")
	}
	err = callRegistry(ctx, *u, o, use)
	if errors.Is(err, http.ErrSchemeMismatch) && isLoopback(u.Hostname()) {
		o.PlainHTTP = true
		err = callRegistry(ctx, *u, o, use)
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", action, ref, explainRegistryError(ctx, err, u.Host))
	}
	return nil
}

func callRegistry(ctx context.Context, u url.URL, o Options, use func(*registry.Client, *url.URL) error) error {
	httpClient, err := newHTTPClient(ctx, o, maxArchiveBytes)
	if err != nil {
		return err
	}
	defer httpClient.CloseIdleConnections()
	options := []registry.ClientOption{
		registry.ClientOptHTTPClient(httpClient), registry.ClientOptEnableCache(true),
		registry.ClientOptCredentialsFile(filepath.Join(config.Dir(), config.ConfigFileName)),
		registry.ClientOptBasicAuthForHost(u.Host, o.Username, o.Password),
	}
	if o.PlainHTTP {
		options = append(options, registry.ClientOptPlainHTTP())
	}
	client, err := registry.NewClient(options...)
	if err != nil {
		return err
	}
	return use(client, &u)
}

func isLoopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && addr.IsLoopback()
}

func explainRegistryError(ctx context.Context, err error, host string) error {
	var status int
	if response, ok := errors.AsType[*errcode.ErrorResponse](err); ok {
		status = response.StatusCode
	}
	switch {
	case errors.Is(err, http.ErrSchemeMismatch):
		return errors.New("the registry does not use TLS; to allow that, add --plain-http")
	case errors.Is(err, auth.ErrBasicCredentialNotFound) || status == http.StatusUnauthorized || status == http.StatusForbidden:
		return fmt.Errorf("access denied; check the name, and run 'docker login %s' or pass --username and --password", host)
	case errors.Is(err, errdef.ErrNotFound) || status == http.StatusNotFound:
		return errors.New("not found in the registry; check the name and --version")
	}
	return explainNetworkError(ctx, err)
}
