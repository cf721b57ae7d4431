package query

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/task/orchestrator/depend"
	"shoal/manager/task/orchestrator/restart"
	"shoal/manager/task/orchestrator/update"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// Judge says how far a service has come, and when time alone may change that;
// zero: never. It is pure, and asks nothing but the view, so that any leader
// judges alike.
func Judge(v *state.View, s *state.Service, now time.Time) (p stackspec.Progress, due time.Time) {
	if safeguard.IsStackRestoring(v, s) {
		return stackspec.Progress{ID: s.ID, Name: s.Spec.Name, Message: "waiting for the restore of the stack's data", WaitsForData: true}, due
	}
	if s.Stopped && !IsJob(s.Spec.Mode) {
		return stackspec.Progress{ID: s.ID, Name: s.Spec.Name, Running: ServiceStatus(v, s).RunningTasks, Message: "its stack is stopped", Stopped: true}, due
	}
	j := judge{view: v, service: s, now: now, same: map[uint64]bool{}}
	r := j.evaluate()
	p = stackspec.Progress{ID: s.ID, Name: s.Spec.Name, Running: r.Running, Desired: r.Desired, Message: cmp.Or(j.updateFailure(), r.Failure)}
	p.Verdict = v.VerdictOf(s)
	p.Sleeping = isSleeping(s)
	if s.Rollout.TwoSets() {
		p.Rollout = s.Rollout
	}
	switch {
	case p.Message != "":
		p.Failed = true
		if s.Spec.Labels[stackspec.Label] == "" { // a stack reports the data of all its services
			p.Message += DataOfService(v, s).Note()
		}
	case s.Rollout.Pending():
		r.Desired = uint64(s.Rollout.NewTasks(s.Replicas())) //nolint:gosec // not negative
		p.Message = rolloutProgress(s, j.progress(r))
	case p.Verdict.InDoubt():
		p.Message = p.Verdict.Message
	case s.ComparesResponses() && p.Verdict.Is(api.VerdictPending):
		p.Message = j.progress(r)
	case r.Converged && (converge.IsJob(&s.Spec) || !j.updating()):
		p.Converged = true
		p.Message = j.brokenPath()
		if r.Recurring && !converge.Periodic(&s.Spec) {
			p.Message = exitsWithZero
		}
	default:
		p.Message = j.progress(r)
	}
	p.WaitsForData = !p.Converged && SnapshotWait(v, s) != ""
	return withJobResult(v, s, p), r.Due
}

// Convergence is the part of Judge that looks only at the tasks.
func Convergence(v *state.View, s *state.Service, now time.Time) converge.Result {
	j := judge{view: v, service: s, now: now, same: map[uint64]bool{}}
	return j.evaluate()
}

func (j *judge) evaluate() converge.Result {
	s := j.service
	return converge.Evaluate(converge.Service{
		Spec: &s.Spec, JobStatus: s.JobStatus, UpdatedAt: j.changedAt(), Baseline: j.baseline(), PeersUpSince: j.peersUpSince,
	}, j.tasks, j.now)
}

const exitsWithZero = `its task exits with 0 and is restarted; set restart: "no" to run it once`

type judge struct {
	view    *state.View
	service *state.Service
	now     time.Time
	same    map[uint64]bool // revisions whose tasks serve for the service's
}

// brokenPath describes the broken network of a node that runs a task. It does not fail an update,
// because the previous version would be no easier to reach.
func (j *judge) brokenPath() string {
	for p := range j.view.Problems() {
		if p.Problem.Kind != notify.PathBroken {
			continue
		}
		for t := range j.view.TasksOfService(j.service.ID) {
			if t.NodeID == p.Problem.Object.ID && t.Status.Available() {
				return p.Problem.Summary + `; see "shoal problems"`
			}
		}
	}
	return ""
}

// changedAt returns when the service was last changed. The write that completes an update does not
// count: it follows the monitor period, which would otherwise be waited for twice.
func (j *judge) changedAt() time.Time {
	const commitTime = time.Second // from the plan to its write
	s := j.service
	u := s.UpdateStatus
	isCompletion := u != nil && u.CompletedAt != nil && s.UpdatedAt.Sub(*u.CompletedAt).Abs() < commitTime
	if !isCompletion || s.Rollout != nil { // a canary or blue-green update stops its old tasks only then
		return s.UpdatedAt
	}
	if r := j.view.Revision(s.ID, s.Revision); r != nil {
		return r.CreatedAt
	}
	return s.UpdatedAt
}

// tasks converts the stored tasks of the service.
func (j *judge) tasks(yield func(*converge.Task) bool) {
	judged := j.service.Rollout.RoleOf(j.service.Revision)
	for t := range j.view.TasksOfService(j.service.ID) {
		if j.service.RoleOf(t) != judged {
			continue
		}
		reason, message := statusReason(j.view, j.service, t)
		task := &converge.Task{
			ID: t.ID, NodeID: t.NodeID, Slot: t.Slot, State: t.Status.State, Desired: t.Desired,
			Err: t.Status.Err, Message: message, JobIteration: t.JobIteration,
			CreatedAt: t.CreatedAt, UpdatedAt: t.ChangedAt(), Restarts: t.Restarts.Count, QuickRestarts: t.Restarts.Quick,
			NotReady: notReady(j.view, j.service, t), Reason: reason, Brief: restart.Brief(t), Node: converge.Node{Down: true, Unavailable: true},
		}
		if n := j.view.Node(t.NodeID); n != nil {
			task.Node = converge.NodeOf(n.Status.State, n.Spec.Availability)
		}
		// Comparing specs is expensive, and makes no difference for other tasks.
		task.Outdated = (task.Wanted() || task.Exited()) && !j.fresh(t)
		if !yield(task) {
			return
		}
	}
}

// fresh reports whether t serves for the service's spec. Where only the
// placement differs, the orchestrator moves what has to move at once.
func (j *judge) fresh(t *state.Task) bool {
	if j.view.Partitioned(j.service, t.Slot) {
		return true
	}
	if t.Outdated || t.Revision == j.service.Revision {
		return !t.Outdated
	}
	same, known := j.same[t.Revision]
	if !known {
		same = j.view.DifferenceOf(j.service, t.Revision) != state.Differs
		j.same[t.Revision] = same
	}
	return same
}

// baseline is the replica count that an autoscaled service was deployed with.
func (j *judge) baseline() *uint64 {
	p := j.service.AutoscalePolicy()
	if !p.Applies() || j.updating() {
		return nil
	}
	deployed := Deref(Deref(Deref(j.view.Revision(j.service.ID, j.service.Revision)).Spec.Mode.Replicated).Replicas)
	return new(max(deployed, uint64(p.Min))) //nolint:gosec // not negative
}

func (j *judge) updating() bool {
	u := j.service.UpdateStatus
	return u != nil && (u.State == swarm.UpdateStateUpdating || u.State == swarm.UpdateStateRollbackStarted)
}

// UpdateFailed says what the service's update has come to nothing for; "": it has
// not.
func UpdateFailed(s *state.Service) string {
	u := s.UpdateStatus
	if u == nil {
		return ""
	}
	switch u.State {
	case swarm.UpdateStatePaused:
		return "its update was paused" + update.PauseCause(u) // a stack keeps this text after its rollback
	case swarm.UpdateStateRollbackPaused:
		return "its rollback is paused: " + u.Message
	case swarm.UpdateStateRollbackStarted, swarm.UpdateStateRollbackCompleted:
		if update.Aborted(s) {
			return s.Rollout.String()
		}
		if s.PreviousSpec == nil { // else somebody asked for it: see the orchestrator
			return "its update failed and was rolled back: " + u.Message
		}
	case swarm.UpdateStateUpdating, swarm.UpdateStateCompleted:
	}
	return ""
}

// progress says what an unfinished service waits for.
func (j *judge) progress(r converge.Result) string {
	text := fmt.Sprintf("%d of %d tasks running", r.Running, r.Desired)
	if j.service.JobStatus != nil {
		text = fmt.Sprintf("%d of %d tasks are complete", r.Complete, r.Desired)
	} else if old := j.oldTasks(); old > 0 {
		text = fmt.Sprintf("%d of %d new tasks running, %d old still running", r.Running, r.Desired, old)
	}
	for _, cause := range []string{j.dependency(), SnapshotWait(j.view, j.service), r.Blocked} {
		if cause != "" {
			text += "; " + cause
		}
	}
	return text
}

// oldTasks counts the running tasks that a rolling update replaces. A rollout describes its own.
func (j *judge) oldTasks() (count int) {
	if j.service.Rollout.Pending() {
		return 0
	}
	for t := range j.view.TasksOfService(j.service.ID) {
		isRunning := t.Status.State == taskstate.Running && !j.view.NodeGone(t.NodeID)
		if isRunning && !j.fresh(t) {
			count++
		}
	}
	return count
}

// dependency names the service that the first prepared task waits for, if any.
func (j *judge) dependency() string {
	if len(j.service.DependsOn) == 0 {
		return ""
	}
	for t := range j.view.TasksOfService(j.service.ID) {
		if t.Desired != taskstate.Ready || t.Status.State != taskstate.Ready {
			continue
		}
		if wait, _ := depend.Of(j.view, t, j.now); wait != nil {
			return wait.String()
		}
		break
	}
	return ""
}

// updateFailure adds the error of the task that has failed the update.
func (j *judge) updateFailure() string {
	text := UpdateFailed(j.service)
	if text == "" {
		return ""
	}
	if verdict := FailedVerdict(j.view, j.service); verdict != nil && verdict.Reason.OfResponses() {
		return verdict.Message
	}
	switch t := j.view.Task(update.FailedTask(j.service)); {
	case t == nil:
	case t.Status.State == taskstate.Complete:
		return text + ": " + exitsWithZero
	case t.Status.Err != "":
		return text + ": " + t.Status.Err
	}
	return text
}

// peersUpSince covers the whole stack, because files written for Swarm rely on restarts
// instead of depends_on.
func (j *judge) peersUpSince(since time.Time) bool {
	var peers []*state.Service
	if stack := j.service.Spec.Labels[stackspec.Label]; stack != "" {
		peers = slices.Collect(j.view.ServicesOfStack(stack))
	}
	for _, d := range j.service.DependsOn {
		peers = append(peers, j.view.ServiceByName(d.Service))
	}
	return !slices.ContainsFunc(peers, func(s *state.Service) bool {
		return s != nil && s.ID != j.service.ID && startsAfter(j.view, s, since)
	})
}

// startsAfter reports whether a service had no running task at a time, and has one now or
// is starting one. A service that keeps failing itself is not waited for.
func startsAfter(v *state.View, s *state.Service, at time.Time) (starts bool) {
	for t := range v.TasksOfService(s.ID) {
		switch {
		case t.Desired != taskstate.Running || t.Status.State < taskstate.Assigned || t.Status.State > taskstate.Running, v.Stranded(t):
		case t.Status.State == taskstate.Running && !t.ChangedAt().After(at):
			return false
		case t.Restarts.Count < converge.MaxQuickRestarts-1:
			starts = true
		}
	}
	return starts
}

// Verdict is how far several services have come together.
type Verdict struct {
	// Pending is the service to report: one that has failed, or else one that has not
	// converged. It is nil if all have converged.
	Pending *state.Service
	Failed  bool
	Message string    // about Pending
	Due     time.Time // when time alone may change the verdict; zero: never
}

// JudgeAll judges services in order. It prefers to report one that has started a task
// since a time, because the others may only be waiting for it.
func JudgeAll(v *state.View, services []*state.Service, since, now time.Time) (out Verdict) {
	worst := 0
	for _, s := range services {
		p, due := Judge(v, s, now)
		out.Due = controller.Earlier(out.Due, due)
		if p.Converged || wasDownBefore(v, s) {
			continue
		}
		blame := 2
		switch j := (judge{view: v, service: s, now: now}); {
		case p.Failed:
			blame = 4
		case j.dependency() != "" || p.Running == p.Desired:
			blame = 1
		case LastTask(v, s.ID, since) != nil:
			blame = 3
		}
		if blame > worst {
			worst, out.Pending, out.Failed = blame, s, p.Failed
			out.Message = "service " + s.Spec.Name + ": " + cmp.Or(p.Message, "not stable yet")
		}
	}
	return out
}

func wasDownBefore(v *state.View, s *state.Service) bool {
	stack := v.Stack(s.Spec.Labels[stackspec.Label])
	return stack != nil && slices.Contains(stack.DownBefore, s.ID)
}

// LastTask returns a service's last failed task, or else the last one that is not ready, or else the
// last one that has started. Tasks that were created before since do not count.
func LastTask(v *state.View, serviceID string, since time.Time) *state.Task {
	return TaskAtFault(v.TasksOfService(serviceID), func(t *state.Task) bool {
		return t.Status.HasContainer() && t.Status.State >= taskstate.Starting && !t.CreatedAt.Before(since)
	})
}

// TaskAtFault returns the matching task that best explains a failure, or nil. The newest wins a tie.
func TaskAtFault(tasks iter.Seq[*state.Task], matches func(*state.Task) bool) (worst *state.Task) {
	for t := range tasks {
		if !matches(t) {
			continue
		}
		if worst == nil || cmp.Or(faultRank(t)-faultRank(worst), t.CreatedAt.Compare(worst.CreatedAt)) > 0 {
			worst = t
		}
	}
	return worst
}

func faultRank(t *state.Task) int {
	s := t.Status
	isUnready := s.State == taskstate.Starting || s.NotReady != "" || s.Reason.Port()
	hasExitedEarly := s.State == taskstate.Complete && t.JobIteration == nil
	switch {
	case s.State == taskstate.Failed, s.State == taskstate.Rejected:
		return 2
	case isUnready, hasExitedEarly:
		return 1
	}
	return 0
}
