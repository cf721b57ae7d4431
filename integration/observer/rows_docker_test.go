//go:build docker

package observer

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// psql prints a row only after its commit, so /tmp/acked lists the acknowledged ones, and /tmp/times when they were.
// The table is created only once: a database that has lost it must not get a new one.
const writeRows = `
touch /tmp/acked
until psql -qc 'create table if not exists ledger (id uuid primary key)'; do sleep 0.5; done
while :; do
	echo 'insert into ledger values (gen_random_uuid()) returning id \watch 0.25' | psql -qAt |
		while read -r id; do
			[ -n "$id" ] || continue
			read -r uptime _ </proc/uptime
			echo "$uptime" >>/tmp/times
			echo "$id" >>/tmp/acked
		done
	sleep 0.5
done`

// countMissingRows waits for one more acknowledged row, and prints how many the table lacks.
const countMissingRows = `
acked() { cat /tmp/acked | wc -l; }
before=$(acked)
until [ "$(acked)" -gt "$before" ]; do sleep 0.1; done
head -n "$(acked)" /tmp/acked | psql -qAt -v ON_ERROR_STOP=1 -c 'create temp table acked (id uuid)' -c 'copy acked from stdin' \
	-c 'select count(*) from acked where id not in (select id from ledger)'`

// rowWriter is a PostgreSQL client in a container that the cluster does not manage.
type rowWriter struct {
	host      *lab.Host
	container string
}

// startRowWriter writes rows through a published port until the test ends. The variables may name another user.
func startRowWriter(t testing.TB, h *lab.Host, port int, variables ...string) *rowWriter {
	t.Helper()
	w := &rowWriter{host: h, container: fmt.Sprint("rows-", port)}
	args := []string{"run", "--detach", "--name", w.container, "--network", "host"}
	for _, variable := range append([]string{"PGHOST=" + h.Addr, fmt.Sprint("PGPORT=", port), "PGUSER=postgres", "PGCONNECT_TIMEOUT=10"}, variables...) {
		args = append(args, "-e", variable)
	}
	harness.EngineDocker(t, h, append(args, "lab/postgres:debian", "sh", "-c", writeRows)...)
	t.Cleanup(func() {
		if !h.On() {
			return
		}
		if _, err := h.Docker(context.WithoutCancel(t.Context()), "rm", "--force", w.container); err != nil {
			t.Error(err)
		}
	})
	return w
}

// check returns an error unless the database accepts writes and has every acknowledged row.
func (w *rowWriter) check(ctx context.Context) error {
	out, err := w.host.Docker(ctx, "exec", w.container, "timeout", "60", "sh", "-ec", countMissingRows)
	if err != nil {
		return fmt.Errorf("write and read rows: %w", err)
	}
	if missing := strings.TrimSpace(out); missing != "0" {
		return fmt.Errorf("%s acknowledged rows are missing", missing)
	}
	return nil
}

// count returns how many rows have been acknowledged.
func (w *rowWriter) count(t testing.TB) int {
	t.Helper()
	count, err := strconv.Atoi(strings.TrimSpace(harness.EngineDocker(t, w.host, "exec", w.container, "sh", "-c", "wc -l </tmp/acked")))
	harness.Must(t, err)
	return count
}

// acknowledged returns the IDs of those rows.
func (w *rowWriter) acknowledged(t testing.TB) []string {
	t.Helper()
	return strings.Fields(harness.EngineDocker(t, w.host, "exec", w.container, "cat", "/tmp/acked"))
}

// longestGap returns the longest time without an acknowledged row since there were count of them.
func (w *rowWriter) longestGap(t testing.TB, count int) time.Duration {
	t.Helper()
	var previous, longest time.Duration
	for line := range strings.FieldsSeq(harness.EngineDocker(t, w.host, "exec", w.container, "tail", "-n", fmt.Sprint("+", count), "/tmp/times")) {
		at, err := time.ParseDuration(line + "s")
		harness.Must(t, err)
		longest = max(longest, at-cmp.Or(previous, at))
		previous = at
	}
	return longest
}

// await waits for several rows, because one may have been acknowledged just before a fault.
func (w *rowWriter) await(t testing.TB) {
	t.Helper()
	want := w.count(t) + 3
	harness.WaitFor(t, "new rows from "+w.host.Name, func() (string, bool) { return "", w.count(t) >= want })
}

// forgetAfter gives up all but the first rows, as a restore does. Each ID is a line of 37 bytes.
func (w *rowWriter) forgetAfter(t testing.TB, count int) {
	t.Helper()
	harness.EngineDocker(t, w.host, "exec", w.container, "truncate", "-s", strconv.Itoa(37*count), "/tmp/acked")
}
