package volume

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/backoff"
	"shoal/manager/controller/volume/disk"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// maxDiskCalls is high because most calls only wait for their node's turn, and must not delay those of another.
	maxDiskCalls = 4096
	// driverStartTime is how long a node is polled quickly for a driver that does not respond yet.
	driverStartTime = time.Minute
	// driverReportTime is the most that such a driver delays a request to the API.
	driverReportTime = 10 * time.Second
)

// FindDisk checks that the CSI driver of a class has a disk.
func (c *Controller) FindDisk(ctx context.Context, class volumespec.Class, wanted volumespec.Disk) error {
	return c.disks.Find(ctx, class, wanted)
}

// ListDisks returns the disks of the CSI driver of a class: those that are recorded, or all.
func (c *Controller) ListDisks(ctx context.Context, class volumespec.Class, all bool) ([]volumespec.DiskStatus, error) {
	return c.disks.List(ctx, class, all)
}

// AwaitDriver waits briefly until a node has reported the controller role of a driver that has only just started.
func (c *Controller) AwaitDriver(ctx context.Context, plugin string) {
	ctx, cancel := context.WithTimeout(ctx, driverReportTime)
	defer cancel()
	for {
		changed := c.Store.Changed()
		v := c.Store.View()
		isAwaited := v.ControllerOf(plugin) == nil && v.CSIService(plugin, runspec.CSIController) != nil
		if !isAwaited || backoff.Until(ctx, changed, time.Time{}) != nil {
			return
		}
	}
}

func (c *Controller) reconcileDisk(ctx context.Context, locationID string) (time.Duration, error) {
	again, err := c.disks.Reconcile(ctx, locationID)
	if err != nil && !errdefs.IsUnavailable(err) && ctx.Err() == nil {
		c.Log.Warn("call to a CSI driver failed; retrying", "location", locationID, "error", err)
	}
	return again, err
}

// wakeForDisks adds the events that concern all disks, and those after which a node's drivers or records are outdated.
func wakeForDisks(v *state.View, e state.Event, polls, disks *workers) {
	disk.Touched(v, e, disks.wake)
	switch o := e.Object().(type) {
	case *state.VolumeClass:
		disk.All(v, disks.wake)
	case *state.NodeStorage:
		if lastReport(v, e) {
			disk.All(v, disks.wake)
		}
	case *state.Task:
		old, _ := e.Old.(*state.Task)
		hasStartedOrEnded := query.Deref(old).Status.State != o.Status.State && o.Status.State >= taskstate.Running
		if hasStartedOrEnded && v.CSIOf(o.ServiceID, o.Revision) != nil {
			polls.wake(o.NodeID)
		}
	}
}

// awaitsDriver reports whether a driver has just started on a node, and has yet to respond.
func awaitsDriver(v *state.View, nodeID string, now time.Time) bool {
	for t := range v.TasksOfNode(nodeID) {
		driver := v.CSIOf(t.ServiceID, t.Revision)
		if driver == nil || t.Status.State != taskstate.Running || now.Sub(t.UpdatedAt) > driverStartTime {
			continue
		}
		status := v.PluginOn(nodeID, driver.Name)
		lacksNode := driver.Provides(driver.Name, runspec.CSINode) && (status.Node == nil || status.Error != "")
		lacksController := driver.Provides(driver.Name, runspec.CSIController) && status.Controller == nil
		if lacksNode || lacksController {
			return true
		}
	}
	return false
}

// plugins returns the node's drivers. One that has stopped keeps its ID of the node, for detaching.
func (s *survey) plugins(v *state.View) map[string]volumespec.PluginStatus {
	plugins := maps.Collect(maps.All(s.inventory.Plugins))
	for name, old := range query.Deref(v.NodeStorage(s.nodeID)).Plugins {
		status := plugins[name]
		if status.Node == nil && old.Node != nil && v.CSIService(name, runspec.CSINode) != nil {
			status.Node = old.Node
			status.Error = cmp.Or(status.Error, "it is not running")
			plugins[name] = status
		}
	}
	if len(plugins) == 0 {
		return nil
	}
	return plugins
}

// addDisks completes an inventory with the node's records of disks, which take the place of labels.
// A disk that is not mounted there is no problem.
func (s *survey) addDisks(v *state.View) {
	for _, p := range s.volumes {
		if p.Location.Traits().Attachable {
			delete(s.inventory.Problems, p.Location.ID)
		}
	}
	s.inventory.Locations = maps.Collect(maps.All(s.inventory.Locations))
	for _, r := range disk.Missed(v, s.inventory.Disks) {
		s.inventory.Found = append(s.inventory.Found, volumerpc.Found{Location: r.Location, Active: !r.Label.Trashed, Label: &r.Label})
		if wasSetAside := r.Label.Trashed && r.Label.VolumeID != ""; wasSetAside && s.restored {
			s.inventory.Locations[r.Location.ID] = volumerpc.Observation{Exists: true, SetAside: true, Label: &r.Label}
		}
	}
}

func (c *Controller) noteDisks(ctx context.Context, s *survey) {
	notes := disk.Notes(c.Store.View(), s.nodeID, s.inventory.Disks)
	agent, hasDisks := c.Agent(s.nodeID).(volumerpc.DiskAgent)
	if len(notes) == 0 || !hasDisks {
		return
	}
	if err := agent.NoteDisks(ctx, notes); err != nil {
		c.Log.Debug("cannot update a node's records of disks; retrying", "node", s.nodeID, "error", err)
	}
}
