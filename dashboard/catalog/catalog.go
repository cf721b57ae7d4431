// Package catalog has the types between the dashboard's catalog pages and the CLI, which reads and renders the charts.
package catalog

import (
	"github.com/containerd/errdefs"
)

// Chart is an entry of a catalog.
type Chart struct {
	Name, Version, AppVersion, Description string
	Keywords                               []string
	// Ref is a path, or the name in the repository at the URL Repo.
	Ref, Repo string
}

// Arguments returns those that select the chart in "shoal app install".
func (c Chart) Arguments() []string {
	if c.Repo == "" {
		return []string{c.Ref, "--dependency-update"}
	}
	return []string{c.Ref, "--repo", c.Repo, "--version", c.Version}
}

// Form is what a user needs to choose values.
type Form struct {
	Fields         []Field
	Readme, Values string
}

// Field is a scalar of a chart's schema.
type Field struct {
	Path, Description string
	// Current applies if the user enters nothing. It is empty for a secret.
	Current string
	Choices []string
	// IsText is false for numbers and booleans.
	IsText, IsSecret, IsRequired bool
}

// Request installs or upgrades a release.
type Request struct {
	Chart     Chart
	Release   string
	IsUpgrade bool
	// Texts and Scalars are PATH=VALUE, as for --set-literal and --set-json. They override YAML.
	Texts, Scalars []string
	YAML           string
	// Revision is that of the plan which the user has seen. Unless it is still the next one, the request is only planned.
	Revision uint64
}

// Violation is a value that does not match the schema.
type Violation struct{ Path, Problem string }

// ValuesError reports violations without their values.
type ValuesError struct {
	Message    string
	Violations []Violation
}

func (e *ValuesError) Error() string { return e.Message }

func (e *ValuesError) Unwrap() error { return errdefs.ErrInvalidArgument }
