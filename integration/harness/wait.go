package harness

import (
	"strings"
	"testing"
	"time"

	"shoal/integration/lab"
)

// Patience is how long a condition may take on a machine that is busy with
// other things.
const Patience = 2 * time.Minute

// WaitFor waits until cond holds, and ends the test with what it saw last.
func WaitFor(t testing.TB, what string, cond func() (saw string, ok bool)) {
	t.Helper()
	began := time.Now()
	if err := lab.WaitFor(t.Context(), Patience, what, cond); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took > time.Second { // what makes a test slow
		t.Logf("waited %s for %s", took.Round(100*time.Millisecond), what)
	}
}

// Hold lets time go by, for tests in which nothing must happen meanwhile.
func Hold(t testing.TB, d time.Duration) {
	t.Helper()
	select {
	case <-time.After(d):
	case <-t.Context().Done():
	}
}

// Must ends the test on an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Contains checks that got contains each of want.
func Contains(t testing.TB, got string, want ...string) {
	t.Helper()
	for _, text := range want {
		if !strings.Contains(got, text) {
			t.Errorf("%q is missing in:\n%s", text, got)
		}
	}
}

// LongInterval returns an interval for a standby that is not refreshed during the test.
// Refreshes are aligned to the clock, so any fixed interval sometimes ends within minutes.
func LongInterval() time.Duration {
	now, every := time.Now(), 20*time.Hour
	for now.Truncate(every).Add(every).Sub(now) < time.Hour {
		every += time.Hour
	}
	return every
}
