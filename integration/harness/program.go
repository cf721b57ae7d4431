package harness

import (
	"cmp"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"shoal/integration/lab"
)

// program is the one that the environment names, or else built here; under
// its own name, since the sample program heeds the name it is called by.
func program(t testing.TB, env, pkg string) string {
	t.Helper()
	if path := os.Getenv(env); path != "" {
		return path
	}
	path := filepath.Join(t.TempDir(), filepath.Base(pkg))
	if err := lab.Build(t.Context(), pkg, path); err != nil {
		t.Fatal(err)
	}
	return path
}

// ShoalBin returns the path of the shoal binary under test.
func ShoalBin(t testing.TB) string { return program(t, "SHOAL_BIN", "shoal") }

// WebBin returns the path of the sample program.
func WebBin(t testing.TB) string { return program(t, "WEB_BIN", "shoal/examples/web") }

// Setting returns the number in an environment variable, or a default.
func Setting(t testing.TB, name string, otherwise int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	Must(t, err)
	return n
}

// DockerBin returns the docker command of a recent release: the one that make builds, or that on PATH.
func DockerBin() string { return cmp.Or(os.Getenv("DOCKER_BIN"), "docker") }
