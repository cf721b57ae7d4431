package operation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/manager/controller/oneoff"
	"shoal/manager/plan/query"
	"shoal/manager/remote/failurelog"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const (
	// drillPlacementTime is how long the task of a drill may wait for its node.
	drillPlacementTime = time.Minute
	// drillTimeout is how long it may take to pull its image, and then again to become ready.
	drillTimeout = 10 * time.Minute
	// drillCloneTime is how long the services that it depends on may take to be restored and to start.
	drillCloneTime = 6 * time.Hour
	// drillRunTime is how long a task without a check must keep running.
	drillRunTime = 30 * time.Second
	// drillLogBytes of its last output are part of the error.
	drillLogBytes = 600
)

// drillService returns the service that a drill of p starts, or nil.
func drillService(v *state.View, p *state.PersistentVolume) *state.Service {
	for _, s := range slices.AppendSeq(binding.Services(v, p), v.ServicesMounting(p.Name)) {
		if query.IsLongRunning(s) && !query.OnlyReads(s, p) {
			return s
		}
	}
	return nil
}

// hasPassedDrill reports whether a service has ever started on a backup of a volume. Below
// state.LevelBackupHistory, only the backups that retention has kept can show that.
func hasPassedDrill(v *state.View, volumeID string) bool {
	p := v.PersistentVolume(volumeID)
	if p == nil {
		return false
	}
	for known := range v.KnownBackups() {
		if known.Backup.Check == volumespec.CheckStarted && isBackupOf(v, known.Backup, p) {
			return true
		}
	}
	return p.Backups.DrillPassed
}

func drillJobID(op *state.VolumeOperation) string { return binding.DeriveID("drill", op.ID) }

// planDrill turns the restored locations into volumes, and creates the temporary service that mounts them.
func planDrill(v *state.View, op *state.VolumeOperation, now time.Time) ([]state.Change, error) {
	parent := v.Service(op.DrillServiceID)
	if parent == nil {
		return nil, apierr.Precondition("the service to start was removed")
	}
	d := oneoff.Drill{ID: op.ID, ServiceID: drillJobID(op), NodeID: op.Parts[0].To.NodeID, Scratch: map[string]string{}}
	if c := v.CloneOwnedBy(op.ID); c != nil && c.Phase == stackspec.CloneReady {
		d.Dependencies = c
	}
	var changes []state.Change
	for _, part := range op.Parts {
		p := v.PersistentVolume(part.VolumeID)
		if p == nil {
			return nil, fmt.Errorf("volume %s was removed", part.Ref)
		}
		slot, _ := binding.SlotNumber(p)
		d.Slot = cmp.Or(d.Slot, int(slot)) //nolint:gosec // the API bounds it
		d.Scratch[p.Name] = cmp.Or(d.Scratch[p.Name], query.ScratchName(part.To.ID))
		changes = append(changes, state.Put(&state.PersistentVolume{
			ID: part.To.ID, Name: query.ScratchName(part.To.ID), Phase: volumespec.Ready, Location: part.To, Inactive: true,
			Hostname: v.Hostname(part.To.NodeID), Class: p.Class, Operation: op.ID,
		}))
	}
	created, err := oneoff.PlanDrill(v, parent, d, now)
	return append(changes, created...), err
}

// planDrillRemoval removes what planDrill has created. The lifecycle controller deletes the data once the task has stopped.
func planDrillRemoval(v *state.View, op *state.VolumeOperation) (changes []state.Change) {
	if v.Service(drillJobID(op)) != nil {
		changes = append(changes, state.Delete(state.KindService, drillJobID(op)))
	}
	for _, part := range op.Parts {
		if p := v.PersistentVolume(part.To.ID); p != nil {
			discarded := binding.Discard(p.ID, p.Name, p.Location)
			discarded.Inactive = false // an activation may be in flight
			changes = append(changes, state.Put(discarded))
		}
	}
	return changes
}

// drill starts the service on the restored data. It is ErrDataLoss if the task has run, but has not become ready.
func (c *Controller) drill(ctx context.Context, op *state.VolumeOperation) (r volumerpc.Result, _ error) {
	if !slices.ContainsFunc(op.Parts, func(part state.VolumePart) bool { return part.Bytes > 0 }) {
		return r, apierr.Precondition("it is empty, so its service would only start with new data")
	}
	lack, err := c.startDependencies(ctx, op)
	if err != nil {
		return r, err
	}
	err = c.commit(ctx, op, func(v *state.View) ([]state.Change, error) {
		if v.PersistentVolume(op.Parts[0].To.ID) != nil { // by an earlier leader
			return nil, nil
		}
		return planDrill(v, op, time.Now().UTC())
	})
	if err != nil {
		return r, err
	}
	hasEnded := func(v *state.View) bool { return drillHasEnded(v, op) }
	reaches := func(limit time.Duration, condition func(*taskstate.Status) bool) bool {
		return c.await(ctx, time.Now().Add(limit), func(v *state.View) bool { return hasEnded(v) || condition(&drillTask(v, op).Status) })
	}
	isPlaced := reaches(drillPlacementTime, func(s *taskstate.Status) bool { return s.State >= taskstate.Assigned })
	hasStarted := isPlaced && reaches(drillTimeout, func(s *taskstate.Status) bool { return s.State >= taskstate.Starting })
	startedAt := time.Now()
	if hasStarted {
		reaches(drillTimeout, (*taskstate.Status).Available)
	}
	v := c.config.Store.View()
	name := query.Deref(v.Service(op.DrillServiceID)).Spec.Name
	r.Check = volumespec.CheckStarted
	r.Note = fmt.Sprintf("service %s became ready on it after %s", name, roundTime(time.Since(startedAt)))
	job := v.Service(drillJobID(op))
	isChecked := hasCheck(v, job)
	if !isChecked {
		r.Note = fmt.Sprintf("service %s, which has no check, kept running on it for %s", name, drillRunTime)
	}
	hasSidecars := job != nil && len(query.Deref(v.RunOf(job)).Sidecars) > 0 // which may fail after the main container is ready
	if drillTask(v, op).Status.Available() && (!isChecked || hasSidecars) {
		c.await(ctx, time.Now().Add(drillRunTime), hasEnded)
	}
	err = cmp.Or(ctx.Err(), c.drillFailure(ctx, op, name))
	if lack != "" && errdefs.IsDataLoss(err) { // the backup may be sound
		return r, apierr.Precondition("service %s did not start, but neither did those that it depends on: %s", name, lack)
	}
	return r, err
}

// startDependencies waits for the clone of what the service depends on. If that fails, it says why, and the service may still start alone.
func (c *Controller) startDependencies(ctx context.Context, op *state.VolumeOperation) (lack string, _ error) {
	err := c.commit(ctx, op, func(v *state.View) ([]state.Change, error) {
		parent := v.Service(op.DrillServiceID)
		if c.config.CloneDependencies == nil || parent == nil || v.CloneOwnedBy(op.ID) != nil {
			return nil, nil
		}
		changes, refusal := c.config.CloneDependencies(v, op, parent)
		if refusal != nil {
			lack = refusal.Error()
			return nil, nil
		}
		return changes, nil
	})
	if err != nil {
		return "", err
	}
	hasEnded := c.await(ctx, time.Now().Add(drillCloneTime), func(v *state.View) bool {
		clone := v.CloneOwnedBy(op.ID)
		return clone == nil || clone.Phase.IsFinal()
	})
	if !hasEnded {
		lack = "they were not ready after " + drillCloneTime.String()
	}
	return cmp.Or(query.Deref(c.config.Store.View().CloneOwnedBy(op.ID)).Message, lack), ctx.Err()
}

// drillTask returns an empty task if there is none yet.
func drillTask(v *state.View, op *state.VolumeOperation) *state.Task {
	for t := range v.TasksOfService(drillJobID(op)) {
		return t
	}
	return &state.Task{}
}

func drillHasEnded(v *state.View, op *state.VolumeOperation) bool {
	t := drillTask(v, op)
	return v.Service(drillJobID(op)) == nil || t.Status.State.Terminal()
}

func (c *Controller) drillFailure(ctx context.Context, op *state.VolumeOperation, name string) error {
	v := c.config.Store.View()
	t := drillTask(v, op)
	status := t.Status
	cause := cmp.Or(status.Err, status.NotReady, status.Message)
	reason := status.Reason
	// A lack of memory, a drain or a container that cannot be created says nothing about the data.
	hasRunAndFailed := status.State == taskstate.Failed && (reason == taskstate.ReasonExited || reason == taskstate.ReasonUnhealthy || reason.Probe())
	switch {
	case v.Service(drillJobID(op)) == nil:
		return apierr.Precondition("the temporary service of the drill was removed")
	case status.Available():
		return nil
	case status.State == taskstate.Complete:
		cause = "it exited with code 0"
	case status.State == taskstate.Starting, status.State == taskstate.Running:
		cause = fmt.Sprintf("it was not ready after %s: %s", drillTimeout, cause)
	case status.State == taskstate.Shutdown:
		return apierr.Precondition("the task of service %s was stopped, for example by a drain; verify it again", name)
	case !hasRunAndFailed:
		return apierr.Precondition("service %s could not be tried on node %s: %s", name, v.Hostname(op.Parts[0].To.NodeID), cause)
	}
	if op.Background { // its error is sent in notifications, which have no logs
		cause += fmt.Sprintf(`; "shoal volume verify --start %s" shows its output`, op.Parts[0].Ref)
	} else if output := failurelog.Trim(failurelog.Read(ctx, c.config.Tail, v, t), drillLogBytes); output != "" {
		cause += "; its last output: " + strings.ReplaceAll(strings.TrimSpace(output), "\n", " | ")
	}
	if targets := writableBinds(v.Service(op.DrillServiceID)); len(targets) > 0 {
		cause = fmt.Sprintf("a drill cannot write to %s, so if the service must, mount a volume there or use verify_command; %s", strings.Join(targets, ", "), cause)
	}
	return errdefs.ErrDataLoss.WithMessage(fmt.Sprintf("service %s did not start from it without the outside network: %s", name, cause))
}

// writableBinds returns the targets of the bind mounts that a drill has made read-only. s may be nil.
func writableBinds(s *state.Service) (targets []string) {
	for _, m := range query.Deref(query.Deref(s).Spec.TaskTemplate.ContainerSpec).Mounts {
		if m.Type == mount.TypeBind && !m.ReadOnly && m.Source != stackspec.ShippedSource {
			targets = append(targets, m.Target)
		}
	}
	return targets
}

// hasCheck reports whether a task of s becomes ready only after a check of its spec. s may be nil.
func hasCheck(v *state.View, s *state.Service) bool {
	if s == nil {
		return false
	}
	test := query.Deref(query.Deref(s.Spec.TaskTemplate.ContainerSpec).Healthcheck).Test
	hasHealthCheck := len(test) > 0 && test[0] != "NONE"
	probes := query.Deref(query.Deref(v.RunOf(s)).Probes)
	return hasHealthCheck || probes.Readiness != nil || probes.Startup != nil
}

// roundTime keeps a fraction only for short times.
func roundTime(d time.Duration) time.Duration {
	if d < 10*time.Second {
		return d.Round(100 * time.Millisecond)
	}
	return d.Round(time.Second)
}
