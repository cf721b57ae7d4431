package harness

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// Ledger is a site whose first host runs PostgreSQL clients in the container "clients".
// They append each acknowledged row to /tmp/acked.
type Ledger struct{ *Site }

// Eventually runs a script among the clients until it succeeds, and returns its output.
func (d Ledger) Eventually(t testing.TB, script string) (out string) {
	t.Helper()
	WaitFor(t, strings.Fields(script)[0], func() (string, bool) {
		var err error
		out, err = d.Host(1).Docker(t.Context(), "exec", "clients", "timeout", "60", "sh", "-ec", script)
		return fmt.Sprint(out, err), err == nil
	})
	return strings.TrimSpace(out)
}

// Acked returns the number of acknowledged rows.
func (d Ledger) Acked(t testing.TB) int {
	t.Helper()
	n, err := strconv.Atoi(d.Eventually(t, "wc -l </tmp/acked"))
	Must(t, err)
	return n
}

// AwaitWrites waits until more rows have been acknowledged.
func (d Ledger) AwaitWrites(t testing.TB) {
	t.Helper()
	want := d.Acked(t) + 20
	d.Eventually(t, fmt.Sprintf("test $(wc -l </tmp/acked) -ge %d || { tail -n 3 /tmp/ledger.log; exit 1; }", want))
}
