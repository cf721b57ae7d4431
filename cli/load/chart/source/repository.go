package source

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/opencontainers/go-digest"
	"helm.sh/helm/v4/pkg/getter"
	"helm.sh/helm/v4/pkg/helmpath"
	"helm.sh/helm/v4/pkg/repo/v1"

	"shoal/internal/text/yamlalias"
)

// repository is an HTTP chart repository.
type repository struct {
	name    string // empty unless the user has added it
	url     string
	options Options // with its credentials and TLS settings
	index   *repo.IndexFile
}

func (r *repository) String() string { return cmp.Or(r.name, redact(r.url)) }

// openRepository combines the stored settings of a repository with o, which takes precedence.
func openRepository(e *repo.Entry, o Options) (*repository, error) {
	o.CAFile = cmp.Or(o.CAFile, e.CAFile)
	o.CertFile, o.KeyFile = cmp.Or(o.CertFile, e.CertFile), cmp.Or(o.KeyFile, e.KeyFile)
	o.InsecureSkipTLSVerify = o.InsecureSkipTLSVerify || e.InsecureSkipTLSVerify
	o.PassCredentials = o.PassCredentials || e.PassCredentialsAll
	if o.Username == "" {
		password, err := storedPassword(e, o)
		if err != nil {
			return nil, err
		}
		o.Username, o.Password = e.Username, password
	}
	return &repository{name: e.Name, url: e.URL, options: o}, nil
}

func repositoryByName(name string, o Options) (*repository, error) {
	file, err := readConfig(o)
	if err != nil {
		return nil, err
	}
	if !file.Has(name) {
		return nil, errUnknownRepository(name)
	}
	return openRepository(file.Get(name), o)
}

func errUnknownRepository(name string) error {
	return fmt.Errorf("no repository named %q; add it with 'shoal app repo add %s URL'", name, name)
}

// repositoryByURL returns the repository at href, with its stored settings if it has been added.
func repositoryByURL(href string, o Options) (*repository, error) {
	if _, err := parseHTTPURL(href); err != nil {
		return nil, err
	}
	file, err := readConfig(o)
	if err != nil {
		return nil, err
	}
	for _, e := range file.Repositories {
		if sameURL(e.URL, href) {
			return openRepository(e, o)
		}
	}
	return &repository{url: href, options: o}, nil
}

func sameURL(a, b string) bool { return strings.TrimSuffix(a, "/") == strings.TrimSuffix(b, "/") }

// getterFunc adapts a function to Helm's Getter.
type getterFunc func(href string) (*bytes.Buffer, error)

func (f getterFunc) Get(href string, _ ...getter.Option) (*bytes.Buffer, error) { return f(href) }

// refresh downloads the index. That of an added repository replaces the cached one.
func (r *repository) refresh(ctx context.Context) error {
	dir, err := cacheDir(r.options)
	if r.name == "" {
		dir, err = os.MkdirTemp("", "shoal-index-")
		defer func() { _ = os.RemoveAll(dir) }() // the system cleans up what remains
	}
	if err != nil {
		return err
	}
	downloaded := false
	remote := repo.ChartRepository{
		Config: &repo.Entry{Name: r.name, URL: r.url}, CachePath: dir,
		Client: getterFunc(func(href string) (*bytes.Buffer, error) {
			body, err := get(ctx, href, r.url, r.options, maxIndexBytes)
			if err == nil && yamlalias.Check(body.String()) != nil {
				return nil, fmt.Errorf("the YAML aliases of index.yaml expand to more than %d MiB", yamlalias.MaxBytes>>20)
			}
			downloaded = err == nil
			return body, err
		}),
	}
	file, err := remote.DownloadIndexFile()
	if err != nil && downloaded && file == "" {
		return fmt.Errorf("repository %s: index.yaml is not a chart index: %w", r, err)
	} else if err != nil {
		return fmt.Errorf("repository %s: %w", r, err)
	}
	r.index, err = repo.LoadIndexFile(file)
	return err
}

// loadIndex reads the cached index, or downloads it if there is no usable one.
func (r *repository) loadIndex(ctx context.Context) error {
	if dir, err := cacheDir(r.options); err == nil && r.name != "" {
		if r.index, err = repo.LoadIndexFile(filepath.Join(dir, helmpath.CacheIndexFile(r.name))); err == nil {
			return nil
		}
	}
	return r.refresh(ctx)
}

// download fetches the newest version of a chart that satisfies the constraint.
func (r *repository) download(ctx context.Context, name, constraint string) (*archive, error) {
	hint := ""
	if r.name != "" {
		hint = "; run 'shoal app repo update' if the index is out of date"
	}
	found, err := r.index.Get(name, constraint)
	switch {
	case errors.Is(err, repo.ErrNoChartName):
		return nil, fmt.Errorf("repository %s has no chart %s%s", r, name, hint)
	case err != nil || len(found.URLs) == 0:
		return nil, fmt.Errorf("repository %s has no version of %s that matches %q%s", r, name, cmp.Or(constraint, "*"), hint)
	}
	href, err := repo.ResolveReferenceURL(r.url, found.URLs[0])
	if err != nil {
		return nil, err
	}
	a, err := r.fetch(ctx, href, found)
	if err != nil {
		return nil, fmt.Errorf("repository %s: %w", r, err)
	}
	if !r.options.Verify {
		return a, nil
	}
	c, err := a.load()
	if err != nil {
		return nil, err
	}
	return a, checkIdentity(c, name, found.Version)
}

func (r *repository) fetch(ctx context.Context, href string, entry *repo.ChartVersion) (*archive, error) {
	if strings.HasPrefix(href, ociPrefix) { // an index may refer to a registry
		o := r.options
		if o.Version, o.Devel = "", false; !strings.ContainsAny(path.Base(href), ":@") {
			o.Version = entry.Version
		}
		if !o.PassCredentials {
			o.Username, o.Password = "", ""
		}
		return pullFromRegistry(ctx, href, o)
	}
	a, err := r.getArchive(ctx, href)
	if err != nil {
		return nil, err
	}
	if want := strings.TrimPrefix(entry.Digest, "sha256:"); want != "" && want != digest.FromBytes(a.data).Encoded() {
		return nil, fmt.Errorf("%s does not have the digest in the index; run 'shoal app repo update', or regenerate the index", a.name)
	}
	return a, nil
}

func (r *repository) getArchive(ctx context.Context, href string) (*archive, error) {
	u, err := parseHTTPURL(href)
	if err != nil {
		return nil, err
	}
	body, err := get(ctx, href, r.url, r.options, maxArchiveBytes)
	if err != nil {
		return nil, err
	}
	a := &archive{name: path.Base(u.Path), data: body.Bytes()}
	if !r.options.Verify && !r.options.WithProvenance {
		return a, nil
	}
	if u.Path += provenanceSuffix; u.RawPath != "" {
		u.RawPath += provenanceSuffix
	}
	body, err = get(ctx, u.String(), r.url, r.options, maxProvenanceBytes)
	if errors.Is(err, statusError(http.StatusNotFound)) {
		return a, nil
	} else if err != nil {
		return nil, err
	}
	a.provenance = body.Bytes()
	return a, nil
}

// downloadByName fetches REPO/NAME.
func downloadByName(ctx context.Context, ref string, o Options) (*archive, error) {
	repoName, name, ok := strings.Cut(ref, "/")
	if !ok {
		return nil, fmt.Errorf("invalid chart reference %q: expected REPO/NAME, a URL, oci://HOST/PATH, or a name with --repo", ref)
	}
	r, err := repositoryByName(repoName, o)
	if err != nil {
		return nil, fmt.Errorf("chart %s not found: %w", ref, err)
	}
	if err := r.loadIndex(ctx); err != nil {
		return nil, err
	}
	return r.download(ctx, name, o.constraint())
}

// downloadFromURL fetches a chart from the repository at href.
func downloadFromURL(ctx context.Context, href, name string, o Options) (*archive, error) {
	r, err := repositoryByURL(href, o)
	if err != nil {
		return nil, err
	}
	if err := r.refresh(ctx); err != nil {
		return nil, err
	}
	return r.download(ctx, name, o.constraint())
}

// downloadArchive fetches the archive at href, with the settings of the repository that it is in.
func downloadArchive(ctx context.Context, href string, o Options) (*archive, error) {
	file, err := readConfig(o)
	if err != nil {
		return nil, err
	}
	owner := &repo.Entry{URL: href}
	for _, e := range file.Repositories {
		if strings.HasPrefix(href, strings.TrimSuffix(e.URL, "/")+"/") {
			owner = e
			break
		}
	}
	r, err := openRepository(owner, o)
	if err != nil {
		return nil, err
	}
	return r.getArchive(ctx, href)
}

// WriteIndex writes index.yaml for the archives in dir. It keeps those entries of the
// index file merge, if that exists, for which dir has no archive.
func WriteIndex(dir, baseURL, merge string, asJSON bool) error {
	if _, err := os.ReadDir(dir); err != nil {
		return err
	}
	index, err := repo.IndexDirectory(dir, baseURL)
	if err != nil {
		return err
	}
	if merge != "" {
		old, err := repo.LoadIndexFile(merge)
		if err == nil {
			index.Merge(old)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	index.SortEntries()
	if asJSON {
		return index.WriteJSONFile(filepath.Join(dir, "index.yaml"), 0o644)
	}
	return index.WriteFile(filepath.Join(dir, "index.yaml"), 0o644)
}
