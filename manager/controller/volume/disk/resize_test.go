package disk

import (
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
)

func TestExpansionThatFallsShortIsAProblem(t *testing.T) {
	w := newCloud(t)
	w.maxBytes = 15
	w.start("a")
	w.expect("create", "attach a", "mount a")
	w.commit(control.PlanVolumeResize(w.View(), "data", 20))
	w.expect("mount a", "expand")
	w.expectProblem("15 bytes instead of 20")
}

func TestRefusedSizeCanBeCorrected(t *testing.T) {
	w := newCloud(t)
	w.failures[volumerpc.CreateDisk] = errdefs.ErrInvalidArgument.WithMessage("too large")
	w.start("a")
	w.expect("create", "create") // with and without metadata
	w.expectProblem("cannot create its disk: too large")
	w.commit(control.PlanVolumeResize(w.View(), "data", 5))
	w.expect("create", "create")
	clear(w.failures)
	w.expect("create", "attach a", "mount a")

	w.failures[volumerpc.ExpandDisk] = errdefs.ErrInvalidArgument.WithMessage("too large")
	w.commit(control.PlanVolumeResize(w.View(), "data", 500))
	w.expect("mount a", "expand")
	w.expectProblem("cannot expand its disk: too large")
	w.commit(control.PlanVolumeResize(w.View(), "data", 5))
	w.expect("mount a")
	w.expectProblem("")
	if _, err := control.PlanVolumeResize(w.View(), "data", 4); !errdefs.IsInvalidArgument(err) {
		t.Errorf("shrinking: %v", err)
	}
}

func TestResizeStatusIsAboutTheCurrentSize(t *testing.T) {
	w := newCloud(t)
	w.start("a")
	w.expect("create", "attach a", "mount a")
	resize := func(size int64) func() {
		return func() { w.commit(control.PlanVolumeResize(w.View(), "data", size)) }
	}
	reconcile := func(failing volumerpc.DiskVerb) func() {
		return func() {
			w.failures = map[volumerpc.DiskVerb]error{failing: errdefs.ErrInvalidArgument}
			w.reconciler.Reconcile(t.Context(), "location")
		}
	}
	for _, step := range []struct {
		name                  string
		run                   func()
		isResizing, hasFailed bool
	}{
		{"a new size", resize(500), true, false},
		{"the driver refuses it", reconcile(volumerpc.ExpandDisk), true, true},
		{"it is withdrawn", resize(10), false, false},
		{"another size", resize(50), true, false},
		{"the file system does not grow", reconcile(volumerpc.GrowDisk), true, true},
		{"it grows", reconcile(""), false, false},
	} {
		step.run()
		got := query.PresentDisk(w.View(), w.View().Disk("location"))
		if got.Resizing != step.isResizing || (got.ResizeError != "") != step.hasFailed {
			t.Errorf("%s: %+v", step.name, got)
		}
	}
}

func TestOfflineExpansionWaitsForDetach(t *testing.T) {
	w := newWorld(t, volumespec.SingleNode, volumespec.ControllerPlugin{CanAttach: true, CanExpand: true, ExpandsOffline: true})
	w.start("a")
	w.expect("create", "attach a", "mount a")
	w.commit(control.PlanVolumeResize(w.View(), "data", 20))
	w.expect("mount a")
	w.expectProblem("expands only detached disks")
	w.stop("a")
	w.expect("unmount a", "detach a", "expand")
	w.start("b")
	w.expect("attach b", "mount b", "grow b")
	w.expectProblem("")
}

func TestRepeatedResizeAsksTheDriverAgain(t *testing.T) {
	w := newCloud(t)
	w.start("a")
	w.expect("create", "attach a", "mount a")
	w.failures[volumerpc.ExpandDisk] = errdefs.ErrResourceExhausted.WithMessage("over quota")
	w.commit(control.PlanVolumeResize(w.View(), "data", 20))
	w.expect("mount a", "expand")
	refused := w.View().Disk("location")

	w.commit(control.PlanVolumeResize(w.View(), "data", 20))
	retried := w.View().Disk("location")
	if status := query.PresentDisk(w.View(), retried); !status.Resizing || status.ResizeError != "" || !diskMatters(refused, retried) {
		t.Errorf("after the second request, the disk is %+v", status)
	}
	w.expect("mount a", "expand")
	if diskMatters(retried, w.View().Disk("location")) {
		t.Error("another refusal ends the backoff")
	}
	w.expectProblem("over quota")
}

func TestGrowthSinceTheBackupIsAdopted(t *testing.T) {
	w := newCloud(t)
	w.start("a")
	w.expect("create", "attach a", "mount a")
	d := w.View().Disk("location")
	record := volumerpc.DiskRecord{
		Location: w.volume().Location, Disk: d.Disk, Parameters: d.Parameters,
		Label: volumerpc.Label{ClusterID: w.View().Cluster().ID, Epoch: w.View().Cluster().Era + 1},
	}
	record.Parameters.Size = 70
	record.Disk.Capacity = 70
	w.Apply(PlanAdoption(w.View(), "a", []volumerpc.DiskRecord{record})...)

	w.commit(control.PlanVolumeResize(w.View(), "data", 60))
	w.expect("mount a") // a driver may refuse to expand a disk to less than it has
	if capacity := w.View().Disk("location").Capacity; capacity != 70 {
		t.Errorf("its capacity is %d", capacity)
	}
}
