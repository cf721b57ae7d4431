package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/repo/v1"
	"sigs.k8s.io/yaml"

	"shoal/internal/text/plain"
)

// Query selects charts by their repository, name, description and keywords, ignoring case.
type Query struct {
	Keyword     string
	Regexp      bool
	AllVersions bool
}

// Match is a chart version that a search found. Its JSON keys are Helm's.
type Match struct {
	Name        string `json:"name"` // REPO/NAME
	Version     string `json:"version"`
	AppVersion  string `json:"app_version"`
	Description string `json:"description"`
}

// Search looks in the cached indexes of the added repositories. Matches are sorted by
// name, and then from the newest version.
func Search(ctx context.Context, q Query, o Options) ([]Match, error) {
	if !q.Regexp {
		q.Keyword = regexp.QuoteMeta(q.Keyword)
	}
	pattern, err := regexp.Compile("(?im)" + q.Keyword)
	if err != nil {
		return nil, fmt.Errorf("invalid regular expression %q: %w", q.Keyword, err)
	}
	file, err := readConfig(o)
	if err := errors.Join(err, checkConstraint(o.Version)); err != nil {
		return nil, err
	}
	entries, err := selectEntries(file, nil)
	if err != nil {
		return nil, err
	}
	matches := []Match{}
	for _, e := range entries {
		r, err := openRepository(e, o)
		if err == nil {
			err = r.loadIndex(ctx)
		}
		if err != nil {
			o.printf("WARNING: %v", err)
			continue
		}
		for name, versions := range r.index.Entries {
			matches = append(matches, matchVersions(e.Name+"/"+name, versions, pattern, cmp.Or(o.constraint(), "*"), q.AllVersions)...)
		}
	}
	slices.SortStableFunc(matches, func(a, b Match) int { return cmp.Compare(a.Name, b.Name) })
	return matches, ctx.Err()
}

func matchVersions(name string, versions repo.ChartVersions, pattern *regexp.Regexp, constraint string, all bool) (matches []Match) {
	for _, v := range versions {
		if !satisfies(v.Version, constraint) {
			continue
		}
		if pattern.MatchString(name + "\n" + v.Description + "\n" + strings.Join(v.Keywords, "\n")) {
			matches = append(matches, Match{plain.Line(name, 0), v.Version, plain.Line(v.AppVersion, 0), plain.Line(v.Description, 0)})
		}
		if !all {
			break
		}
	}
	return matches
}

// Description is the text that documents a chart. A missing part is empty.
type Description struct{ Chart, Values, Readme string }

// Describe reads the Chart.yaml, values.yaml and README of a chart directory or archive.
func Describe(path string) (Description, error) {
	c, err := load(path)
	if err != nil {
		return Description{}, err
	}
	metadata, err := yaml.Marshal(c.Metadata)
	d := Description{Chart: string(metadata)}
	for _, file := range c.Raw {
		switch strings.ToLower(file.Name) {
		case "values.yaml":
			d.Values = string(file.Data)
		case "readme.md", "readme.txt", "readme":
			d.Readme = cmp.Or(d.Readme, string(file.Data))
		}
	}
	return d, err
}
