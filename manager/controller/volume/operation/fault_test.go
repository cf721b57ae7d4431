package operation

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/raftstore/state"
)

func repository() volumespec.Repository {
	return volumespec.Repository{URL: "s3:host/bucket", PasswordSecret: "password"}
}

func move(ref, node string) request {
	return func(pl *Planner) (*state.VolumeOperation, error) { return pl.Move(ref, volumespec.Move{Node: node}) }
}

func drain(node string) request {
	return func(pl *Planner) (*state.VolumeOperation, error) {
		ops, err := pl.Drain(node)
		if err != nil {
			return nil, err
		}
		return ops[len(ops)-1], nil
	}
}

func snapshot(ref, name string, with ...string) request {
	return func(pl *Planner) (*state.VolumeOperation, error) {
		return pl.Snapshot(ref, volumespec.CreateSnapshot{Name: name, With: with})
	}
}

func backUp(ref string, r volumespec.Repository) request {
	return func(pl *Planner) (*state.VolumeOperation, error) { return pl.Backup(ref, r) }
}

func clone(ref string, c volumespec.Clone) request {
	return func(pl *Planner) (*state.VolumeOperation, error) { return pl.Clone(ref, c) }
}

func promote(ref string) request {
	return func(pl *Planner) (*state.VolumeOperation, error) { return pl.Promote(ref) }
}

func cancel(op *state.VolumeOperation) request {
	return func(pl *Planner) (*state.VolumeOperation, error) { return op, pl.Cancel(op.ID) }
}

func (w *world) restore(ref string, r volumespec.Restore) request {
	reader := w.controller().Planner(w.View(), "reader", time.Now())
	found, err := w.controller().FindBackup(w.t.Context(), reader, ref, r)
	return func(pl *Planner) (*state.VolumeOperation, error) {
		if err != nil {
			return nil, err
		}
		return pl.Restore(ref, r, found)
	}
}

func (w *world) editClaim(name string, edit func(*volumespec.Claim)) {
	claim := *w.View().VolumeClaim(name)
	edit(&claim.Spec)
	w.Put(&claim)
}

func (w *world) enableStandby(name string, every time.Duration) {
	w.editClaim(name, func(c *volumespec.Claim) { c.Standby = &volumespec.Standby{Every: every, Node: "b"} })
	elapse(5 * time.Second)
}

// scenario prepares an operation from node a to node b. check is called after it has finished.
type scenario func(w *world) (r request, check func(succeeded bool))

func scenarios() map[string]scenario {
	nodeAfter := map[bool]string{true: "b", false: "a"}
	// replaced checks that db has the data of a copy, or else is as it was.
	replaced := func(w *world, data int) func(bool) {
		old := w.volume("db").Location
		return func(succeeded bool) {
			if l := w.volume("db").Location; !succeeded {
				w.checkServing("db", "a")
			} else if l.NodeID != "b" || w.data(l) < data || w.data(l) > data+1000 || w.data(old) < 5000 {
				w.t.Errorf("db has write %d on %s, want about %d on b, and the old data kept", w.data(l), l.NodeID, data)
			}
		}
	}
	diverge := func(w *world) { w.locked(func() { w.disks[w.volume("db").Location.ID].data += 5000 }) }
	return map[string]scenario{
		"move": func(w *world) (request, func(bool)) {
			return move("db", "b"), func(succeeded bool) {
				w.checkServing("db", nodeAfter[succeeded])
				w.checkServing("wal", nodeAfter[succeeded])
			}
		},
		"drain": func(w *world) (request, func(bool)) {
			return drain("a"), func(succeeded bool) {
				want := map[bool]swarm.NodeAvailability{true: swarm.NodeAvailabilityDrain, false: swarm.NodeAvailabilityActive}[succeeded]
				if got := w.View().Node("a").Spec.Availability; got != want {
					w.t.Errorf("availability is %s, want %s", got, want)
				}
				w.checkServing("db", nodeAfter[succeeded || len(w.trash()) > 0]) // a finished move stays
			}
		},
		"snapshot": func(w *world) (request, func(bool)) {
			return snapshot("db", "s1", "wal"), func(succeeded bool) {
				all := slices.Collect(w.View().VolumeSnapshots(""))
				if succeeded != (len(all) == 2) || succeeded && w.data(all[0].Location) != w.data(all[1].Location) {
					w.t.Errorf("succeeded is %t with snapshots %v", succeeded, all)
				}
			}
		},
		"backup": func(w *world) (request, func(bool)) {
			return backUp("db", repository()), func(succeeded bool) {
				if at := w.volume("db").BackupAt; succeeded == at.IsZero() || succeeded && len(w.backups) == 0 {
					w.t.Errorf("succeeded is %t with BackupAt %v", succeeded, at)
				}
			}
		},
		"clone": func(w *world) (request, func(bool)) {
			return clone("db", volumespec.Clone{Claim: volumespec.Claim{Name: "copy"}, Node: "b"}), func(succeeded bool) {
				p := w.volume("copy")
				if succeeded != (p != nil) || succeeded != (w.View().VolumeClaim("copy") != nil) || succeeded && w.data(p.Location) < 100 {
					w.t.Errorf("succeeded is %t with clone %+v", succeeded, p)
				}
				w.checkServing("db", "a")
			}
		},
		"restore snapshot": func(w *world) (request, func(bool)) {
			data := w.data(w.run(snapshot("db", "s1")).Parts[0].Snapshot)
			diverge(w)
			return w.restore("db", volumespec.Restore{Snapshot: "s1", Node: "b"}), replaced(w, data)
		},
		"restore backup": func(w *world) (request, func(bool)) {
			w.run(backUp("db", repository()))
			elapse(time.Second)
			diverge(w)
			return w.restore("db", volumespec.Restore{Repository: new(repository()), Node: "b"}), replaced(w, w.backups[0].data)
		},
		"promote": func(w *world) (request, func(bool)) {
			w.enableStandby("db", 24*time.Hour)
			diverge(w)
			return promote("db"), replaced(w, w.data(standbyCopy(w.View(), w.volume("db").ID, standbyComplete).Location))
		},
	}
}

// fault is injected at one point. If the operation survives it, it must succeed.
type fault struct {
	inject   func(w *world, point string) error
	survived bool
}

func faults() map[string]fault {
	outage := func(nodeID string, d time.Duration) func(*world, string) error {
		return func(w *world, _ string) error {
			w.power(nodeID, false)
			if d > 0 {
				time.AfterFunc(d, func() { w.power(nodeID, true) })
			}
			return nil
		}
	}
	return map[string]fault{
		"leader fails":    {func(w *world, _ string) error { w.locked(func() { w.depose() }); return nil }, true},
		"source restarts": {outage("a", 20*time.Second), true},
		"target restarts": {outage("b", 20*time.Second), true},
		"source is lost":  {outage("a", 0), false},
		"target is lost":  {outage("b", 0), false},
		"call fails": {func(_ *world, point string) error {
			if strings.HasSuffix(point, "update") {
				return nil
			}
			return errors.New("input/output error")
		}, false},
		"cancelled": {func(w *world, _ string) error {
			for op := range w.View().ActiveVolumeOperations() {
				w.submit(cancel(op)) // refused after the switch
			}
			return nil
		}, false},
	}
}

// injectAt injects a fault at the nth point from now, and returns the name of that point.
func (w *world) injectAt(n int32, f fault) *atomic.Value {
	var count atomic.Int32
	var reached atomic.Value
	w.setHook(func(_ context.Context, point string) error {
		if count.Add(1) != n {
			return nil
		}
		reached.Store(point)
		return f.inject(w, point)
	})
	return &reached
}

func (w *world) recover() {
	w.setHook(nil)
	elapse(30 * time.Second)
	w.power("a", true)
	w.power("b", true)
}

func TestFaultAtEveryPoint(t *testing.T) {
	for name, prepare := range scenarios() {
		for faultName, f := range faults() {
			t.Run(name+"/"+faultName, func(t *testing.T) {
				for n, more := int32(1), true; more && !t.Failed(); n++ {
					inWorld(t, func(w *world) {
						w.addVolume("db")
						w.addVolume("wal")
						w.addService("pg", mounts("db", "wal"))
						r, check := prepare(w)
						reached := w.injectAt(n, f)
						op := w.wait(w.start(r))
						w.recover()
						if more = reached.Load() != nil; op.Error != "" && (f.survived || !more) {
							w.t.Errorf("the operation failed")
						}
						if op.Downtime > shortPatience+startTimeout {
							w.t.Errorf("the tasks were held for %s", op.Downtime)
						}
						w.checkClean()
						if check(op.Error == ""); w.t.Failed() {
							w.t.Logf("at point %d (%v), with error %q", n, reached.Load(), op.Error)
						}
					})
				}
			})
		}
	}
}

// Whatever happens to a refresh, there is a complete copy to promote.
func TestFaultDuringStandbyRefresh(t *testing.T) {
	for name, f := range faults() {
		t.Run(name, func(t *testing.T) {
			for n, more := int32(1), true; more && !t.Failed(); n++ {
				inWorld(t, func(w *world) {
					w.addVolume("db")
					w.addService("pg", mounts("db"))
					w.enableStandby("db", time.Hour)
					elapse(time.Hour) // the next refresh reuses the spare copy
					reached := w.injectAt(n, f)
					elapse(time.Hour + 2*time.Minute)
					w.setHook(nil)
					more = reached.Load() != nil
					w.power("a", false)
					w.power("b", true)
					if op := w.run(promote("db")); w.data(op.Parts[0].To) < 100 {
						w.t.Errorf("promoted write %d", w.data(op.Parts[0].To))
					}
					w.recover()
					if w.checkClean(); w.t.Failed() {
						w.t.Log("at point", n, reached.Load())
					}
				})
			}
		})
	}
}
