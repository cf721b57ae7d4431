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

// FullOnly leaves a test or subtest out of `make test` and `make e2e`.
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
// go test hides skipped tests, so the reason is also appended to the file
// $SHOAL_NOT_TESTED, which make prints at the end.
func Unavailable(t testing.TB, reason error) {
	t.Helper()
	message := fmt.Sprintf("NOT TESTED: %s: %v", t.Name(), reason)
	if path := os.Getenv("SHOAL_NOT_TESTED"); path != "" {
		_ = os.MkdirAll(filepath.Dir(path), 0o755) // the next call reports a failure
		f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			t.Fatal(message, err)
		}
		defer f.Close()
		fmt.Fprintln(f, message)
	}
	t.Skip(message)
}
