// Package source finds, packages and publishes charts: directories, archives, bundles,
// HTTP repositories and OCI registries, with their dependencies and provenance.
//
// It does not use Helm's plugins or getters. All requests go through the client in
// http.go, which adds cancellation, timeouts and size limits.
package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"helm.sh/helm/v4/pkg/registry"
)

// Options select a chart's version and say how to reach and verify it.
type Options struct {
	Version string // a version or a range; the default is the newest stable version
	Devel   bool   // without Version, consider prereleases too
	Repo    string // the URL of the repository that has the chart

	Verify  bool
	Keyring string
	// WithProvenance downloads the provenance file, if there is one, even without Verify.
	WithProvenance bool
	// DependencyUpdate fetches the dependencies that a chart directory lacks.
	DependencyUpdate bool
	// SkipRefresh resolves dependencies in the cached indexes of added repositories.
	SkipRefresh bool

	Username, Password        string
	PassCredentials           bool // to every host that the repository refers to
	CertFile, KeyFile, CAFile string
	// FurtherCAs are in PEM. Unlike CAFile, they add to the authorities of the system.
	FurtherCAs            string
	InsecureSkipTLSVerify bool
	PlainHTTP             bool

	RepositoryConfig, RepositoryCache string

	// Out receives progress and warnings. It may be nil.
	Out io.Writer

	stallTimeout time.Duration // replaces the default in tests
}

func (o Options) printf(format string, args ...any) {
	if o.Out != nil {
		fmt.Fprintf(o.Out, format+"\n", args...)
	}
}

// constraint returns the range of acceptable versions. Empty means any stable version.
func (o Options) constraint() string {
	if o.Version == "" && o.Devel {
		return ">=0.0.0-0"
	}
	return o.Version
}

// Located is a chart on the local disk.
type Located struct {
	Path   string  // a directory or an archive
	Bundle *Bundle // that the chart was extracted from, or nil

	temp string
}

// Close removes the temporary files.
func (l *Located) Close() {
	if l.Bundle != nil {
		_ = l.Bundle.file.Close() // it was only read
	}
	if l.temp != "" {
		_ = os.RemoveAll(l.temp) // the system cleans up what remains
	}
}

// Locate returns the chart that ref names: a directory, an archive, a bundle, the URL of
// an archive, REPO/NAME, oci://HOST/PATH, or a name in the repository o.Repo.
func Locate(ctx context.Context, ref string, o Options) (*Located, error) {
	if o.Repo == "" && !strings.Contains(ref, "://") {
		info, err := os.Stat(ref)
		switch {
		case err == nil && info.IsDir():
			return locateDirectory(ctx, ref, o)
		case err == nil:
			return locateFile(ref, o)
		case !errors.Is(err, fs.ErrNotExist):
			return nil, err
		case strings.HasPrefix(ref, ".") || filepath.IsAbs(ref) || strings.Count(ref, "/") != 1 || strings.HasSuffix(ref, ".tgz"):
			return nil, fmt.Errorf("chart %s not found: expected a directory, an archive, a bundle, a URL, REPO/NAME or oci://HOST/PATH", ref)
		}
	}
	a, err := download(ctx, ref, o)
	if err != nil {
		return nil, err
	}
	return a.locate()
}

func locateDirectory(ctx context.Context, dir string, o Options) (*Located, error) {
	if o.Verify {
		return nil, errDirectoryUnsigned(dir)
	}
	if o.DependencyUpdate {
		c, err := load(dir)
		if err != nil {
			return nil, err
		}
		if len(missingDependencies(c)) > 0 {
			if err := UpdateDependencies(ctx, dir, o); err != nil {
				return nil, err
			}
		}
	}
	return &Located{Path: dir}, nil
}

func locateFile(path string, o Options) (*Located, error) {
	if isBundle(path) {
		return locateBundle(path, o)
	}
	if o.Verify {
		a, err := readArchive(path)
		if err != nil {
			return nil, err
		}
		if err := a.verifyIfRequired(o); err != nil {
			return nil, err
		}
	}
	return &Located{Path: path}, nil
}

// download fetches a remote chart, and verifies it if o requires that.
func download(ctx context.Context, ref string, o Options) (a *archive, err error) {
	switch {
	case registry.IsOCI(o.Repo):
		a, err = pullFromRegistry(ctx, strings.TrimSuffix(o.Repo, "/")+"/"+ref, o)
	case o.Repo != "":
		a, err = downloadFromURL(ctx, o.Repo, ref, o)
	case registry.IsOCI(ref):
		a, err = pullFromRegistry(ctx, ref, o)
	case strings.Contains(ref, "://"):
		a, err = downloadArchive(ctx, ref, o)
	default:
		a, err = downloadByName(ctx, ref, o)
	}
	if err != nil {
		return nil, err
	}
	return a, a.verifyIfRequired(o)
}
