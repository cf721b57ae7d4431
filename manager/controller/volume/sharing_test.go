package volume_test

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/manager/task/binding"
)

func withoutMounts(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Mounts = nil }

func otherVolume(s *swarm.ServiceSpec) {
	withoutMounts(s)
	emptyVolume("other")(s)
}

func TestWhoWaitsForAWriterThatIsStopping(t *testing.T) {
	updating := func(o option) func(*cluster) { return func(c *cluster) { c.update("worker", o) } }
	for name, test := range map[string]struct {
		stopWorker func(*cluster)
		isHandover bool // to a new service, which must wait
	}{
		"updated":        {updating(force), false},
		"removed":        {func(c *cluster) { c.remove("worker") }, true},
		"scaled to zero": {updating(scale(0)), true},
		"other volume":   {updating(otherVolume), true},
		"read-only":      {updating(readOnly), true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.create("web", mounts("data"), on("h1"))
				c.create("worker", mounts("data"), on("h1"))
				before := c.running("web")
				c.stopSlowly(test.stopWorker)
				c.update("web", force)
				c.expect("web", before)
				c.expectSharer("web", "worker")
				c.create("store", mounts("data"), on("h1"))
				if test.isHandover {
					c.waits("store", "until task worker.1 has stopped")
				} else {
					c.expect("store", before)
				}
			})
		})
	}
}

func TestVolumeThatIsHandedBackHasOneWriter(t *testing.T) {
	run(t, func(c *cluster) {
		c.create("db", mounts("data"))
		c.update("db", otherVolume)
		c.create("store", mounts("data"))
		c.stopSlowly(func(c *cluster) { c.remove("store") })
		c.update("db", withoutMounts, mounts("data"))
		if why := c.why("db"); !strings.Contains(why, "until task store.1 has stopped") {
			t.Errorf("db does not wait for the service that had its volume: %s", why)
		}
	})
}

func TestSingleWriterIsNeverShared(t *testing.T) {
	run(t, func(c *cluster) {
		c.ok(c.post("volume-claims", volumespec.Claim{Name: "data", Access: volumespec.SingleWriter}))
		c.create("db", mounts("data"))
		c.stopSlowly(func(c *cluster) { c.update("db", force) })
		c.create("store", mounts("data"))
		c.waits("store", "task db.1")
	})
}

// stopSlowly lets the tasks that a change stops take an hour.
func (c *cluster) stopSlowly(change func(*cluster)) {
	c.locked(func() { c.stopTime = time.Hour })
	change(c)
	c.settle()
	c.locked(func() { c.stopTime = 0 })
}

// expectSharer checks what the worker is told about each task of a service.
func (c *cluster) expectSharer(service, want string) {
	c.t.Helper()
	v := c.tasks.View()
	for t := range v.TasksOfService(v.ServiceByName(service).ID) {
		got := binding.SharedWith(v, t, v.PersistentVolume(t.Volumes[0].VolumeID))
		if len(got) != 1 || got[0] != want {
			c.t.Errorf("%s shares its volume with %q, want %s", service, got, want)
		}
	}
}
