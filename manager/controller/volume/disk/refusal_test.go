package disk

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// prepare adds a task that waits for its disk.
func (w *world) prepare(nodeID string) {
	service, revision := statetest.Service("db", 1)
	w.start(nodeID)
	w.Put(service, revision)
	w.observe("task-"+nodeID, taskstate.Preparing)
}

func (w *world) observe(taskID string, observed taskstate.State) {
	t := *w.View().Task(taskID)
	t.Status.State = observed
	w.Put(&t)
}

// reconcileAfter uses a new leader each time.
func (w *world) reconcileAfter(pause time.Duration) {
	<-time.After(pause) // virtual
	w.reconciler = New(w.reconciler.cfg)
	w.reconciler.Reconcile(w.t.Context(), "location")
}

func (w *world) isEvicted(nodeID string) bool {
	return binding.Evicted(w.View(), w.View().Task("task-"+nodeID))
}

func TestWhenATaskLeavesItsNode(t *testing.T) {
	block := func(r volumerpc.DiskRequest) error {
		if r.Verb == volumerpc.AttachDisk {
			<-time.After(volumerpc.DriverTimeout)
		}
		return nil
	}
	for name, c := range map[string]struct {
		err    error
		edit   func(*world)
		leaves bool
	}{
		"the limit of disks":             {errdefs.ErrResourceExhausted, nil, true},
		"an unknown error":               {errdefs.ErrUnknown, nil, true},
		"no response":                    {errdefs.ErrUnavailable, func(w *world) { w.refuse = block }, true},
		"the controller is not running":  {errdefs.ErrUnavailable, nil, false},
		"an earlier call is running":     {errdefs.ErrAborted, nil, false},
		"the node may be unknown":        {errdefs.ErrNotFound, nil, true},
		"the disk is attached elsewhere": {errdefs.ErrFailedPrecondition, nil, false},
		"the detach fails":               {errdefs.ErrUnknown, func(w *world) { w.failures[volumerpc.DetachDisk] = errdefs.ErrUnknown }, false},
		"the unmount fails":              {errdefs.ErrUnknown, func(w *world) { w.failures[volumerpc.UnmountDisk] = errdefs.ErrUnknown }, false},
		"the task is running":            {errdefs.ErrUnknown, func(w *world) { w.observe("task-a", taskstate.Running) }, false},
		"no other node is in its zone":   {errdefs.ErrUnknown, func(w *world) { w.Put(statetest.Node("b", statetest.Down)) }, false},
		"the service is global": {errdefs.ErrUnknown, func(w *world) {
			service, revision := statetest.Service("db", 1, statetest.Global)
			w.Put(service, revision)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newCloud(t)
				w.failures[volumerpc.AttachDisk] = c.err
				w.prepare("a")
				if c.edit != nil {
					c.edit(w)
				}
				w.reconcileAfter(0)
				if w.isEvicted("a") {
					t.Fatal("the first failure has evicted the task")
				}
				w.reconcileAfter(attachPatience)
				_, isAttached := w.View().Disk("location").AttachmentTo("a")
				if w.isEvicted("a") != c.leaves || isAttached == c.leaves || w.volume().Location.NodeID != "a" {
					t.Errorf("evicted: %t; disk: %+v", w.isEvicted("a"), w.View().Disk("location"))
				}
			})
		})
	}
}

func TestTaskStaysOnTheLastNodeUntilRefusalsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, volumespec.SingleWriter, volumespec.ControllerPlugin{CanCreate: true, CanAttach: true})
		w.failures[volumerpc.AttachDisk] = errdefs.ErrResourceExhausted
		w.prepare("a")
		w.expect("create", "attach a")
		<-time.After(attachPatience - time.Second)
		w.expect("attach a")
		<-time.After(time.Second)
		w.expect("attach a", "unmount a", "detach a")
		w.stop("a")
		if again, _ := w.reconciler.Reconcile(t.Context(), "location"); again == 0 {
			t.Error("nothing would end the refusal")
		}
		if binding.CanReach(w.View(), w.volume(), w.View().Node("a")) == nil {
			t.Error("the node can get the task again")
		}
		w.prepare("b")
		for range refusalTime / time.Minute {
			w.expect("attach b")
			w.expectProblem("cannot attach its disk on node b")
			<-time.After(time.Minute)
		}
		w.expect("attach b", "unmount b", "detach b")
		if err := binding.CanReach(w.View(), w.volume(), w.View().Node("a")); err != nil || !w.isEvicted("b") {
			t.Errorf("the first node is not tried again: %v", err)
		}
	})
}

func TestADiskIsMissingOnlyOnceNoOtherNodeIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCloud(t)
		w.failures[volumerpc.AttachDisk] = errdefs.ErrNotFound
		for _, nodeID := range []string{"a", "b"} {
			isLast := nodeID == "b"
			w.prepare(nodeID)
			w.reconcileAfter(0)
			w.reconcileAfter(attachPatience)
			if d := w.View().Disk("location"); d.Missing != isLast || w.isEvicted(nodeID) == isLast {
				t.Errorf("on node %s, the disk is %+v", nodeID, d)
			}
			w.stop(nodeID)
			w.reconcileAfter(0)
		}
	})
}

func TestAFileRestoreGivesUpANodeThatRefusesItsDisk(t *testing.T) {
	for _, hasOtherNode := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			w := newCloud(t)
			w.failures[volumerpc.AttachDisk] = errdefs.ErrResourceExhausted
			if !hasOtherNode {
				w.Put(statetest.Node("b", statetest.Down))
			}
			p := *w.volume()
			p.Operation = "op"
			part := state.VolumePart{VolumeID: p.ID, From: p.Location}
			part.From.NodeID = "a"
			w.Put(&p, &state.VolumeOperation{ID: "op", Type: "file-restore", Step: "files", Parts: []state.VolumePart{part}})
			w.reconcileAfter(0)
			w.reconcileAfter(attachPatience)
			d := w.View().Disk("location")
			if _, isAttached := d.AttachmentTo("a"); (d.RefusalOf("a") != "") != hasOtherNode || isAttached == hasOtherNode {
				t.Errorf("with another node: %t; the disk is %+v", hasOtherNode, d)
			}
		})
	}
}
