package model

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
)

// invariant names what a run has violated. A minimized script violates the same one.
type invariant string

const (
	oneWriter   invariant = "one writer"    // no two containers write to a copy at once
	intact      invariant = "intact"        // a copy has every record before its last one
	currentData invariant = "current data"  // no task uses empty or stale data, unless a command said so
	durable     invariant = "durable"       // a record is deleted only by a command, or through the trash after one
	listed      invariant = "listed"        // a record is in a volume that `volume ls` shows, or in its trash
	announced   invariant = "announced"     // `node rm` names the volumes that only the node has
	scaleDown   invariant = "scale down"    // no running replica is removed while one that cannot start is kept
	recovers    invariant = "recovers"      // with all hosts back, the advice of `why` gets every service running
	fenced      invariant = "fenced"        // a failover starts no task while the previous one runs
	callOrder   invariant = "call order"    // a disk is on one host at a time, and is unmounted and detached only when that is safe
	tidy        invariant = "tidy"          // in the end, each disk has a volume and is attached only where it is used
	usable      invariant = "usable"        // any user can write through FUSE, also once an update of the driver has succeeded
	expected    invariant = "expected"      // the outcome that a script names
	harness     invariant = "harness error" // a call failed that must succeed
)

// settleTime covers a few inventories of a node.
const settleTime = 45 * time.Second

// The ledger checks these three when a container starts.

func (l *ledger) checkOneWriter(w *writer) {
	mine, _ := w.file.Stat() // the files are open
	for _, other := range l.writers {
		theirs, _ := other.file.Stat()
		if os.SameFile(mine, theirs) && other.running() {
			l.failf(oneWriter, "%s starts on %s while %s still writes to the same copy", w.name, w.host, other.name)
		}
	}
}

func (l *ledger) checkIntact(w *writer, content []byte) {
	for r := w.last; r != 0; r = l.parents[r] {
		rest, ok := bytes.CutSuffix(content, r.line())
		if !ok {
			l.failf(intact, "%s starts on %s on a copy that has record %d, but not %d", w.name, w.host, w.last, r)
			return
		}
		content = rest
	}
}

func (l *ledger) checkCurrent(d *dataset, w *writer, content []byte) {
	previous := d.writer
	switch {
	case !d.accepts(content) && l.mayFailOver(previous, w, content):
		if previous.running() {
			l.failf(fenced, "%s starts on the standby copy on %s while %s runs on %s", w.name, w.host, previous.name, previous.host)
		}
	case !d.accepts(content) && len(content) == 0:
		l.failf(currentData, "%s starts empty on %s, but %s has records up to %d", w.name, w.host, w.dataset, previous.last)
	case !d.accepts(content):
		l.failf(currentData, "%s runs on %s on a stale copy of %s: it lacks record %d, which %s wrote on %s",
			w.name, w.host, w.dataset, previous.last, previous.name, previous.host)
	}
}

// observe checks the other invariants. It runs after every step, and every few seconds of a wait.
func (c *cluster) observe() {
	synctest.Wait()
	c.runFences()
	c.checkMounts()
	c.killVictims()
	v := c.look()
	synctest.Wait()
	for _, h := range c.workers {
		switch {
		case v == nil || h.stopDaemon == nil || h.unmounted != "" || !v.isReady(h.nodeID()):
			h.healthySince = time.Time{}
		case h.healthySince.IsZero():
			h.healthySince = time.Now()
		}
	}
	c.storage.healthySince = c.allHealthySince()
	if v != nil {
		c.checkScaleDown(c.seen, v)
		c.seen = v
		if !v.deploying {
			c.applyPolicies(v)
		}
	}
	c.checkReplacedWriters()
	c.checkBranches(v)
}

// checkReplacedWriters finds containers that keep running on a copy that another has replaced.
// That is expected only while their host is unreachable.
func (c *cluster) checkReplacedWriters() {
	l := c.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.writers {
		d := l.datasets[w.dataset]
		switch {
		case w == d.writer || !w.running() || !c.host(w.host).settled():
		case !d.writer.running():
			l.takeOver(d, w, w.content())
		case c.host(d.writer.host).settled() && time.Since(d.writer.started) > settleTime:
			l.failf(currentData, "%s on %s and %s on %s write to two copies of %s",
				w.name, w.host, d.writer.name, d.writer.host, w.dataset)
		}
	}
}

// checkBranches looks for every acknowledged record. v is nil while the manager is down.
func (c *cluster) checkBranches(v *view) {
	all := c.copiesWith(anything)
	l := c.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	for r, b := range l.branches {
		copies := slices.DeleteFunc(slices.Clone(all), func(d dataCopy) bool { return !r.in(d.content) })
		d := l.datasets[b.dataset]
		discarded := r != d.writer.last || d.released || len(d.allowed) > 0
		switch {
		case discarded && !b.deleteAt.IsZero() && !time.Now().Before(b.deleteAt):
			b.expired = true
			delete(l.branches, r)
		case len(copies) == 0:
			c.failf(durable, "record %d of %s is on no disk any more", r, b.dataset)
		case v != nil:
			c.checkListed(v, r, b, copies)
		}
	}
}

func (c *cluster) checkListed(v *view, r record, b *branch, copies []dataCopy) {
	holds := func(volume volumespec.Volume) bool {
		return slices.ContainsFunc(copies, func(d dataCopy) bool { return d.is(volume) })
	}
	if i := slices.IndexFunc(v.trash, holds); i >= 0 {
		b.deleteAt = v.trash[i].DeleteAt
	}
	live := slices.ContainsFunc(v.volumes, holds)
	b.inTrash = !live && slices.ContainsFunc(v.trash, holds)
	if live {
		b.deleteAt = time.Time{}
	}
	switch {
	case live || b.inTrash || slices.ContainsFunc(copies, func(d dataCopy) bool { return !d.host.settled() }):
		b.unlisted = time.Time{}
	case b.unlisted.IsZero():
		b.unlisted = time.Now()
	case time.Since(b.unlisted) >= settleTime/3:
		c.failf(listed, "record %d of %s is in %s on %s, which is neither a listed volume nor in the trash",
			r, b.dataset, copies[0].dir, copies[0].host.name)
	}
}

// checkAnnounced checks the output of `node rm` against the volumes that were listed before it.
func (c *cluster) checkAnnounced(h *host, output string) {
	copies := h.copies("/")
	for _, v := range c.seen.volumes {
		hasData := slices.ContainsFunc(copies, func(d dataCopy) bool { return d.is(v) && len(d.content) > 0 })
		if hasData && v.Location.NodeID == h.nodeID() && !strings.Contains(output, v.Name) {
			c.failf(announced, "node rm does not name volume %s, whose data is on %s", v.Ref, h.name)
		}
	}
}

// checkScaleDown exempts stable identities, which always keep their lowest ordinals.
func (c *cluster) checkScaleDown(before, after *view) {
	for _, s := range after.services {
		was, is := before.slots(s.ID), after.slots(s.ID)
		var removed, stuck int
		for slot, t := range was {
			kept, ok := is[slot]
			switch {
			case !ok && t.Status.State == swarm.TaskStateRunning && after.isReady(t.NodeID) && !before.deploying:
				removed = slot
			case ok && kept.ID == t.ID && t.Status.State == swarm.TaskStatePending && kept.Status.State == swarm.TaskStatePending:
				stuck = slot
			}
		}
		if removed > 0 && stuck > 0 && len(is) < len(was) && !workloads()[workloadOf(s.Spec.Name)].ordinals {
			c.failf(scaleDown, "%s removed the running replica %d and kept the pending replica %d", s.Spec.Name, removed, stuck)
		}
	}
}
