//go:build docker

package vm

import (
	"bufio"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"shoal/api/volumespec"
	"shoal/integration/harness"
)

// powerCut cuts the power of the only manager during writes to an XFS claim and a snapshot of it.
func powerCut(t *testing.T, c *cluster) {
	c.makeGuestTheManager(t)
	c.shoal(t, "volume class create --driver xfs sized")
	c.shoal(t, "volume create --class sized --size 320M db")
	c.create(t, "db", "-p 0.0.0.0:6379:6379 --mount source=db,target=/data "+redisImage+
		" redis-server --dir /data --appendonly yes --appendfsync always --protected-mode no")
	c.awaitContainer(t, "db")
	// The large file makes a partial copy easy to catch, and to tell from a whole one.
	sum, err := exec(t, c.guest, "db", "sh", "-ec",
		"head -c 8000000 /dev/urandom >/data/large; sync /data/large /data; md5sum /data/large")
	harness.Must(t, err)
	writes := startCounter(t, net.JoinHostPort(c.guest.Addr, "6379"))

	c.interceptRsync(t, `case " $* " in *" source::"*) test -e /run/slow && set -- --bwlimit=20 "$@";; esac`)
	beforeFinished := writes.awaitMore(t)
	c.shoal(t, "volume snapshot create db finished")
	c.shell(t, "touch /run/slow")
	beforeInterrupted := writes.awaitMore(t)
	operation := c.startSnapshot(t, "db", "interrupted")
	op := c.awaitOperation(t, operation, "a partial copy", func(op volumespec.Operation) bool { return op.Done || op.Progress.Bytes > 0 })
	if op.Done || op.Progress.Bytes == op.Progress.Total {
		t.Fatalf("too late to interrupt the snapshot: %+v", op)
	}
	writes.awaitMore(t)
	c.shoal(t, "service update --detach --label-add last=acknowledged db")
	harness.Must(t, c.machine.CutPower())
	acknowledged := writes.stop()

	harness.Must(t, c.machine.Boot(t.Context()))
	c.awaitTraffic(t)
	harness.Contains(t, c.shoal(t, "service inspect --format {{.Spec.Labels.last}} db"), "acknowledged")
	op = c.awaitOperation(t, operation, "the interrupted snapshot to end", done)
	c.wantData(t, "the volume", acknowledged, sum)

	snapshots, err := harness.Client(t, c.manager).ListSnapshots(t.Context(), "db")
	harness.Must(t, err)
	want := map[string]int64{"finished": beforeFinished}
	if op.Error == "" {
		want["interrupted"] = beforeInterrupted
	}
	if len(snapshots) != len(want) {
		t.Errorf("the snapshots are %+v after %+v", snapshots, op)
	}
	for name, count := range want {
		c.shoal(t, "volume snapshot restore db %s", name)
		c.wantData(t, "snapshot "+name, count, sum)
	}
}

// makeGuestTheManager leaves the Raft log on the guest's disk alone, so that no other copy can hide a lost write.
func (c *cluster) makeGuestTheManager(t *testing.T) {
	t.Helper()
	c.shoal(t, "node promote %s", c.guest.Name)
	c.awaitShoal(t, "node ls --format {{.ManagerStatus}}", "Reachable")
	// A new manager is reachable before it has caught up and votes.
	c.awaitShoal(t, "node demote "+c.peer.Name, "demoted")
	c.manager = c.guest
	c.awaitShoal(t, "node ls --format {{.Hostname}}={{.ManagerStatus}};", c.peer.Name+"=;")
	c.awaitTraffic(t)
}

// wantData checks that the database has at least count writes, and the large file.
func (c *cluster) wantData(t *testing.T, what string, count int64, sum string) {
	t.Helper()
	c.wantWrites(t, what, count)
	if err := contains(sum)(exec(t, c.guest, "db", "md5sum", "/data/large")); err != nil {
		t.Errorf("%s: %v", what, err)
	}
}

// wantWrites checks that the database on the guest has at least count writes.
func (c *cluster) wantWrites(t *testing.T, what string, count int64) {
	t.Helper()
	var stored int64
	await(t, "Redis to load "+what, func() error {
		out, err := exec(t, c.guest, "db", "redis-cli", "incrby", "counter", "0")
		if err == nil {
			stored, err = strconv.ParseInt(out, 10, 64)
		}
		return err
	})
	t.Logf("%s has %d writes, and needs %d", what, stored, count)
	if stored < count {
		t.Errorf("%s has lost acknowledged writes", what)
	}
}

// counter increments a Redis key over one connection, as fast as Redis acknowledges.
type counter struct {
	conn         net.Conn
	running      sync.WaitGroup
	acknowledged atomic.Int64
}

func startCounter(t *testing.T, addr string) *counter {
	t.Helper()
	w := &counter{}
	await(t, "Redis to listen", func() (err error) {
		w.conn, err = (&net.Dialer{Timeout: patience / 50}).DialContext(t.Context(), "tcp", addr)
		return err
	})
	t.Cleanup(func() { w.stop() })
	w.running.Go(func() {
		for responses := bufio.NewScanner(w.conn); ; {
			if _, err := fmt.Fprint(w.conn, "INCR counter\r\n"); err != nil || !responses.Scan() {
				return
			}
			var value int64
			if _, err := fmt.Sscanf(responses.Text(), ":%d", &value); err == nil {
				w.acknowledged.Store(value)
			}
		}
	})
	return w
}

// awaitMore waits for further acknowledged writes, and returns the total.
func (w *counter) awaitMore(t *testing.T) int64 {
	t.Helper()
	want := w.acknowledged.Load() + 20
	await(t, "writes", func() error {
		if have := w.acknowledged.Load(); have < want {
			return fmt.Errorf("%d of %d are acknowledged", have, want)
		}
		return nil
	})
	return w.acknowledged.Load()
}

func (w *counter) stop() (acknowledged int64) {
	w.conn.Close()
	w.running.Wait()
	return w.acknowledged.Load()
}
