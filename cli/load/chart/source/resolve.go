package source

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/registry"
)

const filePrefix = "file://"

// resolver collects a chart's dependencies in memory. It replaces Helm's downloader.Manager,
// which does not resolve the dependencies of file:// dependencies, continues with a stale
// index when a repository is unreachable, and sends one login to every registry.
type resolver struct {
	options Options
	// locked requires the versions in lock files. Otherwise only the lock files of file://
	// dependencies apply, and only to their remote dependencies.
	locked bool
	// loginHost is the only host that gets the credentials in options.
	loginHost string

	repositories map[string]*repository // by URL
	fetched      map[request]*archive
}

// request identifies a dependency. The repository of a local one is its absolute path.
type request struct{ repository, name, constraint string }

type resolution struct {
	lock     *helmchart.Lock
	archives map[string]*archive // by name
}

// ancestor is a chart directory whose dependencies are being resolved.
type ancestor struct {
	name string
	dir  os.FileInfo
}

func newResolver(c *helmchart.Chart, o Options, locked bool) (*resolver, error) {
	o.Version, o.Devel, o.Repo = "", false, ""
	r := &resolver{options: o, locked: locked, repositories: map[string]*repository{}, fetched: map[request]*archive{}}
	if err := r.expandAliases(c); err != nil || o.Username == "" {
		return r, err
	}
	for _, d := range c.Metadata.Dependencies {
		host := remoteHost(d.Repository)
		if host != "" && r.loginHost != "" && host != r.loginHost {
			return nil, fmt.Errorf("--username is ambiguous: the dependencies are on %s and %s; use 'docker login' and 'shoal app repo add' instead", r.loginHost, host)
		}
		r.loginHost = cmp.Or(r.loginHost, host)
	}
	return r, nil
}

func remoteHost(repository string) string {
	u, err := url.Parse(repository)
	if err != nil || u.Scheme == "file" {
		return ""
	}
	return u.Host
}

// expandAliases replaces the repositories "@NAME" and "alias:NAME" with their URLs.
func (r *resolver) expandAliases(c *helmchart.Chart) error {
	for _, d := range c.Metadata.Dependencies {
		name, ok := strings.CutPrefix(d.Repository, "@")
		if !ok {
			name, ok = strings.CutPrefix(d.Repository, "alias:")
		}
		if !ok {
			continue
		}
		file, err := readConfig(r.options)
		if err != nil {
			return err
		}
		if !file.Has(name) {
			return fmt.Errorf("dependency %s of %s: %w", d.Name, c.Name(), errUnknownRepository(name))
		}
		d.Repository = file.Get(name).URL
	}
	return nil
}

// resolve fetches the dependencies of the chart c in dir.
func (r *resolver) resolve(ctx context.Context, c *helmchart.Chart, dir string, ancestors []ancestor) (*resolution, error) {
	nested := len(ancestors) > 0
	ancestors, err := descend(ancestors, c.Name(), dir)
	if err != nil {
		return nil, err
	}
	if err := r.expandAliases(c); err != nil {
		return nil, err
	}
	current := lockIsCurrent(c)
	if r.locked && c.Lock != nil && !current {
		return nil, fmt.Errorf("%s does not match Chart.yaml; run 'shoal app dependency update %s'", filepath.Join(dir, lockName(c)), dir)
	}
	result := &resolution{lock: &helmchart.Lock{Generated: time.Now()}, archives: map[string]*archive{}}
	for i, d := range c.Metadata.Dependencies {
		want := request{d.Repository, d.Name, d.Version}
		if current && (r.locked || nested && remoteHost(d.Repository) != "") {
			want.constraint = c.Lock.Dependencies[i].Version
		}
		version, err := r.add(ctx, result, c, dir, want, ancestors)
		if _, ok := errors.AsType[cycleError](err); ok {
			return nil, err
		} else if err != nil {
			return nil, fmt.Errorf("dependency %s of %s: %w", d.Name, c.Name(), err)
		}
		result.lock.Dependencies = append(result.lock.Dependencies, &helmchart.Dependency{Name: d.Name, Repository: d.Repository, Version: version})
	}
	result.lock.Digest, err = lockDigest(c.Metadata.Dependencies, result.lock.Dependencies)
	return result, err
}

func lockIsCurrent(c *helmchart.Chart) bool {
	if c.Lock == nil || len(c.Lock.Dependencies) != len(c.Metadata.Dependencies) || slices.Contains(c.Lock.Dependencies, nil) {
		return false
	}
	sum, err := lockDigest(c.Metadata.Dependencies, c.Lock.Dependencies)
	return err == nil && sum == c.Lock.Digest
}

// cycleError lists the names of the charts in a cycle.
type cycleError []string

func (e cycleError) Error() string {
	return "dependency cycle: " + strings.Join(e, " -> ") + "; remove one of these dependencies from its Chart.yaml"
}

func descend(ancestors []ancestor, name, dir string) ([]ancestor, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	first := slices.IndexFunc(ancestors, func(a ancestor) bool { return os.SameFile(a.dir, info) })
	if first < 0 {
		return append(slices.Clip(ancestors), ancestor{name, info}), nil
	}
	var cycle cycleError
	for _, a := range ancestors[first:] {
		cycle = append(cycle, a.name)
	}
	return nil, append(cycle, name)
}

// add puts a dependency of parent in result, and returns the version to lock.
func (r *resolver) add(ctx context.Context, result *resolution, parent *helmchart.Chart, dir string, want request, ancestors []ancestor) (string, error) {
	if err := cmp.Or(ctx.Err(), checkConstraint(want.constraint)); err != nil {
		return "", err
	}
	if want.repository == "" {
		if status(parent, &helmchart.Dependency{Name: want.name, Version: want.constraint}) != statusOK {
			return "", fmt.Errorf("it has no repository, and %s has no matching version", filepath.Join(dir, "charts"))
		}
		return want.constraint, nil
	}
	a, err := r.fetch(ctx, dir, want, ancestors)
	if err != nil {
		return "", err
	}
	c, err := a.load()
	if err != nil {
		return "", err
	}
	if c.Name() != want.name || !satisfies(c.Metadata.Version, want.constraint) {
		return "", fmt.Errorf("%s has %s %s, but %s %s is required; check Chart.yaml and run 'shoal app dependency update %s'",
			redact(want.repository), c.Name(), c.Metadata.Version, want.name, want.constraint, dir)
	}
	name := archiveName(c)
	if other := result.archives[name]; other != nil && !bytes.Equal(other.data, a.data) {
		return "", fmt.Errorf("another repository provides a different %s", name)
	}
	result.archives[name] = a
	return c.Metadata.Version, nil
}

func (r *resolver) fetch(ctx context.Context, dir string, want request, ancestors []ancestor) (a *archive, err error) {
	path, local := strings.CutPrefix(want.repository, filePrefix)
	if local {
		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
		if want.repository, err = filepath.Abs(path); err != nil {
			return nil, err
		}
	}
	if a = r.fetched[want]; a != nil {
		return a, nil
	}
	if local {
		a, err = r.packDirectory(ctx, path, ancestors)
	} else if a, err = r.download(ctx, want); err == nil {
		err = a.verifyIfRequired(r.options)
	}
	r.fetched[want] = a
	return a, err
}

// packDirectory archives a file:// dependency with its own dependencies, and leaves its directory unchanged.
func (r *resolver) packDirectory(ctx context.Context, dir string, ancestors []ancestor) (*archive, error) {
	c, err := load(dir)
	if err != nil {
		return nil, err
	}
	resolved, err := r.resolve(ctx, c, dir, ancestors)
	if err != nil {
		return nil, err
	}
	subcharts := slices.DeleteFunc(c.Dependencies(), func(sub *helmchart.Chart) bool {
		return slices.ContainsFunc(c.Metadata.Dependencies, func(d *helmchart.Dependency) bool {
			return d.Name == sub.Name() && d.Repository != ""
		})
	})
	for _, a := range resolved.archives {
		sub, err := a.load()
		if err != nil {
			return nil, err
		}
		subcharts = append(subcharts, sub)
	}
	c.SetDependencies(subcharts...)
	if len(c.Metadata.Dependencies) > 0 {
		c.Lock = resolved.lock
	}
	return pack(c)
}

func (r *resolver) download(ctx context.Context, want request) (*archive, error) {
	o := r.options
	if remoteHost(want.repository) != r.loginHost {
		o.Username, o.Password = "", ""
	}
	if registry.IsOCI(want.repository) {
		o.Version = want.constraint
		return pullFromRegistry(ctx, strings.TrimSuffix(want.repository, "/")+"/"+want.name, o)
	}
	if !strings.Contains(want.repository, "://") {
		return nil, fmt.Errorf("invalid repository %q: expected https://, oci://, file:// or @NAME", want.repository)
	}
	remote := r.repositories[want.repository]
	if remote == nil {
		var err error
		if remote, err = repositoryByURL(want.repository, o); err != nil {
			return nil, err
		}
		readIndex := remote.refresh
		if o.SkipRefresh {
			readIndex = remote.loadIndex
		}
		if err := readIndex(ctx); err != nil {
			return nil, err
		}
		r.repositories[want.repository] = remote
	}
	return remote.download(ctx, want.name, want.constraint)
}
