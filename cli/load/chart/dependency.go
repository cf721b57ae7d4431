package chart

import (
	"fmt"
	"slices"
	"strings"

	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	kubeyaml "k8s.io/apimachinery/pkg/util/yaml"

	"shoal/cli/load/chart/assemble"
)

const libraryType = "library"

// clone copies what rendering changes, so that a chart can be rendered more than once.
func clone(c *helmchart.Chart) (*helmchart.Chart, error) {
	out, metadata := *c, *c.Metadata
	out.Metadata, metadata.Dependencies = &metadata, nil
	for _, d := range c.Metadata.Dependencies {
		metadata.Dependencies = append(metadata.Dependencies, new(*d))
	}
	var err error
	if out.Values, err = parseValues(valuesFile, rawFile(c, valuesFile)); err != nil {
		return nil, err
	}
	out.SetDependencies()
	for _, sub := range c.Dependencies() {
		copied, err := clone(sub)
		if err != nil {
			return nil, err
		}
		out.AddDependency(copied)
	}
	return &out, nil
}

func satisfies(c *helmchart.Chart, d *helmchart.Dependency) bool {
	return c.Name() == d.Name && chartutil.IsCompatibleRange(d.Version, c.Metadata.Version)
}

// checkDependencies verifies that charts/ has what Chart.yaml asks for. Named templates
// are global, so a subchart may rely on a library that one of its parents contains.
func checkDependencies(c *helmchart.Chart, libraries []*helmchart.Chart) error {
	for _, sub := range c.Dependencies() {
		if sub.Metadata.Type == libraryType {
			libraries = append(slices.Clip(libraries), sub)
		}
	}
	for _, d := range c.Metadata.Dependencies {
		if d.Version == "" { // Helm would ignore the dependency's alias
			d.Version = ">=0.0.0-0"
		}
		if !slices.ContainsFunc(slices.Concat(c.Dependencies(), libraries), func(sub *helmchart.Chart) bool { return satisfies(sub, d) }) {
			return missingDependency(c, d)
		}
	}
	for _, sub := range c.Dependencies() {
		if err := checkDependencies(sub, libraries); err != nil {
			return err
		}
	}
	return nil
}

func missingDependency(c *helmchart.Chart, d *helmchart.Dependency) error {
	var found []string
	for _, sub := range c.Dependencies() {
		if sub.Name() == d.Name {
			found = append(found, sub.Metadata.Version)
		}
	}
	problem := "is missing from charts/"
	if slices.Sort(found); found != nil {
		problem = "does not match version " + strings.Join(found, " or ") + " in charts/"
	}
	return fmt.Errorf("%s/%s: dependency %s %s %s: %s", c.ChartFullPath(), chartFile, d.Name, d.Version, problem, fetchAdvice(c, d))
}

// fetchAdvice prefers build, which keeps the locked versions but refuses an outdated lock.
func fetchAdvice(c *helmchart.Chart, d *helmchart.Dependency) string {
	unlocked := func(d *helmchart.Dependency) bool {
		return d.Repository != "" && !slices.ContainsFunc(c.Lock.Dependencies, func(locked *helmchart.Dependency) bool {
			return locked != nil && locked.Name == d.Name && (d.Version == "" || chartutil.IsCompatibleRange(d.Version, locked.Version))
		})
	}
	switch {
	case d.Repository == "":
		return "add a matching version to charts/, or give the dependency a repository"
	case c.Lock == nil:
		return "run 'shoal app dependency build' for chart " + c.Name()
	case len(c.Lock.Dependencies) != len(c.Metadata.Dependencies) || slices.ContainsFunc(c.Metadata.Dependencies, unlocked):
		return "run 'shoal app dependency update' for chart " + c.Name()
	}
	return "run 'shoal app dependency build' for chart " + c.Name() + ", or 'shoal app dependency update' if you changed its dependencies"
}

// instances describes a chart whose dependencies have been processed.
func instances(c *helmchart.Chart, parent *assemble.Chart) (*assemble.Chart, error) {
	out := &assemble.Chart{Path: c.ChartFullPath(), Name: c.Name(), Parent: parent, Files: map[string][]byte{}}
	var original helmchart.Metadata // Helm has replaced the name with the alias
	if err := kubeyaml.Unmarshal(rawFile(c, chartFile), &original); err == nil && original.Validate() == nil && original.Name != c.Name() {
		out.Name, out.Alias = original.Name, c.Name()
	}
	for _, f := range c.Files {
		out.Files[f.Name] = f.Data
	}
	subcharts := slices.SortedFunc(slices.Values(c.Dependencies()), func(a, b *helmchart.Chart) int { return strings.Compare(a.Name(), b.Name()) })
	for i, sub := range subcharts {
		if i > 0 && subcharts[i-1].Name() == sub.Name() {
			return nil, fmt.Errorf("%s/charts has more than one chart named %s: remove one, or run 'shoal app dependency update'", out.Path, sub.Name())
		}
		instance, err := instances(sub, out)
		if err != nil {
			return nil, err
		}
		out.Subcharts = append(out.Subcharts, instance)
	}
	return out, nil
}
