// Package explain reports why a service, task or node is in its state, and what
// would fix it.
package explain

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/taskstate"
	"shoal/internal/limit"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// Explainer holds what explanations need besides the stored state.
type Explainer struct {
	Peers []query.Peer
	// RoleWaits returns why the role change of a node is pending, or "". Required.
	RoleWaits func(nodeID string) string
	// Failures returns the objects that controllers cannot reconcile. Optional.
	Failures func() []controller.Failure
	// Witness fetches the last output of a task from its node. Optional.
	Witness func(context.Context, *state.Task) api.Testimony
	// SingleFix is for readers who see only Fix. It then refers to the other fixes where those may be the only way.
	SingleFix bool
}

// Why explains the state of the service, task, slot or node that ref names.
func (e Explainer) Why(ctx context.Context, v *state.View, ref string, now time.Time) (api.Why, error) {
	out, err := explain(v, ref, now)
	if errdefs.IsNotFound(err) {
		named, _ := query.FindNode(v, ref)
		if n := cmp.Or(named, readyNode(v, ref)); n != nil {
			out, err = explainNode(v, n, e.Peers, e.roleText(n)), nil
			explainEvictions(v, n, &out)
		}
	}
	if err != nil {
		return api.Why{}, err
	}
	explainSpace(v, &out)
	explainHistory(v, now, &out)
	e.addFailures(v, &out)
	e.hear(ctx, v, &out)
	out.Evidence = query.Bounded(out.Evidence)
	if len(out.Fixes) > 0 {
		out.Fix = out.Fixes[0]
	}
	if e.SingleFix && out.dataHost != "" {
		out.Fix = "bring node " + out.dataHost + " back online, or list the ways to restore its data elsewhere: shoal why " + out.Name
	}
	return out.Why, nil
}

// finding is a Why that comes to be.
type finding struct {
	api.Why
	about *state.Task // whose container can tell more; nil: there is none
	// dataHost is the down node for whose local volume a task waits.
	dataHost string
}

func (w *finding) fix(text string) {
	if text != "" {
		w.Fixes = append(w.Fixes, text)
	}
}

// causedBy makes the finding about a task the cause of w.
func (w *finding) causedBy(task finding) {
	w.Cause = fmt.Sprintf("task %s: %s", task.Name, task.Cause)
	w.Evidence, w.Fixes = append(w.Evidence, task.Evidence...), task.Fixes
	w.RetryAt, w.about = task.RetryAt, task.about
	w.dataHost = task.dataHost
}

// explain takes a service, a task, or the name of a slot, such as web.3.
func explain(v *state.View, ref string, now time.Time) (finding, error) {
	s, err := query.FindService(v, ref)
	if err == nil && s.Stopped {
		return explainStopped(v, s), nil
	}
	if err == nil && v.IterationClaimed(s) {
		return explainRuns(v, s, now), nil
	}
	if err == nil {
		return explainService(v, s, now), nil
	}
	if !errdefs.IsNotFound(err) {
		return finding{}, err
	}
	t, err := query.FindTask(v, ref)
	if errdefs.IsNotFound(err) {
		t, err = findSlot(v, ref), errdefs.ErrNotFound.WithMessage(fmt.Sprintf("no task or service %s: see `shoal service ls`; services in a stack are named STACK_SERVICE", ref))
		if t != nil {
			err = nil
		}
	}
	if err != nil {
		return finding{}, err
	}
	return explainTask(v, t, now), nil
}

// findSlot finds the newest task of a slot by its name.
func findSlot(v *state.View, ref string) (newest *state.Task) {
	for i := len(ref) - 1; i > 0; i-- {
		if ref[i] != '.' {
			continue
		}
		s := v.ServiceByName(ref[:i])
		if s == nil {
			continue
		}
		for t := range v.TasksOfService(s.ID) {
			if query.SlotName(s.Spec.Name, t) == ref && (newest == nil || t.CreatedAt.After(newest.CreatedAt)) {
				newest = t
			}
		}
	}
	return newest
}

func explainService(v *state.View, s *state.Service, now time.Time) finding {
	why := finding{Kind: "service", ID: s.ID, Name: s.Spec.Name}
	status := query.ServiceStatus(v, s)
	why.State = fmt.Sprintf("%d of %d running", status.RunningTasks, status.DesiredTasks)
	why.DesiredState = fmt.Sprintf("%d running", status.DesiredTasks)
	job, left := query.IsJob(s.Spec.Mode), uint64(0)
	if job {
		left = explainJob(s, status, &why)
	}
	wanted, worst := surveyTasks(v, s, &why)
	switch {
	case worst != nil:
		why.causedBy(explainTask(v, worst, now))
	case blocked(s) && left > 0:
		why.Cause = "no tasks can run because max-concurrent is 0"
		why.fix("shoal service update --max-concurrent 1 " + s.Spec.Name)
	case job && left == 0:
		why.Cause = "the job is complete"
	case !job && wanted == 0 && status.DesiredTasks > 0 && converged(v, s, now):
		why.Cause = "all tasks have finished, and the restart policy does not restart them"
	case uint64(wanted) < status.DesiredTasks && (!job || uint64(wanted) < left): //nolint:gosec // a count
		why.Cause = "tasks have not been created yet, or have exited and the restart policy does not restart them"
		explainLastEnd(v, s, &why)
	case status.DesiredTasks == 0 && s.Spec.Mode.Global != nil:
		why.Cause = "no node is ready, active and meets the constraints"
		explainRefusals(v, &state.Task{ServiceID: s.ID, Revision: s.Revision}, now, &why)
	case status.DesiredTasks == 0:
		why.Cause = "the service is scaled to 0"
	default:
		why.Cause = "all tasks are running"
		explainDeployWait(v, s, now, &why)
		explainPortConflicts(v, s.ID, &why)
		explainLostVolume(v, s, &why)
		explainBalance(v, s, now, &why)
	}
	explainWaitingLimit(v, s, &why)
	explainPolicy(v, s, worst == nil, &why)
	explainAutoscaler(v, s, worst == nil, now, &why)
	explainUpdate(v, s, worst == nil, &why)
	explainRollout(s, worst == nil, &why)
	explainTraffic(v, s, &why)
	return why
}

// surveyTasks adds the number of tasks in each state to the evidence. It returns
// how many tasks should be running, and the one that is furthest from running.
func surveyTasks(v *state.View, s *state.Service, why *finding) (wanted int, worst *state.Task) {
	counts, job := map[taskstate.State]int{}, query.IsJob(s.Spec.Mode)
	var stranded []*state.Task
	for t := range v.TasksOfService(s.ID) {
		if t.Desired > taskstate.Complete || job && (t.Status.State == taskstate.Complete || !query.ThisRun(s, t)) {
			continue
		}
		if v.Stranded(t) && !v.HasLease(t) {
			stranded = append(stranded, t)
			continue
		}
		wanted++
		counts[t.Status.State]++
		awaitsLease := v.HasLease(t) && v.NodeGone(t.NodeID)
		hasTrouble := !t.Status.Available() || awaitsLease || t.Status.Reason.Port() || update.AwaitedMount(v, s, t) != ""
		if hasTrouble && (worst == nil || trouble(t) > trouble(worst)) {
			worst = t
		}
	}
	for _, st := range taskstate.All() {
		if n := counts[st]; n > 0 {
			why.Evidence = append(why.Evidence, fmt.Sprintf("%s: %d", st, n))
		}
	}
	return wanted, cmp.Or(worst, noteStranded(s, stranded, why))
}

// noteStranded counts the tasks on nodes that are down, and returns one that the service lacks, or nil.
func noteStranded(s *state.Service, stranded []*state.Task, why *finding) *state.Task {
	if len(stranded) == 0 {
		return nil
	}
	why.Evidence = append(why.Evidence, fmt.Sprintf("kept on nodes that are down: %d", len(stranded)))
	if s.Spec.Mode.Global != nil { // it needs no task on such a node
		return nil
	}
	return stranded[0]
}

// explainWaitingLimit accounts for the replicas that have no task yet.
func explainWaitingLimit(v *state.View, s *state.Service, why *finding) {
	if orchestrator.AtWaitingLimit(v, s) {
		why.Evidence = append(why.Evidence, fmt.Sprintf(
			"at most %d tasks of a service wait for a node or an address; further tasks are created as these are assigned", limit.WaitingTasks))
	}
}

func converged(v *state.View, s *state.Service, now time.Time) bool {
	p, _ := query.Judge(v, s, now)
	return p.Converged
}

// explainUpdate says what has become of the service's update, unless that went
// well: of one that was rolled back nothing else tells once all tasks run.
func explainUpdate(v *state.View, s *state.Service, calm bool, why *finding) {
	explainVerdict(v, s, why)
	u := s.UpdateStatus
	if u == nil || u.State == swarm.UpdateStateUpdating || u.State == swarm.UpdateStateCompleted {
		return
	}
	why.Evidence = append(why.Evidence, "the update "+updateText(u))
	if !calm || u.StartedAt == nil {
		return
	}
	failed := newest(v, s, func(t *state.Task) bool {
		if u.CompletedAt != nil && (t.CreatedAt.After(*u.CompletedAt) || t.Revision == s.Revision) {
			return false // it ran the spec that the rollback restored
		}
		return (t.Status.State == taskstate.Failed || t.Status.State == taskstate.Rejected) && !t.CreatedAt.Before(*u.StartedAt)
	})
	if failed == nil {
		return
	}
	cause, fix := ending(v, failed)
	why.Cause += fmt.Sprintf(", but the last update failed: task %s: %s", query.TaskName(v, failed), cause)
	why.about = failed
	why.fix(fix)
}

// updateText completes a sentence about an update.
func updateText(u *swarm.UpdateStatus) string {
	switch u.State {
	case swarm.UpdateStateRollbackCompleted:
		return "was rolled back"
	case swarm.UpdateStateRollbackStarted:
		return "is being rolled back: " + u.Message
	case swarm.UpdateStateRollbackPaused:
		return "is partly rolled back: " + u.Message
	default:
		return fmt.Sprintf("is %s: %s", u.State, u.Message)
	}
}

// explainJob tells how far a job has come, and returns how many of its tasks
// have still to be complete.
func explainJob(s *state.Service, status *swarm.ServiceStatus, why *finding) (left uint64) {
	total := status.CompletedTasks + status.DesiredTasks
	if m := s.Spec.Mode.ReplicatedJob; m != nil && m.TotalCompletions != nil {
		total = *m.TotalCompletions
	}
	why.State = fmt.Sprintf("%d of %d complete, %d running", status.CompletedTasks, total, status.RunningTasks)
	why.DesiredState = fmt.Sprintf("%d complete", total)
	return total - min(total, status.CompletedTasks)
}

// blocked reports whether a job lets none of its tasks run, as Swarm allows.
func blocked(s *state.Service) bool {
	m := s.Spec.Mode.ReplicatedJob
	return m != nil && m.MaxConcurrent != nil && *m.MaxConcurrent == 0
}

// trouble orders tasks by how much they tell of what is wrong.
func trouble(t *state.Task) int {
	switch {
	case t.Status.State.Terminal():
		return 4
	case t.Restarts.Quick > 0:
		return 3
	case t.Status.Err != "":
		return 2
	}
	return 1
}

// explainLastEnd adds how the newest ended task of a service ended.
func explainLastEnd(v *state.View, s *state.Service, why *finding) {
	last := newest(v, s, func(t *state.Task) bool { return t.Status.State.Terminal() && t.Revision == s.Revision })
	if last == nil {
		return
	}
	cause, fix := ending(v, last)
	why.Evidence = append(why.Evidence, fmt.Sprintf("task %s: %s", query.TaskName(v, last), cause))
	why.about = last
	why.fix(fix)
}

// newest is the task of those that count whose state is the newest.
func newest(v *state.View, s *state.Service, counts func(*state.Task) bool) (found *state.Task) {
	for t := range v.TasksOfService(s.ID) {
		if counts(t) && (found == nil || t.Status.At.After(found.Status.At)) {
			found = t
		}
	}
	return found
}

func explainPortConflicts(v *state.View, serviceID string, why *finding) {
	if text := query.FindPortConflicts(v).Describe(v.Service(serviceID)); text != "" {
		why.Cause += ", but " + text
		why.fix("stop that program (ss -tulpn on the node shows it), or publish another port")
	}
}

// explainBalance adds to a service that runs as it should what would be better.
func explainBalance(v *state.View, s *state.Service, now time.Time, why *finding) {
	setting := v.RebalanceOf(s)
	if setting == state.RebalanceOff && s.RebalanceAsked.IsZero() || s.Spec.Mode.Replicated == nil {
		return
	}
	asked := !s.RebalanceAsked.IsZero()
	moved := setting == state.RebalanceAuto || asked
	b := query.Balances(v, []*state.Service{s}, asked || !moved, now)[0]
	for _, m := range b.Moves {
		why.Evidence = append(why.Evidence, fmt.Sprintf("%s would be better placed on %s than on %s: %s", m.Task, m.To, m.From, m.Why))
	}
	switch {
	case len(b.Moves) > 0 && moved:
		why.Cause += "; rebalancing is in progress, one task at a time"
	case len(b.Moves) > 0:
		why.Cause += fmt.Sprintf("; rebalancing would move %d of them", len(b.Moves))
		why.fix("shoal rebalance " + s.Spec.Name)
	case moved && b.Held != "":
		why.Evidence = append(why.Evidence, "rebalancing is on hold: "+b.Held)
	}
}
