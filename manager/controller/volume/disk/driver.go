package disk

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"golang.org/x/sync/semaphore"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	pingTimeout = 5 * time.Second
	// maxControllers limits the tasks that one call tries to reach.
	maxControllers = 3
	// maxCallsWithoutNode limits the creations, expansions and deletions of a driver, to spare its provider's API.
	maxCallsWithoutNode = 16
)

// errPostponed means that a call was not sent, because the fence of its disk comes first.
var errPostponed = errors.New("the disk is being fenced")

// errNoResponse means that a call has reached its deadline.
var errNoResponse = errdefs.ErrUnavailable.WithMessage("the driver has not responded within " + volumerpc.DriverTimeout.String())

// lane limits the concurrent calls to a controller role: those about one node, or those about none.
type lane struct {
	turn *semaphore.Weighted
	// queue precedes turn, except for the detach from a lost node, which so waits for one other call at most.
	queue *semaphore.Weighted
}

type laneKey struct{ plugin, nodeHandle string }

// lane admits one call at a time for a node, because concurrent attachments race for device names.
func (r *Reconciler) lane(key laneKey) *lane {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lanes[key] == nil {
		width := int64(1)
		if key.nodeHandle == "" {
			width = maxCallsWithoutNode
		}
		r.lanes[key] = &lane{turn: semaphore.NewWeighted(width), queue: semaphore.NewWeighted(width)}
	}
	return r.lanes[key]
}

// preferredNode returns the node of the controller to call next.
func (r *Reconciler) preferredNode(plugin string, nodeIDs []string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.IndexFunc(nodeIDs, func(id string) bool { return id > r.avoided[plugin] }); i >= 0 {
		return nodeIDs[i]
	}
	return nodeIDs[0]
}

// avoid makes the controller after that of a node the preferred one.
func (r *Reconciler) avoid(plugin, nodeID string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.avoided[plugin] = nodeID
}

// controllerNodes returns the reachable nodes on which the controller role is running, sorted.
func controllerNodes(v *state.View, plugin string) (nodeIDs []string, _ error) {
	service := v.CSIService(plugin, runspec.CSIController)
	if service == nil {
		return nil, apierr.Unavailable("no service has its controller role; deploy one with x-csi")
	}
	for t := range v.TasksOfService(service.ID) {
		if t.Status.State == taskstate.Running && binding.Reachable(v.Node(t.NodeID)) {
			nodeIDs = append(nodeIDs, t.NodeID)
		}
	}
	if len(nodeIDs) == 0 {
		return nil, apierr.Unavailable(`its controller is not running; see "shoal why %s"`, service.Spec.Name)
	}
	slices.Sort(nodeIDs)
	return nodeIDs, nil
}

func (r *Reconciler) callController(ctx context.Context, request volumerpc.DiskRequest) (result volumerpc.DiskResult, err error) {
	plugin := request.Parameters.Plugin
	l := r.lane(laneKey{plugin, request.NodeHandle})
	if isUrgent := request.Verb == volumerpc.DetachDisk && !request.Unmounted; !isUrgent {
		if err := r.enqueue(ctx, l, request.Location.ID); err != nil {
			return result, err
		}
		defer l.queue.Release(1)
	}
	if err := l.turn.Acquire(ctx, 1); err != nil {
		return result, err
	}
	defer l.turn.Release(1)
	nodeIDs, err := controllerNodes(r.cfg.Store.View(), plugin)
	for range min(len(nodeIDs), maxControllers) {
		nodeID := r.preferredNode(plugin, nodeIDs)
		if request.Uptime, err = r.ping(ctx, nodeID, plugin); err != nil {
			r.avoid(plugin, nodeID)
			continue
		}
		result, err = r.callNode(ctx, nodeID, request)
		if err != nil && !errdefs.IsAborted(err) { // this task may be the only one that cannot reach the storage
			r.avoid(plugin, nodeID)
		}
		break
	}
	return result, err
}

// enqueue gives up when a fence of the disk begins. A disk has one call at a time, so the fence would wait in the queue too.
func (r *Reconciler) enqueue(ctx context.Context, l *lane, locationID string) error {
	isFenced := func(v *state.View) bool { return v.FenceOf(v.VolumeOfDisk(locationID)) != nil }
	if isFenced(r.cfg.Store.View()) {
		return l.queue.Acquire(ctx, 1)
	}
	waiting, stop := r.cancelWhen(ctx, isFenced)
	defer stop()
	err := l.queue.Acquire(waiting, 1)
	if err != nil && ctx.Err() == nil {
		return errPostponed
	}
	return err
}

// cancelWhen returns a context that also ends once a view meets a condition.
func (r *Reconciler) cancelWhen(ctx context.Context, isMet func(*state.View) bool) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer cancel()
		for {
			changed := r.cfg.Store.Changed()
			if isMet(r.cfg.Store.View()) || backoff.Until(ctx, changed, time.Time{}) != nil {
				return
			}
		}
	})
	return ctx, func() {
		cancel()
		watcher.Wait()
	}
}

func (r *Reconciler) ping(ctx context.Context, nodeID, plugin string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	request := volumerpc.DiskRequest{Verb: volumerpc.PingController}
	request.Parameters.Plugin = plugin
	result, err := r.callNode(ctx, nodeID, request)
	if err != nil { // its kind must not pass for that of the call
		return 0, apierr.Unavailable("node %s: %v", r.cfg.Store.View().Hostname(nodeID), err)
	}
	return result.Uptime, nil
}

// callNode ends the call when the node goes down, because one that has lost power would not respond.
func (r *Reconciler) callNode(ctx context.Context, nodeID string, request volumerpc.DiskRequest) (result volumerpc.DiskResult, err error) {
	agent, hasDisks := r.cfg.Agent(nodeID).(volumerpc.DiskAgent)
	if !hasDisks {
		return result, apierr.Unavailable("the node does not support CSI")
	}
	if request.Verb != volumerpc.UnmountDisk {
		request.Secrets, err = control.DiskSecrets(r.cfg.Store.View(), request.Parameters.Secret)
	}
	if err == nil && request.Verb != volumerpc.PingController {
		err = r.confirmLeadership(ctx)
	}
	if err != nil {
		return result, apierr.Unavailable("%v", err)
	}
	ctx, cancel := context.WithTimeout(ctx, volumerpc.DriverTimeout+pingTimeout)
	defer cancel()
	ctx, stop := r.cancelWhen(ctx, func(v *state.View) bool { return binding.Down(v.Node(nodeID)) })
	defer stop()
	sentAt := time.Now()
	result, err = agent.CallDriver(ctx, request)
	if errdefs.IsUnavailable(err) && time.Since(sentAt) >= volumerpc.DriverTimeout {
		return result, errNoResponse
	}
	return result, err
}

// confirmLeadership keeps a manager that was frozen from acting on its old view.
func (r *Reconciler) confirmLeadership(ctx context.Context) error {
	store, isReplicated := r.cfg.Store.(operation.LeaderStore)
	if !isReplicated {
		return nil
	}
	return store.LinearizableUpdate(ctx, func(*state.View) ([]state.Change, error) { return nil, nil })
}

func classRequest(verb volumerpc.DiskVerb, class volumespec.Class) volumerpc.DiskRequest {
	request := volumerpc.DiskRequest{
		Verb:       verb,
		Parameters: binding.DiskParameters(class, volumespec.DiskExclusive, 0),
	}
	return request
}

// Find checks that a disk exists, unless its driver has no controller role.
func (r *Reconciler) Find(ctx context.Context, class volumespec.Class, disk volumespec.Disk) error {
	if r.cfg.Store.View().CSIService(class.Plugin, runspec.CSIController) == nil {
		return nil
	}
	request := classRequest(volumerpc.FindDisk, class)
	request.Disk = disk
	if _, err := r.callController(ctx, request); err != nil {
		return apierr.Invalid("CSI driver %s cannot find disk %s: %v; use the ID that the storage provider shows", class.Plugin, disk.Handle, err)
	}
	return nil
}

// List returns the recorded disks of a class's driver and, with all, the others that the driver lists.
// Kubernetes does not need that call, and it crashes some drivers.
func (r *Reconciler) List(ctx context.Context, class volumespec.Class, all bool) ([]volumespec.DiskStatus, error) {
	var listed volumerpc.DiskResult
	if all {
		var err error
		if listed, err = r.callController(ctx, classRequest(volumerpc.ListDisks, class)); err != nil {
			return nil, apierr.Conflict("CSI driver %s cannot list its disks: %v", class.Plugin, err)
		}
	}
	v := r.cfg.Store.View()
	list := []volumespec.DiskStatus{}
	isRecorded := map[string]bool{}
	for d := range v.Disks() {
		if d.Parameters.Plugin == class.Plugin && d.Handle != "" {
			list = append(list, *query.PresentDisk(v, d))
			isRecorded[d.Handle] = true
		}
	}
	for _, disk := range listed.Disks {
		if !isRecorded[disk.Handle] {
			list = append(list, volumespec.DiskStatus{Disk: disk})
		}
	}
	return list, nil
}
