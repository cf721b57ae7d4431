package disk

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/manager/plan/validate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// world has the nodes a and b in one zone, c in another, and the volume data. It is also the agent of each node.
type world struct {
	volumerpc.Agent
	volumerpc.DiskAgent
	*statetest.Store
	t          *testing.T
	reconciler *Reconciler
	calls      []string
	requests   map[volumerpc.DiskVerb]volumerpc.DiskRequest // the last ones
	failures   map[volumerpc.DiskVerb]error
	isForeign  bool
	isHung     bool
	fault      string
	maxBytes   int64 // of a disk, if not 0
	// refuse returns the error of a call, if it is set.
	refuse func(volumerpc.DiskRequest) error
}

func newWorld(t *testing.T, mode volumespec.Access, controller volumespec.ControllerPlugin) *world {
	cluster := &state.Cluster{FeatureLevel: state.Level}
	cluster.ID = "cluster"
	driver, revision := statetest.Service("driver", 1, statetest.Global)
	revision.Run = &runspec.Spec{CSI: &runspec.CSI{Name: "cloud", Roles: []runspec.CSIRole{runspec.CSIController, runspec.CSINode}}}
	storage := volumespec.Storage{Driver: volumespec.CSI, Plugin: "cloud"}
	w := &world{t: t, requests: map[volumerpc.DiskVerb]volumerpc.DiskRequest{}, failures: map[volumerpc.DiskVerb]error{}}
	w.Store = statetest.New(cluster, driver, revision,
		&state.VolumeClass{Spec: volumespec.Class{Name: "cloud", Storage: storage}},
		&state.VolumeClaim{Spec: volumespec.Claim{Name: "data", Class: "cloud", Access: mode, Size: 10}},
		&state.PersistentVolume{
			ID: "volume", Name: "data", Class: "cloud", Claimed: true, Phase: volumespec.Ready, IdleSince: time.Now().Add(-time.Hour),
			Location: binding.NewLocation("location", "data", "", storage, 10),
		})
	for id, zone := range map[string]string{"a": "east", "b": "east", "c": "west"} {
		node := &volumespec.NodePlugin{Handle: id, Topology: volumespec.Segments{"zone": zone}, MaxDisks: 1}
		w.Put(statetest.Node(id, func(n *state.Node) { n.Capabilities = []string{assignment.CapabilityVolumes} }),
			statetest.Task("driver-"+id, "driver", 0, id, statetest.Observed(taskstate.Running)),
			&state.NodeStorage{NodeID: id, Plugins: map[string]volumespec.PluginStatus{"cloud": {Node: node, Controller: &controller}}})
	}
	w.reconciler = New(Config{Store: w.Store, Agent: func(string) volumerpc.Agent { return w }})
	return w
}

func newCloud(t *testing.T) *world {
	return newWorld(t, volumespec.SingleNode, volumespec.ControllerPlugin{CanCreate: true, CanAttach: true, CanExpand: true})
}

func (w *world) CallDriver(_ context.Context, r volumerpc.DiskRequest) (volumerpc.DiskResult, error) {
	if r.Verb != volumerpc.PingController {
		w.calls = append(w.calls, strings.TrimSpace(string(r.Verb)+" "+r.NodeHandle))
		w.requests[r.Verb] = r
	}
	if w.refuse != nil && w.refuse(r) != nil {
		return volumerpc.DiskResult{}, w.refuse(r)
	}
	disk := volumespec.Disk{Handle: "disk", Capacity: r.Parameters.Size}
	if w.maxBytes > 0 {
		disk.Capacity = min(disk.Capacity, w.maxBytes)
	}
	result := volumerpc.DiskResult{Disk: disk, NeedsGrowing: true}
	if r.Verb == volumerpc.MountDisk || r.Verb == volumerpc.GrowDisk {
		result.Fault = w.fault
		result.Hung = w.isHung
		result.Foreign = w.isForeign
	}
	return result, w.failures[r.Verb]
}

func (w *world) volume() *state.PersistentVolume { return w.View().PersistentVolume("volume") }

func (w *world) start(nodeID string) {
	w.Put(statetest.Task("task-"+nodeID, "db", 1, nodeID, statetest.Observed(taskstate.Running), func(t *state.Task) {
		t.Volumes = []state.TaskVolume{{VolumeID: "volume", LocationID: "location"}}
	}))
}

func (w *world) stop(nodeID string) { w.Apply(state.Delete(state.KindTask, "task-"+nodeID)) }

func (w *world) commit(changes []state.Change, err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
	w.Apply(changes...)
}

func (w *world) purge() { w.commit(control.PlanVolumeRemoval(w.View(), "data", true, time.Now())) }

// expect reconciles once, and compares the calls.
func (w *world) expect(calls ...string) {
	w.t.Helper()
	w.calls = nil
	_, err := w.reconciler.Reconcile(w.t.Context(), "location")
	if !slices.Equal(w.calls, calls) {
		w.t.Fatalf("calls %q (%v), want %q", w.calls, err, calls)
	}
}

func (w *world) expectProblem(want string) {
	w.t.Helper()
	if got := query.VolumeProblem(w.View(), w.volume()); !strings.Contains(got, want) || want == "" && got != "" {
		w.t.Fatalf("problem %q, want %q", got, want)
	}
}

func TestDiskStaysOnRemovedNodeUntilDeclaredOff(t *testing.T) {
	w := newCloud(t)
	w.start("a")
	w.expect("create", "attach a", "mount a")
	w.stop("a")
	w.Apply(state.Delete(state.KindNode, "a"), state.Delete(state.KindNodeStorage, "a"))
	w.start("b")
	w.expect()
	w.commit(control.PlanVolumeRebind(w.View(), "data", volumespec.Rebind{NodeOff: true}, "", time.Now()))
	w.expect("detach a", "attach b", "mount b")
	if r := w.requests[volumerpc.DetachDisk]; !r.NodeOff || r.Unmounted {
		t.Errorf("the reason of the detach: %+v", r)
	}
}

func TestRestoredAttachmentToARemovedNodeEnds(t *testing.T) {
	w := newCloud(t)
	w.start("b")
	w.expect("create", "attach b", "mount b")
	d := w.View().Disk("location")
	w.Put(d.WithAttachment(newAttachment(w.View(), d, "a", "a")))
	w.Apply(state.Delete(state.KindNode, "a"), state.Delete(state.KindNodeStorage, "a"))
	w.expect("detach a", "mount b")
}

func TestFailedUnmountKeepsDiskAttached(t *testing.T) {
	w := newCloud(t)
	w.start("a")
	w.expect("create", "attach a", "mount a")
	w.stop("a")
	w.start("b")
	w.failures[volumerpc.UnmountDisk] = errdefs.ErrUnavailable
	w.expect("unmount a")
	clear(w.failures)
	w.expect("unmount a", "detach a", "attach b", "mount b")
}

func TestOnlyFailedMountEvictsTasks(t *testing.T) {
	w := newCloud(t)
	w.start("a")
	w.expect("create", "attach a", "mount a")
	w.failures[volumerpc.MountDisk] = errdefs.ErrUnavailable
	w.expect("mount a")
	w.expectProblem("")
	if binding.Evicted(w.View(), w.View().Task("task-a")) {
		t.Fatal("a check without a response has evicted the task")
	}
	clear(w.failures)
	w.fault = "input/output error"
	w.expect("mount a", "attach a", "mount a")
	if fault := query.Deref(w.View().Disk("location").LastFault); !binding.Evicted(w.View(), w.View().Task("task-a")) || fault.Message != w.fault {
		t.Errorf("the task was not evicted for %+v", fault)
	}
	w.observe("task-a", taskstate.Preparing) // as its replacement
	w.expect("attach a", "mount a", "attach a", "mount a")
}

func TestMountIsCheckedAgainUnderANewDriver(t *testing.T) {
	w := newCloud(t)
	w.start("a")
	w.expect("create", "attach a", "mount a")
	for _, step := range []struct {
		name        string
		run         func()
		isRecheck   bool
		checkedWith string
	}{
		{"the same driver", func() {}, false, "driver-a"},
		{"a second has started", func() { w.Put(statetest.Task("next", "driver", 0, "a", statetest.Observed(taskstate.Running))) }, false, "driver-a"},
		{"the mount is busy once the first has ended", func() {
			w.observe("driver-a", taskstate.Shutdown)
			w.failures[volumerpc.MountDisk] = errdefs.ErrUnavailable
		}, true, "driver-a"},
		{"it works", func() { clear(w.failures) }, true, "next"},
		{"the next check", func() {}, false, "next"},
	} {
		step.run()
		w.expect("mount a")
		a, _ := w.View().Disk("location").AttachmentTo("a")
		if isRecheck := w.requests[volumerpc.MountDisk].Recheck; isRecheck != step.isRecheck || a.CheckedWith != step.checkedWith {
			t.Errorf("%s: Recheck is %t, CheckedWith is %q", step.name, isRecheck, a.CheckedWith)
		}
	}
}

func TestHungMountIsAProblemAndEvictsNothing(t *testing.T) {
	w := newCloud(t)
	w.start("a")
	w.expect("create", "attach a", "mount a")
	w.isHung = true
	w.expect("mount a")
	w.expectProblem("does not respond on node")
	if binding.Evicted(w.View(), w.View().Task("task-a")) {
		t.Error("the task was evicted")
	}
	w.isHung = false
	w.expect("mount a")
	w.expectProblem("")
}

func TestFaultWhileGrowingEvictsTasks(t *testing.T) {
	w := newCloud(t)
	w.start("a")
	w.expect("create", "attach a", "mount a")
	w.fault = "input/output error"
	s := newSubject(w.View(), "location", time.Now())
	w.Apply(s.record(w.reconciler.send(t.Context(), s, call{volumerpc.GrowDisk, s.disk.Attachments[0]}))...)
	if !binding.Evicted(w.View(), w.View().Task("task-a")) {
		t.Error("the task was not evicted")
	}
}

func TestTopologyAndLimit(t *testing.T) {
	w := newCloud(t)
	w.start("a")
	w.expect("create", "attach a", "mount a")
	v := w.View()
	for nodeID, want := range map[string]bool{"a": true, "b": true, "c": false} {
		if err := binding.CanReach(v, w.volume(), v.Node(nodeID)); (err == nil) != want {
			t.Errorf("the disk on node %s: %v", nodeID, err)
		}
		second := volumespec.Location{Storage: w.volume().Location.Storage}
		if err := binding.CanAttach(v, second, nil, v.Node(nodeID), 0); (err == nil) != (nodeID != "a") {
			t.Errorf("a second disk on node %s: %v", nodeID, err)
		}
	}
}

func TestAllDisksOfATaskMustFit(t *testing.T) {
	w := newCloud(t)
	w.start("a")
	w.expect("create", "attach a", "mount a")
	second := *w.volume()
	second.ID = "second"
	second.Location.ID = "second"
	w.Put(&second)
	task := *w.View().Task("task-a")
	if !binding.DisksFit(w.View(), &task, w.View().Node("b")) {
		t.Error("one disk does not fit a limit of one")
	}
	task.Volumes = append(task.Volumes, state.TaskVolume{LocationID: "second"})
	if binding.DisksFit(w.View(), &task, w.View().Node("b")) {
		t.Error("two disks fit a limit of one")
	}
}

func TestCreationWithUnknownOutcomeIsRepeatedUnchanged(t *testing.T) {
	w := newCloud(t)
	w.failures[volumerpc.CreateDisk] = errdefs.ErrUnavailable
	w.start("a")
	w.expect("create")
	w.commit(control.PlanVolumeResize(w.View(), "data", 20))
	w.expect("create")
	w.stop("a")
	w.purge()
	clear(w.failures)
	w.expect("create", "delete")
	if size := w.requests[volumerpc.CreateDisk].Parameters.Size; size != 10 || w.volume() != nil {
		t.Errorf("size %d, volume %+v", size, w.volume())
	}
}

func TestFileServerIsOnlyMounted(t *testing.T) {
	w := newWorld(t, volumespec.Many, volumespec.ControllerPlugin{CanCreate: true})
	w.start("a")
	w.start("b")
	w.expect("create", "mount a", "mount b")
	w.stop("a")
	w.expect("unmount a", "mount b")
	if err := control.CheckDetachFence(w.View(), "cloud"); !errdefs.IsInvalidArgument(err) {
		t.Errorf("the fence detach: %v", err)
	}
	if _, err := control.PlanVolumeResize(w.View(), "data", 20); !errdefs.IsConflict(err) {
		t.Errorf("resize: %v", err)
	}
	class, _ := w.View().VolumeClass("cloud")
	class.Options = map[string]string{"share": "/export"}
	w.Put(&state.VolumeClass{Spec: class})
	_, _, err := control.PlanDiskRegister(w.View(), "old", volumespec.Register{Name: "old", Class: "cloud"}, volumespec.Disk{Handle: "old"})
	if !strings.Contains(fmt.Sprint(err), "context is required") {
		t.Errorf("registering the whole share: %v", err)
	}
}

func TestStorageOfAnotherVolumeIsNotDeleted(t *testing.T) {
	w := newCloud(t)
	w.isForeign = true
	w.start("a")
	w.expect("create", "attach a", "mount a")
	w.expectProblem("the data of another volume")
	w.stop("a")
	w.purge()
	w.expect("unmount a", "detach a")
}

func TestStrayAttachmentIsSweptOnce(t *testing.T) {
	w := newCloud(t)
	w.failures[volumerpc.AttachDisk] = errdefs.ErrFailedPrecondition
	w.start("a")
	w.expect("create", "attach a", "unmount b", "detach b")
	w.expect("attach a")
}

func TestRegisteredDiskIsNeitherSweptNorDeleted(t *testing.T) {
	w := newCloud(t)
	p := *w.volume()
	p.Location.External = true
	w.Put(&p, &state.Disk{LocationID: "location", Handle: "disk", Capacity: 10, Parameters: volumespec.DiskParameters{Plugin: "cloud"}})
	w.failures[volumerpc.AttachDisk] = errdefs.ErrFailedPrecondition
	w.start("a")
	w.expect("attach a")
	w.stop("a")
	w.purge()
	w.expect("unmount a", "detach a")
	if w.volume() != nil {
		t.Errorf("the record remains: %+v", w.volume())
	}
}

func TestFailingCreationCanBeReducedAndAbandoned(t *testing.T) {
	w := newCloud(t)
	w.failures[volumerpc.CreateDisk] = errdefs.ErrUnknown
	w.start("a")
	w.expect("create")
	w.commit(control.PlanVolumeResize(w.View(), "data", 5))
	w.expect("create")
	if size := w.requests[volumerpc.CreateDisk].Parameters.Size; size != 5 {
		t.Errorf("the request has the size %d", size)
	}
	w.stop("a")
	w.purge()
	w.expect("create")
	if _, err := control.PlanClassRemoval(w.View(), "cloud"); !errdefs.IsConflict(err) {
		t.Errorf("removing the class of a disk that may exist: %v", err)
	}
	w.commit(control.PlanVolumeRemoval(w.View(), "volume", true, time.Now()))
	w.expect()
}

func TestDiskKeepsItsSecret(t *testing.T) {
	w := newCloud(t)
	for _, name := range []string{"first", "second"} {
		secret := statetest.Secret(name, name, 1)
		secret.Spec.Data = []byte("\ufeffkey=" + name + "\r\n")
		class, _ := w.View().VolumeClass("cloud")
		class.Secret = name
		w.Put(secret, &state.VolumeClass{Spec: class})
		w.start("a")
		w.reconciler.Reconcile(t.Context(), "location")
		w.stop("a")
		w.expect("unmount a", "detach a")
	}
	if key := w.requests[volumerpc.MountDisk].Secrets["key"]; key != "first" {
		t.Errorf("the second mount has the key %q", key)
	}
	if _, user := query.ClusterUser(w.View(), "first"); user != "data" {
		t.Errorf("the first secret is used by %q", user)
	}
}

func TestLimitedCallerSeesNoOptions(t *testing.T) {
	w := newCloud(t)
	class, _ := w.View().VolumeClass("cloud")
	class.MountOptions = []string{"password=horse"}
	d := &state.Disk{LocationID: "location", Context: map[string]string{"password": "horse"}}
	w.Put(d, &state.VolumeClass{Spec: class})
	for _, role := range []access.Role{access.Viewer, access.Deployer} {
		v := rbac.View(w.View(), &access.Rights{Role: role})
		if shown := fmt.Sprint(query.PresentDisk(v, d), v.VolumeClasses()); strings.Contains(shown, "horse") {
			t.Errorf("a %s sees %s", role, shown)
		}
	}
}

func TestRegistrationNeedsTopologyAmongSeveral(t *testing.T) {
	w := newCloud(t)
	r := volumespec.Register{Name: "old", Class: "cloud"}
	if _, _, err := control.PlanDiskRegister(w.View(), "old", r, volumespec.Disk{Handle: "old"}); !errdefs.IsInvalidArgument(err) {
		t.Errorf("with two zones: %v", err)
	}
	w.Apply(state.Delete(state.KindNodeStorage, "c"))
	_, d, err := control.PlanDiskRegister(w.View(), "old", r, volumespec.Disk{Handle: "old"})
	if err != nil || fmt.Sprint(d.Topology) != "[zone=east]" {
		t.Errorf("with one zone: %+v, %v", d, err)
	}
}

func TestBadClasses(t *testing.T) {
	for want, edit := range map[string]func(*volumespec.Class){
		"unknown CSI driver":  func(c *volumespec.Class) { c.Plugin = "other" },
		"does not exist":      func(c *volumespec.Class) { c.Secret = "missing" },
		"snapshot class":      func(c *volumespec.Class) { c.SnapshotClass = "cloud" },
		"invalid fs type":     func(c *volumespec.Class) { c.FSType = "ext4 -F" },
		"use detach, or run:": func(c *volumespec.Class) { c.Fence = "off" },
		"in one directory":    func(c *volumespec.Class) { c.Options = map[string]string{"subdir": "data"} },
		"--fs-type or --secret": func(c *volumespec.Class) {
			c.Options = map[string]string{"csi.storage.k8s.io/node-publish-secret-name": "key"}
		},
	} {
		v := newCloud(t).View()
		class, _ := v.VolumeClass("cloud")
		class.Name = "second"
		edit(&class)
		err := validate.VolumeClass(&class)
		if err == nil {
			_, err = control.PlanClassPut(v, class, false)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
