package operation

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/raftstore/state"
)

// withClasses adds the classes "fast", which only the nodes a and b support, and "nas".
func (w *world) withClasses() {
	cluster := *w.View().Cluster()
	cluster.FeatureLevel = state.Level
	w.Put(&cluster,
		&state.VolumeClass{Spec: volumespec.Class{Name: "fast", Storage: volumespec.Storage{Driver: volumespec.XFS}, TrashTime: time.Hour}},
		&state.VolumeClass{Spec: volumespec.Class{Name: "nas", Storage: volumespec.Storage{Driver: volumespec.Shared, Path: "/nas"}}})
	for _, nodeID := range []string{"a", "b"} {
		w.Put(&state.NodeStorage{NodeID: nodeID, Tools: []string{volumerpc.Rsync, volumerpc.XFSProgs}, Allocatable: map[string]int64{"": 10 * gib}})
	}
}

// onOneNode sets the access mode that the API fills in.
func onOneNode(_ *state.PersistentVolume, c *volumespec.Claim) { c.Access = volumespec.SingleNode }

func moveWith(m volumespec.Move) request {
	return func(pl *Planner) (*state.VolumeOperation, error) { return pl.Move("db", m) }
}

func TestMoveToAnotherClass(t *testing.T) {
	for to, node := range map[string]string{"": "a", "a": "a", "b": "b"} {
		inWorld(t, func(w *world) {
			w.withClasses()
			inSlot := func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Slots = []string{"pg.1"} }
			w.addVolume("db", onOneNode, inSlot, func(p *state.PersistentVolume, _ *volumespec.Claim) { p.LongPauses = &state.LongPauses{Count: 2} })
			w.addVolume("wal", inSlot)
			w.addService("pg", mounts("db", "wal"))
			op := w.run(moveWith(volumespec.Move{Node: to, Class: "fast", Size: 2 * gib}))
			wantError(t, op.Result, "to class fast on "+node)
			w.checkServing("db", node)
			w.checkServing("wal", node)
			w.checkClean()
			p := w.volume("db")
			if p.Class != "fast" || p.Location.Driver != volumespec.XFS || p.Location.Size != 2*gib || p.TrashTime != time.Hour || p.LongPauses != nil {
				t.Errorf("to %q: the volume is %+v", to, p)
			}
			if claim := w.View().VolumeClaim("db").Spec; claim.Class != "fast" || claim.Size != 2*gib {
				t.Errorf("to %q: the claim is %+v", to, claim)
			}
			if other := w.volume("wal"); other.Location.Driver != volumespec.Directory {
				t.Errorf("to %q: the other volume is %+v", to, other)
			}
		})
	}
}

func TestMoveToAnotherClassLeavesAnUnsuitableNode(t *testing.T) {
	move := volumespec.Move{Class: "fast", Size: 2 * gib}
	inWorld(t, func(w *world) {
		w.withClasses()
		w.addVolume("db", onOneNode)
		w.addService("pg", mounts("db"))
		w.Put(&state.NodeStorage{NodeID: "a", Tools: []string{volumerpc.Rsync}, Allocatable: map[string]int64{"": 10 * gib}})
		wantError(t, w.run(moveWith(move)).Result, "to class fast on b")
		w.checkServing("db", "b")
	})
	inWorld(t, func(w *world) {
		w.withClasses()
		w.addVolume("db", onOneNode)
		w.editNode("a", func(n *state.Node) { n.Spec.Availability = swarm.NodeAvailabilityDrain })
		_, err := w.submit(moveWith(volumespec.Move{Node: "a", Class: move.Class, Size: move.Size}))
		wantError(t, err, "the availability of node a is drain; make it active, or omit --to")
		wantError(t, w.run(moveWith(move)).Result, "to class fast on b")
	})
}

func TestMoveToAnotherClassIsRefused(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addVolume("db", onOneNode)

		w.withClasses()
		for m, want := range map[volumespec.Move]string{
			{Class: "none"}:                           "unknown class",
			{Class: "local"}:                          "already in class local",
			{Class: "nas"}:                            "shared storage",
			{Class: "fast"}:                           "requires a size",
			{Class: "fast", Size: gib / 2}:            "the data needs 1GiB",
			{Class: "fast", Size: 20 * gib}:           "not enough space",
			{Class: "fast", Size: -1}:                 "cannot shrink",
			{Class: "fast", Size: 2 * gib, Node: "c"}: "missing xfsprogs",
			{Size: 2 * gib, Node: "b"}:                "size requires a class",
		} {
			_, err := w.submit(moveWith(m))
			wantError(t, err, want)
		}
	})
}

func TestOnlyScheduledPausesInARowAreCounted(t *testing.T) {
	inWorld(t, func(w *world) {
		w.withClasses()
		w.addVolume("db")
		p := *w.volume("db")
		for i, step := range []struct {
			kind       string
			background bool
			pause      time.Duration
			want       state.LongPauses
		}{
			{typeSnapshot, false, 2 * time.Second, state.LongPauses{}},
			{typeStandby, true, 700 * time.Millisecond, state.LongPauses{}},
			{typeStandby, true, 11 * time.Second, state.LongPauses{Count: 1, Last: 11 * time.Second}},
			{typeSnapshot, false, 2 * time.Second, state.LongPauses{Count: 1, Last: 2 * time.Second}},
			{typeMove, false, time.Millisecond, state.LongPauses{Count: 1, Last: 2 * time.Second}},
			{typeStandby, true, 0, state.LongPauses{Count: 1, Last: 2 * time.Second}},
			{typeStandby, true, 700 * time.Millisecond, state.LongPauses{Count: 1, Last: 700 * time.Millisecond}},
			{typeBackup, true, time.Second, state.LongPauses{Count: 2, Last: time.Second}},
			{typeSnapshot, false, 100 * time.Millisecond, state.LongPauses{}},
		} {
			op := &state.VolumeOperation{Type: step.kind, Background: step.background, Downtime: step.pause}
			p.LongPauses = pausesAfter(op, state.VolumePart{From: p.Location}, &p)
			var got state.LongPauses
			if p.LongPauses != nil {
				got = *p.LongPauses
			}
			if got != step.want {
				t.Errorf("step %d: got %+v, want %+v", i, got, step.want)
			}
		}
	})
}
