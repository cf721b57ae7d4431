package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
	"github.com/opencontainers/go-digest"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"sigs.k8s.io/yaml"
)

// UpdateDependencies fills a chart's charts/ directory with the newest versions that
// Chart.yaml allows, and records them in Chart.lock.
func UpdateDependencies(ctx context.Context, dir string, o Options) error {
	return vendor(ctx, dir, o, false)
}

// BuildDependencies fills a chart's charts/ directory with the versions in Chart.lock.
// Without that file, it is UpdateDependencies.
func BuildDependencies(ctx context.Context, dir string, o Options) error {
	return vendor(ctx, dir, o, true)
}

// vendor writes nothing until it has every dependency in memory.
func vendor(ctx context.Context, dir string, o Options, locked bool) error {
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a chart directory", dir)
	}
	c, err := load(dir)
	if err != nil {
		return err
	}
	if len(c.Metadata.Dependencies) == 0 && c.Lock == nil {
		return nil
	}
	r, err := newResolver(c, o, locked)
	if err != nil {
		return err
	}
	resolved, err := r.resolve(ctx, c, dir, nil)
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := replaceArchives(filepath.Join(dir, chartutil.ChartsDir), c, resolved.archives, o); err != nil {
		return err
	}
	if c.Lock != nil && c.Lock.Digest == resolved.lock.Digest {
		return nil
	}
	data, err := yaml.Marshal(resolved.lock)
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(dir, lockName(c)), data)
}

func lockName(c *helmchart.Chart) string {
	if c.Metadata.APIVersion == helmchart.APIVersionV1 {
		return "requirements.lock"
	}
	return "Chart.lock"
}

// lockDigest is the digest that Helm expects in Chart.lock. Helm's own function is internal.
func lockDigest(declared, locked []*helmchart.Dependency) (string, error) {
	data, err := json.Marshal([][]*helmchart.Dependency{declared, locked})
	return digest.FromBytes(data).String(), err
}

// replaceArchives saves the archives in dir. As Helm does, it removes the other chart
// archives, except those of dependencies that have no repository.
func replaceArchives(dir string, c *helmchart.Chart, archives map[string]*archive, o Options) error {
	existing, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(archives)) {
		path := filepath.Join(dir, name)
		if err := writeFile(path, archives[name].data); err != nil {
			return err
		}
		o.printf("Saved %s", path)
	}
	for _, file := range existing {
		if file.IsDir() || archives[file.Name()] != nil || filepath.Ext(file.Name()) != ".tgz" {
			continue
		}
		path := filepath.Join(dir, file.Name())
		old, err := load(path)
		if err != nil || slices.ContainsFunc(c.Metadata.Dependencies, func(d *helmchart.Dependency) bool {
			return d.Repository == "" && d.Name == old.Name()
		}) {
			continue
		}
		if err := os.Remove(path); err != nil {
			return err
		}
		o.printf("Removed %s", path)
	}
	return nil
}

// Dependency is an entry of Chart.yaml, with its state in charts/.
type Dependency struct {
	Alias, Name, Repository string
	Status                  string // ok, missing or wrong version
	Version                 string
}

// Dependencies lists the dependencies of a chart directory or archive.
func Dependencies(path string) ([]Dependency, error) {
	c, err := load(path)
	if err != nil {
		return nil, err
	}
	list := make([]Dependency, len(c.Metadata.Dependencies))
	for i, d := range c.Metadata.Dependencies {
		list[i] = Dependency{Name: d.Name, Alias: d.Alias, Version: d.Version, Repository: redact(d.Repository), Status: status(c, d)}
	}
	return list, nil
}

const statusOK = "ok"

func status(c *helmchart.Chart, d *helmchart.Dependency) string {
	result := "missing"
	for _, sub := range c.Dependencies() {
		if sub.Name() != d.Name {
			continue
		}
		if satisfies(sub.Metadata.Version, d.Version) {
			return statusOK
		}
		result = "wrong version"
	}
	return result
}

func satisfies(version, constraint string) bool {
	return constraint == "" || chartutil.IsCompatibleRange(constraint, version)
}

func checkConstraint(constraint string) error {
	if _, err := semver.NewConstraint(constraint); constraint != "" && err != nil {
		return fmt.Errorf("invalid version %q: expected a version or a range, such as 1.2.3 or ^1.2", constraint)
	}
	return nil
}

func missingDependencies(c *helmchart.Chart) (missing []string) {
	for _, d := range c.Metadata.Dependencies {
		if status(c, d) != statusOK {
			missing = append(missing, strings.TrimSpace(d.Name+" "+d.Version))
		}
	}
	return missing
}

// loadComplete loads a chart that must contain its dependencies.
func loadComplete(path string) (*helmchart.Chart, error) {
	c, err := load(path)
	if err != nil {
		return nil, err
	}
	if missing := missingDependencies(c); len(missing) > 0 {
		return nil, fmt.Errorf("chart %s lacks the dependencies %s; run 'shoal app dependency update %s'", c.Name(), strings.Join(missing, ", "), path)
	}
	return c, nil
}
