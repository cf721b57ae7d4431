package model

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/volumespec"
)

const (
	detachedClaim = "x-claim: {class: cloud, access: single-writer, failover: {after: 30s}}"
	driverFile    = `services:
  driver: {image: "web:1", x-csi: {name: cloud, roles: [controller, node]}, deploy: {mode: global}}
`
)

// lifeOfDisk makes each call to a driver. Its arguments are those of the step interrupt.
const lifeOfDisk = `
add-managers
interrupt %s %s
deploy add vol detach
settle-disks
expect vol running
resize vol
settle-disks
drain vol
settle-disks
expect vol moved
deploy drop vol detach
settle-disks
remove-orphans
wait 200s
settle-disks
expect-disks 0
expect-interrupted 10
`

// TestInterruptedCalls kills a process at each call in the life of a disk.
func TestInterruptedCalls(t *testing.T) {
	for _, victim := range victims() {
		for _, moment := range moments() {
			t.Run(victim+"/"+moment, func(t *testing.T) {
				t.Parallel()
				s, err := parseScript(fmt.Sprintf(lifeOfDisk, victim, moment))
				if err != nil {
					t.Fatal(err)
				}
				if f := play(t, s); f != nil {
					fail(t, s, f)
				}
			})
		}
	}
}

func victims() []string { return []string{"leader", "worker", "driver"} }

// moments say when the victim dies. A call has no effect before, has had it after, and has it late during.
func moments() []string { return []string{"before", "during", "after"} }

// interruption fails each kind of call once for each disk.
type interruption struct {
	victim, moment string
	disks          map[string][]string // those that have had it, by method
	waiting        []heldCall
}

// heldCall waits until the script's goroutine has killed and restarted the victim.
type heldCall struct {
	victim, host string
	resume       chan struct{}
}

// interrupt reports whether it has taken over a call. It unlocks the cloud meanwhile.
func (d *cloudDriver) interrupt(method, id string, execute func()) bool {
	i := d.interruption
	if i.victim == "" || slices.Contains(i.disks[method], id) {
		return false
	}
	i.disks[method] = append(i.disks[method], id)
	d.logf("the %s dies %s %s on %s", i.victim, i.moment, method, d.host)
	if i.moment == "after" {
		execute()
	}
	held := heldCall{i.victim, d.host, make(chan struct{})}
	d.interruption.waiting = append(i.waiting, held)
	d.mu.Unlock()
	select {
	case <-held.resume:
	case <-time.After(20 * time.Second): // the script is waiting for a command
	}
	d.mu.Lock()
	isOff := strings.HasPrefix(method, "Node") && len(d.hosts[d.host].drivers()) == 0
	if i.moment == "during" && !isOff {
		execute()
	}
	return true
}

func (d *dockerd) drivers() (ids []string) {
	for _, c := range d.Containers() {
		if strings.HasPrefix(c.Name, "csi_driver.") && d.isRunning(c.ID) {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

func (c *cluster) interruptCalls(args []string) {
	c.cloud.locked(func() {
		c.cloud.interruption = interruption{victim: args[0], moment: args[1], disks: map[string][]string{}}
	})
}

// killVictims does nothing while the leader is already down.
func (c *cluster) killVictims() {
	if c.isLeaderDown {
		return
	}
	var waiting []heldCall
	c.cloud.locked(func() {
		waiting = c.cloud.interruption.waiting
		c.cloud.interruption.waiting = nil
	})
	for _, call := range waiting {
		switch h := c.host(call.host); {
		case call.victim == "leader":
			c.killLeader([]string{"1s"})
		case call.victim == "driver":
			for _, id := range h.engine.drivers() {
				h.engine.Kill(id, 137, false)
			}
		case h.stopDaemon != nil:
			c.kill(h)
			c.start(h)
		}
		close(call.resume)
	}
}

func (c *cluster) breakFence(isBroken bool) {
	c.isFenceBroken = isBroken
	c.cloud.locked(func() { c.cloud.isDetachBroken = isBroken })
}

// addDriver creates the class cloud, unless it exists.
func (c *cluster) addDriver() {
	classes, _ := c.api.ListClasses(c.ctx) // if this fails, so do the commands
	if slices.ContainsFunc(classes, func(class volumespec.Class) bool { return class.Name == "cloud" }) {
		return
	}
	file := filepath.Join(c.dir, "driver.yaml")
	c.must(os.WriteFile(file, []byte(driverFile), 0o600))
	c.shoal("stack deploy --quiet --resolve-image never --compose-file " + file + " csi")
	c.shoal(fmt.Sprint("volume class create --driver csi --plugin cloud --fence detach --trash-time ", trashTime, " cloud"))
}

func (c *cluster) resize(args []string) {
	v, _ := c.volume(args[0])
	onVolume(fmt.Sprint("volume resize REF ", v.Location.Size+1<<30))(c, args)
}

// checkMounts finds a container on a disk that its host has lost since it mounted it, or that it cannot enter.
func (c *cluster) checkMounts() {
	c.cloud.locked(func() {
		for id, disk := range c.cloud.disks {
			for _, h := range c.workers {
				switch {
				case len(h.engine.usersOf(id)) == 0:
				case !disk.staged[h.name]:
					c.failf(callOrder, "a container on %s uses a stale mount of disk %s", h.name, id)
				case disk.servedBy[h.name] != "":
					c.cloud.checkTraversal(id)
				}
			}
		}
	})
}

// unsettledDisk describes a disk that is leaked, stuck or too small, or returns "".
func (c *cluster) unsettledDisk() string {
	listed, _ := c.api.ListDisks(c.ctx, "cloud", true) // most runs have no such class
	c.cloud.mu.Lock()
	defer c.cloud.mu.Unlock()
	volumes := slices.Concat(c.seen.volumes, c.seen.trash)
	for id, disk := range c.cloud.disks {
		i := slices.IndexFunc(volumes, func(v volumespec.Volume) bool { return v.Disk != nil && v.Disk.Handle == id })
		isListed := slices.ContainsFunc(listed, func(d volumespec.DiskStatus) bool { return d.Handle == id && d.Volume == "" })
		switch {
		case i < 0 && c.cloud.wasRestored && isListed:
		case i < 0:
			return "disk " + id + " belongs to no volume"
		case disk.attachedTo == "":
		case len(c.host(disk.attachedTo).engine.usersOf(id)) == 0:
			return "the unused disk " + id + " is attached to " + disk.attachedTo
		case disk.fileSystemSize < volumes[i].Location.Size:
			return "disk " + id + " has not grown"
		}
	}
	return ""
}

// settleDisks waits until all services run, and each disk is where it belongs.
func (c *cluster) settleDisks(pause time.Duration) {
	c.wait(pause)
	for began := time.Now(); c.failed() == nil; c.wait(5 * time.Second) {
		fault := c.unsettledDisk()
		if fault == "" && len(c.seen.waiting()) == 0 {
			return
		}
		c.followProblems()
		if time.Since(began) > 5*time.Minute {
			c.failf(tidy, "%s; waiting: %v", fault, c.seen.waiting())
		}
	}
}

func (c *cluster) expectDisks(args []string) {
	c.cloud.locked(func() {
		if fmt.Sprint(len(c.cloud.disks)) != args[0] {
			c.failf(expected, "the cloud has %d disks, not %s", len(c.cloud.disks), args[0])
		}
	})
}

func (c *cluster) expectInterrupted(args []string) {
	c.cloud.locked(func() {
		if methods := slices.Sorted(maps.Keys(c.cloud.interruption.disks)); fmt.Sprint(len(methods)) != args[0] {
			c.failf(expected, "the interrupted calls are %v, not %s kinds", methods, args[0])
		}
	})
}

// followProblems deploys a missing driver, and releases the disks of removed nodes, whose hosts must be off or have joined again.
func (c *cluster) followProblems() {
	problems, _ := c.api.Problems(c.ctx) // there are none without a leader
	for _, p := range problems {
		if command, _, found := strings.Cut(p.Fix, " --node-off #"); found {
			c.shoal(strings.TrimPrefix(command, "shoal ") + " --node-off")
		}
		if p.Fix == "deploy CSI driver cloud again" {
			c.addDriver()
		}
	}
}

func (c *cluster) expectAttached(args []string) {
	c.cloud.locked(func() {
		attached := slices.DeleteFunc(slices.Collect(maps.Values(c.cloud.disks)), func(d *cloudDisk) bool { return d.attachedTo == "" })
		if fmt.Sprint(len(attached)) != args[0] {
			c.failf(expected, "%d disks are attached, not %s", len(attached), args[0])
		}
	})
}
