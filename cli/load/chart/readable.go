package chart

import (
	"bytes"

	helmchart "helm.sh/helm/v4/pkg/chart/v2"
)

// ReadableFile is one that a template may read through .Files.
type ReadableFile struct {
	Name string // begins with that of its chart
	Data []byte
	// IsNamed means that a template has its name. Others can be found by a pattern or a value.
	IsNamed bool
}

// ReadableFiles returns those of the chart and of its dependencies.
func (c *Chart) ReadableFiles() []ReadableFile { return readableFiles(c.helm) }

func readableFiles(c *helmchart.Chart) (files []ReadableFile) {
	var templates []byte
	for _, t := range c.Templates {
		templates = append(templates, t.Data...)
	}
	if bytes.Contains(templates, []byte(".Files")) {
		for _, f := range c.Files {
			files = append(files, ReadableFile{Name: c.Name() + "/" + f.Name, Data: f.Data, IsNamed: bytes.Contains(templates, []byte(f.Name))})
		}
	}
	for _, dependency := range c.Dependencies() {
		files = append(files, readableFiles(dependency)...)
	}
	return files
}
