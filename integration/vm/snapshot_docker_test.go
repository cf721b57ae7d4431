//go:build docker

package vm

import (
	"errors"
	"fmt"
	"testing"

	"shoal/api/volumespec"
	"shoal/integration/harness"
)

// interceptRsync runs a line of shell before each rsync of the daemon, until the
// returned function is called, the test ends or the machine boots.
func (c *cluster) interceptRsync(t *testing.T, line string) (end func()) {
	t.Helper()
	c.shell(t, `cat >/dev/shm/rsync <<'END'
#!/bin/sh
%s
exec /usr/bin/rsync "$@"
END
		chmod +x /dev/shm/rsync
		ln -sf /dev/shm/rsync /usr/local/bin/rsync`, line)
	end = func() { c.shell(t, "rm -f /usr/local/bin/rsync") }
	t.Cleanup(end)
	return end
}

func (c *cluster) startSnapshot(t *testing.T, volume, name string) (operation string) {
	t.Helper()
	op, err := harness.Client(t, c.manager).CreateSnapshot(t.Context(), volume, volumespec.CreateSnapshot{Name: name})
	harness.Must(t, err)
	return op.ID
}

func (c *cluster) awaitOperation(t *testing.T, id, what string, cond func(volumespec.Operation) bool) (op volumespec.Operation) {
	t.Helper()
	api := harness.Client(t, c.manager)
	await(t, what, func() (err error) {
		if op, err = api.InspectVolumeOperation(t.Context(), id); err != nil || !cond(op) {
			return errors.Join(fmt.Errorf("the operation is %+v", op), err)
		}
		return nil
	})
	return op
}

func done(op volumespec.Operation) bool { return op.Done }

// freeze starts a snapshot of a new service's claim, and holds it in the last pass, for which the container is frozen.
func (c *cluster) freeze(t *testing.T, name, claimFlags string) (id, operation string) {
	t.Helper()
	c.shoal(t, "volume create %s %s", claimFlags, name)
	c.startWriter(t, name, "")
	id = c.awaitContainer(t, name)
	release := c.interceptRsync(t, fmt.Sprintf("grep -q 'frozen 1' %s/cgroup.events && touch /run/held-%s && exec sleep 1d", cgroup(id), name))
	operation = c.startSnapshot(t, name, "held")
	c.awaitShell(t, "test -e /run/held-%s", name)
	release()
	c.shell(t, "grep 'frozen 1' %s/cgroup.events", cgroup(id))
	return id, operation
}

func daemonKilledDuringSnapshot(t *testing.T, c *cluster) {
	id, operation := c.freeze(t, "killed", "--quiesce-pause-timeout 10m")
	func() {
		// Without a manager, only the daemon's journal can lead to the thaw, and the task is not replaced meanwhile.
		harness.Must(t, c.peer.Daemon().Pause())
		defer func() { harness.Must(t, c.peer.Daemon().Resume()) }()
		c.shell(t, "grep 'frozen 1' %s/cgroup.events; systemctl kill --kill-whom main --signal KILL shoal", cgroup(id))
		c.awaitShell(t, "grep 'frozen 0' %s/cgroup.events", cgroup(id))
		c.awaitShell(t, "docker inspect --format {{.State.Status}} %s | grep running", id)
	}()
	if op := c.awaitOperation(t, operation, "the snapshot to end", done); op.Error != "" {
		t.Errorf("the snapshot did not continue: %s", op.Error)
	}
	c.awaitTraffic(t)
}

// engineHangsDuringSnapshot makes the daemon thaw the cgroup itself, once the pause has timed out.
func engineHangsDuringSnapshot(t *testing.T, c *cluster) {
	const signal = "systemctl kill --kill-whom main --signal %s docker"
	id, operation := c.freeze(t, "hung", "--quiesce-pause-timeout 20s")
	func() {
		c.shell(t, signal, "STOP")
		defer c.shell(t, signal, "CONT")
		c.awaitShell(t, "grep 'frozen 0' %s/cgroup.events", cgroup(id))
	}()
	c.awaitOperation(t, operation, "the snapshot to end", done)
	c.awaitShell(t, `paused=$(docker ps --quiet --filter status=paused); test -z "$paused"`)
	c.awaitFile(t, "hung", "/data/starts", "started")
	c.awaitTraffic(t)
}
