// Package tiertest assigns tests to make targets. A test runs in `make test`, or in
// `make e2e` if it needs an engine, unless it calls FullOnly. `make test-full` runs all.
package tiertest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// Full reports whether slow tests are enabled: by `make test-full`, or by
// `make chaos` and `make sim`, which also raise the number of rounds.
func Full() bool { return os.Getenv("SHOAL_FULL") != "" || Soak() }

// Soak reports whether this is `make chaos` or `make sim`. They have the machine to
// themselves, so their tests may check timing.
func Soak() bool { return os.Getenv("SHOAL_CHAOS") != "" }

// FullOnly leaves a test or subtest out of `make test` and `make e2e`. Add it to .ci/skips.
func FullOnly(t testing.TB) {
	t.Helper()
	if !Full() {
		t.Skip("slow test: run make test-full, or set SHOAL_FULL=1")
	}
}

// NeedsRoot skips a test as Unavailable unless it runs as root.
func NeedsRoot(t testing.TB, purpose string) {
	t.Helper()
	if os.Geteuid() != 0 {
		Unavailable(t, fmt.Errorf("it needs root to %s", purpose))
	}
}

// Unavailable skips a test because something it needs could not be obtained.
// make reports such a test as not tested, and CI fails.
func Unavailable(t testing.TB, reason error) {
	t.Helper()
	t.Skip(reason)
}

// Prebuilt returns the path of a program that make builds before the tests, such as bin/nfpm.
// The test must be in a package directly below integration.
func Prebuilt(t testing.TB, target string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("../..", target))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path); err != nil {
		Unavailable(t, fmt.Errorf("%s is not built: run make %[1]s", target))
	}
	return path
}
