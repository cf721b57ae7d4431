package chart_test

import (
	"path/filepath"
	"strings"
	"testing"

	"shoal/cli/load/chart"
)

func TestYAMLAliasesAreBoundedByBytes(t *testing.T) {
	const want = "more than 8 MiB after expanding YAML aliases"
	half := "x-a: [&a " + strings.Repeat("x", 100_000) + strings.Repeat(", *a", 50) + "]\n"
	large := half + "x-b: [" + strings.Repeat("*a, ", 4000) + "]\n"
	for name, all := range map[string]files{
		"values.yaml":            {"values.yaml": large},
		"Chart.yaml":             {"Chart.yaml": metadata("app", "") + large},
		"Chart.lock":             {"Chart.lock": large},
		"charts/sub/values.yaml": {"charts/sub/Chart.yaml": metadata("sub", "") + half, "charts/sub/values.yaml": half},
		"templates/b.yaml":       {"templates/a.yaml": webService + half, "templates/b.yaml": half},
	} {
		_, err := tryRender(t, all, set())
		fails(t, err, name, want)
	}
	given := filepath.Join(write(t, files{"given.yaml": large}), "given.yaml")
	_, err := tryRender(t, files{"templates/a.yaml": webService}, chart.RenderOptions{Values: chart.ValueFlags{Files: []string{given}}})
	fails(t, err, "given.yaml", want)
}
