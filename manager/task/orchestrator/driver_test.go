package orchestrator_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func driver(name string, roles ...runspec.CSIRole) edit {
	return func(s *api.ServiceSpec) { s.Run = &runspec.Spec{CSI: &runspec.CSI{Name: name, Roles: roles}} }
}

// attach records the disk of the driver cloud as attached to exactly these nodes.
func (f *fleet) attach(nodeIDs ...string) {
	d := &state.Disk{LocationID: "disk", Parameters: volumespec.DiskParameters{Plugin: "cloud"}}
	for _, id := range nodeIDs {
		d = d.WithAttachment(state.DiskAttachment{NodeID: id, State: volumespec.Mounted})
	}
	f.Put(d)
	f.settle()
}

func inMaintenance(n *state.Node) {
	statetest.Drained(n)
	n.Maintenance = swarm.NodeAvailabilityActive
}

func TestDriverStopsAfterItsDisksAreDetached(t *testing.T) {
	for name, evict := range map[string]func(*fleet){
		"drain":        func(f *fleet) { f.node("n1", statetest.Drained) },
		"drain --wait": func(f *fleet) { f.node("n1", drainedGently) },
		"maintenance":  func(f *fleet) { f.node("n1", inMaintenance) },
		"taint":        func(f *fleet) { f.taint("n1", "broken:no-execute") },
		"constraint": func(f *fleet) {
			f.change("cloud", placed("node.id!=n1"))
			f.change("other", placed("node.id!=n1"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				f.Put(&state.Cluster{FeatureLevel: state.Level})
				f.create("cloud", everywhere, driver("cloud", runspec.CSIController, runspec.CSINode))
				f.create("other", everywhere, driver("other", runspec.CSINode))
				f.attach("n1")
				before := f.tasks("cloud")
				evict(f)
				f.settle()
				f.equal(f.nodes("other"), "n2 n3")
				for _, task := range before {
					f.equal(f.View().Task(task.ID).Desired, task.Desired)
				}
				f.equal(f.converged("cloud"), true)

				f.crash(before...)
				f.settle()
				f.equal(f.nodes("cloud"), "n1 n2 n3")
				f.attach()
				f.equal(f.nodes("cloud"), "n2 n3")
				f.attach("n1") // as when a drained node returns with a disk
				f.equal(f.nodes("cloud"), "n1 n2 n3")
			})
		})
	}
}

func TestLastControllerStopsAfterDetaching(t *testing.T) {
	for _, mode := range []edit{scaled(1), everywhere} {
		inFleet(t, func(f *fleet) {
			f.Put(&state.Cluster{FeatureLevel: state.Level})
			f.create("cloud", mode, placed("node.id==n1"), driver("cloud", runspec.CSIController))
			f.attach("n2")
			f.node("n1", statetest.Drained)
			f.settle()
			f.equal(f.nodes("cloud"), "n1")
			f.attach()
			f.equal(f.nodes("cloud"), "")
		})
	}
}

func TestDiskThatStaysInUseBlocksNeitherDrainNorMaintenance(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.Put(&state.Cluster{FeatureLevel: state.Level})
		f.create("controller", scaled(1), placed("node.id==n1"), driver("cloud", runspec.CSIController))
		f.create("node", everywhere, driver("cloud", runspec.CSINode))
		f.create("db", scaled(1), placed("node.id==n2"))
		location := volumespec.Location{ID: "disk", NodeID: "n2", Driver: volumespec.CSI}
		user := *f.tasks("db")[0]
		user.Volumes = []state.TaskVolume{{VolumeID: "data", LocationID: "disk"}}
		f.Put(&user, &state.PersistentVolume{ID: "data", Name: "data", Phase: volumespec.Ready, Location: location})
		f.attach("n2")
		f.node("n1", statetest.Drained)
		f.node("n2", inMaintenance)
		f.settle()
		f.equal(f.nodes("controller"), "")
		f.equal(f.nodes("node"), "n2 n3")
		f.equal(query.Maintenance(f.View(), f.View().Node("n2"), nil).Leaving, 0)
	})
}

// mount gives the only task of service db a disk, and returns the node and the record.
func (f *fleet) mount() (nodeID string, _ *state.Disk) {
	user := *f.tasks("db")[0]
	user.Volumes = []state.TaskVolume{{VolumeID: "data", LocationID: "disk"}}
	location := volumespec.Location{ID: "disk", NodeID: user.NodeID, Driver: volumespec.CSI}
	f.Put(&user, &state.PersistentVolume{ID: "data", Name: "data", Phase: volumespec.Ready, Location: location})
	f.attach(user.NodeID)
	return user.NodeID, f.View().Disk("disk")
}

func (f *fleet) driverOn(nodeID string) *state.Task {
	tasks := f.tasks("cloud")
	return tasks[slices.IndexFunc(tasks, func(t *state.Task) bool { return t.NodeID == nodeID })]
}

func (f *fleet) updatedDrivers(image string) int { return strings.Count(f.images("cloud"), image) }

func TestUpdateOfADriverWaitsForMounts(t *testing.T) {
	for name, c := range map[string]struct {
		attachment  state.DiskAttachment
		isChecked   bool
		hasFailed   bool
		isUserReady bool
		waitsFor    string
	}{
		"the mount is not checked yet": {attachment: state.DiskAttachment{State: volumespec.Mounted}, waitsFor: "a check of the mount of volume data"},
		"it cannot be mounted again": {
			attachment: state.DiskAttachment{State: volumespec.Attached, CheckedWith: "old", Error: "no bucket"}, waitsFor: "volume data: no bucket",
		},
		"its new task is not ready": {isChecked: true, hasFailed: true, waitsFor: "service db to be ready"},
		"its new task is ready":     {isChecked: true, hasFailed: true, isUserReady: true},
		"a task has another fault":  {isChecked: true},
		"the disk has never worked": {attachment: state.DiskAttachment{State: volumespec.Attached, Error: "wrong option"}},
	} {
		t.Run(name, func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				f.Put(&state.Cluster{FeatureLevel: state.Level})
				f.create("cloud", everywhere, driver("cloud", runspec.CSINode))
				f.create("db", scaled(1), placed("node.id==n3")) // the last in the usual order
				nodeID, d := f.mount()
				f.update("cloud", runs("cloud:2"))
				f.equal(f.updatedDrivers("cloud:2"), 1)

				a := c.attachment
				if c.isChecked {
					a = state.DiskAttachment{State: volumespec.Mounted, CheckedWith: f.driverOn(nodeID).ID}
				}
				a.NodeID = nodeID
				d = d.WithAttachment(a)
				if c.hasFailed {
					d.LastFault = &state.DiskFault{At: time.Now(), Hostname: f.View().Hostname(nodeID)}
				}
				replacement := *f.tasks("db")[0]
				replacement.ID = "replacement"
				if !c.isUserReady {
					replacement.Status.NotReady = "probe failed"
					f.unready[replacement.ID] = true
				}
				f.Apply(state.Delete(state.KindTask, f.tasks("db")[0].ID), state.Put(&replacement), state.Put(d))
				f.settle()

				f.equal(f.converged("cloud"), c.waitsFor == "")
				if c.waitsFor != "" {
					f.equal(f.updatedDrivers("cloud:2"), 1)
					f.explains("cloud", c.waitsFor)
					f.update("cloud", runs("cloud:3"))
					f.equal(imageOf(f.View(), f.driverOn(nodeID)), "cloud:3")
				}
			})
		})
	}
}
