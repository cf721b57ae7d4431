//go:build docker

package volume

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
)

// The names that testdata/database has as the stack "pg".
const dbService, dbVolume, dbImage = "pg_db", "pg_data", "lab/pgbench:debian"

// database is a cluster that runs PostgreSQL on h2 or h3. Its clients run in a container
// of h1's engine, which the cluster does not manage.
type database struct {
	harness.Ledger
	api   *client.Client
	files []string
}

// The clients reconnect until /tmp/stop exists. psql prints a row only after its commit,
// so /tmp/acked lists the acknowledged ones.
const dbLoad = `
repeat() { while [ ! -e /tmp/stop ]; do "$@"; sleep 0.2; done; }
ledger() { echo 'insert into ledger values (gen_random_uuid()) returning id \watch 0.02' | psql -qAt -d "$DB" >>/tmp/acked; }
rm -f /tmp/stop
repeat pgbench -n -c 2 -R 100 -T 3600 "$DB" >/tmp/pgbench.log 2>&1 &
repeat ledger 2>/tmp/ledger.log &
wait`

func newDatabaseSite(t testing.TB, managers int, files ...string) *database {
	t.Helper()
	d := &database{Site: harness.FormSite(t, 3, managers), files: append([]string{"compose.yaml"}, files...)}
	d.prepareHosts(t)
	return d
}

// prepareHosts loads the image, and starts the clients' container.
func (d *database) prepareHosts(t testing.TB) {
	t.Helper()
	image := debian.PostgreSQL()
	image.Name, image.Programs = "pgbench", append(image.Programs, "usr/lib/postgresql/*/bin/pgbench")
	harness.Available(t, d.LoadDebianImages(t.Context(), image))
	d.api = harness.Client(t, d.Host(1))
	_, err := d.Host(1).Docker(t.Context(), "run", "-d", "--name", "clients", "--network", "host", "--stop-signal", "KILL",
		"-e", "DB=host="+d.Host(1).Addr+" user=postgres connect_timeout=2 tcp_user_timeout=5000 keepalives_idle=2 keepalives_interval=1",
		dbImage, "sleep", "1d")
	harness.Must(t, err)
}

// newDatabase deploys the stack with more compose files, and puts it under load.
func newDatabase(t testing.TB, managers int, files ...string) *database {
	t.Helper()
	d := newDatabaseSite(t, managers, files...)
	d.start(t)
	return d
}

func (d *database) start(t testing.TB) {
	t.Helper()
	d.deploy(t)
	d.Eventually(t, `pgbench -q -i "$DB" && psql -d "$DB" -c 'create table if not exists ledger (id uuid primary key)' && touch /tmp/acked`)
	d.startLoad(t)
}

func (d *database) deploy(t testing.TB, env ...string) {
	t.Helper()
	args := append(append([]string{"env"}, env...), harness.ShoalBin(t))
	args = append(args, "stack", "deploy", "--prune", "--resolve-image", "never", "--wait-timeout", "3m")
	for _, name := range d.files {
		file, err := filepath.Abs(filepath.Join("testdata/database", name))
		harness.Must(t, err)
		args = append(args, "-c", file)
	}
	_, err := d.Host(1).Run(t.Context(), append(args, "pg")...)
	harness.Must(t, err)
}

func (d *database) startLoad(t testing.TB) {
	t.Helper()
	_, err := d.Host(1).Docker(t.Context(), "exec", "-d", "clients", "sh", "-c", dbLoad)
	harness.Must(t, err)
	d.AwaitWrites(t)
}

// inspect returns how many of the first n acknowledged rows are missing. It fails the test
// unless pgbench has committed something and its balances add up.
func (d *database) inspect(t testing.TB, n int) (missing int) {
	t.Helper()
	out := d.Eventually(t, fmt.Sprintf(`head -n %d /tmp/acked | psql -qAt -v ON_ERROR_STOP=1 -d "$DB" -c 'create temp table acked (id uuid)' -c 'copy acked from stdin' -c '
		select count(*) > 0 and sum(delta) = all (select sum(abalance) from pgbench_accounts union all
			select sum(tbalance) from pgbench_tellers union all select sum(bbalance) from pgbench_branches),
			(select count(*) from acked where id not in (select id from ledger))
		from pgbench_history'`, n))
	count, consistent := strings.CutPrefix(out, "t|")
	if !consistent {
		t.Fatalf("pgbench's balances do not add up: %s", out)
	}
	missing, err := strconv.Atoi(count)
	harness.Must(t, err)
	return missing
}

// checkComplete checks that the database accepts writes and has every acknowledged row.
func (d *database) checkComplete(t testing.TB, after string) {
	t.Helper()
	d.AwaitWrites(t)
	n := d.Acked(t)
	if missing := d.inspect(t, n); missing > 0 {
		t.Fatalf("%d of %d acknowledged rows are missing after %s", missing, n, after)
	}
	t.Logf("all %d acknowledged rows are present after %s", n, after)
}

// checkRewound checks that the database has the first kept rows, and lacks some of the
// first written. It then forgets the rows so far.
func (d *database) checkRewound(t testing.TB, kept, written int) {
	t.Helper()
	if missing := d.inspect(t, kept); missing > 0 {
		t.Fatalf("%d of the %d rows from before the copy are missing", missing, kept)
	}
	if d.inspect(t, written) == 0 {
		t.Fatal("the rows from after the copy are still present")
	}
	d.Eventually(t, ": >/tmp/acked")
}

func (d *database) volume(t testing.TB) (v volumespec.Volume) {
	t.Helper()
	harness.WaitFor(t, "the volume", func() (string, bool) {
		var err error
		v, err = d.api.InspectVolume(t.Context(), dbVolume)
		return fmt.Sprint(err), err == nil
	})
	return v
}

// hosts returns the host that has the volume, and the other one that can run the database.
func (d *database) hosts(t testing.TB) (source, target *lab.Host) {
	t.Helper()
	source = d.ByName(d.volume(t).Node)
	return source, harness.Others(d.Hosts()[1:], source)[0]
}

// awaitOperation waits until an operation satisfies a condition or has finished.
func awaitOperation(t testing.TB, api *client.Client, id string, until func(volumespec.Operation) bool) (op volumespec.Operation) {
	t.Helper()
	harness.WaitFor(t, "the volume operation", func() (string, bool) {
		var err error
		op, err = api.InspectVolumeOperation(t.Context(), id)
		return fmt.Sprintf("%+v %v", op, err), err == nil && (op.Done || until != nil && until(op))
	})
	return op
}

// succeeds returns a function that waits for the success of an operation that was just started.
func succeeds(t testing.TB, api *client.Client) func(volumespec.Operation, error) volumespec.Operation {
	return func(op volumespec.Operation, err error) volumespec.Operation {
		t.Helper()
		harness.Must(t, err)
		if op = awaitOperation(t, api, op.ID, nil); op.Error != "" {
			t.Fatalf("the %s failed: %s", op.Type, op.Error)
		}
		t.Logf("%s; downtime %s", op.Result, op.Downtime)
		return op
	}
}
