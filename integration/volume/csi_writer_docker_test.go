//go:build docker

package volume

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// The writer lists each record in /out/acked once it is on the disk, and exits if a write fails.
// It stops slowly, so a driver that did not wait for it would stop first.
const csiWriter = `
services:
  writer:
    image: lab/loopcsi:debian
    command:
      - sh
      - -ec
      - |
        write() { echo $$1 >>/data/records; sync /data/records; echo $$1 >>/out/acked; }
        trap 'stopping=1' TERM # a write here could come between another and its acknowledgement
        until [ "$$stopping" ]; do write $$(cat /proc/sys/kernel/random/uuid); sleep 0.1; done
        sleep 1; write stopped
    volumes: ["data:/data", "%s:/out"]
    labels: {shoal.volume.on-node-loss: empty} # for /out, which all hosts of the lab have
    deploy: {update_config: {monitor: 1ms}}
volumes:
  data: {x-claim: {class: cloud, size: 320M, access: single-writer}}
`

// underWrites disturbs a task that writes. Only the drain may restart it.
func (c cloud) underWrites(t *testing.T) {
	h1 := c.Host(1)
	h2 := c.Host(2)
	c.run(t, "shoal node update --availability pause h1 && shoal node update --availability pause h3")
	c.Deploy(t, "log", fmt.Sprintf(csiWriter, c.user.Dir))
	c.run(t, "shoal node update --availability active h1 && shoal node update --availability active h3")
	writer := c.ContainerOf(t, h2, "log_writer")

	c.user.Expect(t, "shoal service rm csi_loop", 1, "log_data")
	c.user.Expect(t, "shoal stack rm csi", 1, "log_data")

	harness.EngineDocker(t, h2, "kill", c.ContainerOf(t, h2, "csi_loop"))
	c.Converged(t, h1, "csi_loop", 3)
	c.checkRecords(t, h2, writer)

	harness.Must(t, h2.Daemon().Kill9())
	c.checkRecords(t, h2, writer)
	harness.StartDaemon(t, h2)
	c.AwaitReady(t, h1, 3)

	c.run(t, "shoal volume resize log_data 640M")
	harness.WaitFor(t, "the container to see the new size", func() (string, bool) {
		out := harness.EngineDocker(t, h2, "exec", writer, "sh", "-c", "echo $(($(stat -fc '%b * %S' /data)))")
		size, _ := strconv.Atoi(out)
		return out, size > 500<<20
	})
	c.checkRecords(t, h2, writer)

	c.drainDriverLast(t, h2, writer)
	c.checkRecords(t, h1, c.ContainerOf(t, h1, "log_writer")) // h3 is in another zone
	c.run(t, "shoal exec log_writer grep stopped /data/records")
}

func (c cloud) drainDriverLast(t *testing.T, h *lab.Host, writer string) {
	t.Helper()
	driver := c.ContainerOf(t, h, "csi_loop")
	c.run(t, "shoal node drain "+h.Name)
	var exits string
	harness.WaitFor(t, "the driver to stop", func() (string, bool) {
		exits = harness.EngineDocker(t, h, "events", "--since", "1", "--until", time.Now().Format(time.RFC3339Nano),
			"--filter", "event=die", "--format", "{{.Actor.ID}}")
		return exits, strings.Contains(exits, driver)
	})
	if earlier, _, _ := strings.Cut(exits, driver); !strings.Contains(earlier, writer) {
		t.Error("the driver stopped before the task that used its disk")
	}
	if mounts := harness.OnHost(t, h, "grep '^/dev/loop.*shoal' /proc/mounts || true"); mounts != "" {
		t.Errorf("the drained node still has disks mounted:\n%s", mounts)
	}
}

// checkRecords checks that a container of the writer still writes, and has every acknowledged record.
func (c cloud) checkRecords(t *testing.T, h *lab.Host, container string) {
	t.Helper()
	file := filepath.Join(c.user.Dir, "acked")
	before, _ := os.ReadFile(file) // missing until the first write
	var acked []byte
	harness.WaitFor(t, "a new record", func() (string, bool) {
		var err error
		acked, err = os.ReadFile(file)
		return fmt.Sprint(err), len(acked) > len(before)
	})
	if records := harness.EngineDocker(t, h, "exec", container, "cat", "/data/records"); !strings.HasPrefix(records+"\n", string(acked)) {
		t.Fatalf("the disk has these records:\n%s\nbut these were acknowledged:\n%s", records, acked)
	}
}
