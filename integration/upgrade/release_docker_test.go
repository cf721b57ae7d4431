//go:build docker

package upgrade

import (
	"testing"

	"shoal/internal/tiertest"
)

// The releases, by their feature level. The Makefile has their commits.
const (
	level1Release = "0.1.0"
	level2Release = "0.2.0"
	level3Release = "1.0.0"
	level4Release = "1.1.0"
)

// releasedProgram returns the program of a release, which all tests share. Its directory also has examples/charts.
func releasedProgram(t testing.TB, version string) string {
	t.Helper()
	return tiertest.Prebuilt(t, "bin/releases/"+version+"/shoal")
}
