// Package chart loads Helm charts and renders them to the content of a release.
package chart

import (
	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
)

// Chart is a loaded chart with its dependencies.
type Chart struct{ helm *helmchart.Chart }

// Load reads a chart from a directory or an archive.
func Load(path string) (*Chart, error) {
	c, err := loader.Load(path)
	return &Chart{helm: c}, err
}

// Helm returns the chart in Helm's representation.
func (c *Chart) Helm() *helmchart.Chart { return c.helm }
