package problem

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/failure"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// serviceGrace is longer than rescheduling or a failover takes.
	serviceGrace  = time.Minute
	degradedGrace = 5 * time.Minute
	// volumeGrace applies while a move or a restore keeps the tasks stopped.
	volumeGrace = 2 * time.Hour
	// autoscalerGrace covers a signal that a new deploy has yet to produce.
	autoscalerGrace = time.Minute
)

func stackOf(s *state.Service) string { return s.Spec.Labels[stackspec.Label] }

func serviceObject(s *state.Service) api.ProblemObject {
	return api.ProblemObject{Type: api.ObjectService, ID: s.ID, Name: s.Spec.Name}
}

// activeServices yields the services that are no jobs, and that no user has scaled to zero.
func activeServices(v *state.View) iter.Seq[*state.Service] {
	return func(yield func(*state.Service) bool) {
		for s := range v.Services() {
			if s.OneOff == nil && !query.IsJob(s.Spec.Mode) && !isStopped(s) && !yield(s) {
				return
			}
		}
	}
}

func hasNoReplicas(s *state.Service) bool { return s.Spec.Mode.Replicated != nil && s.Replicas() == 0 }

// isStopped is false for a sleeping service, which may be as broken as before it slept.
func isStopped(s *state.Service) bool {
	if s.Stopped || !hasNoReplicas(s) {
		return s.Stopped
	}
	policy := s.AutoscalePolicy()
	return !policy.Applies() || query.ScaledToZeroByHand(s, policy)
}

func isReady(v *state.View, t *state.Task) bool { return t.Status.Available() && !v.NodeGone(t.NodeID) }

func hasReadyTask(v *state.View, s *state.Service) bool {
	for t := range v.TasksOfService(s.ID) {
		if isReady(v, t) {
			return true
		}
	}
	return false
}

// hasFinished reports whether the tasks of a service have done their work, and need not run.
func hasFinished(f facts, s *state.Service) bool {
	progress, _ := query.Judge(f.view, s, f.now)
	return progress.Converged && progress.Desired > 0
}

func crashingServices(f facts) (found []condition) {
	for s := range activeServices(f.view) {
		if len(query.Deref(f.view.FailureCount(s.ID)).Crashes) == 0 {
			continue
		}
		key := "service/" + s.ID // with one replica, crashing and being down are one problem
		if s.Spec.Mode.Replicated == nil || s.Replicas() > 1 {
			key += "/crashing"
		}
		name := s.Spec.Name
		if summary := query.FailureSummary(f.view, s, f.now); summary.Crashing {
			c := condition{
				key: key, object: serviceObject(s), stack: stackOf(s), explain: true, variant: outageVariant(f, s),
				summary: "service " + name + " is crashing", cause: summary.Last.Message, fix: "shoal service failures --logs " + name,
			}
			if hasFinished(f, s) {
				c.explain = false
				c.cause += fmt.Sprintf("; it runs now, and this ends after %.0f minutes without a failure", query.CrashingFor.Minutes())
			}
			found = append(found, c)
		} else if !hasReadyTask(f.view, s) && !hasFinished(f, s) {
			found = append(found, unknown(key))
		}
	}
	return found
}

// outageVariant is the same for a service that is down and one that crashes, which alternate.
func outageVariant(f facts, s *state.Service) string {
	reason := failure.Crash
	if last := query.Deref(f.view.FailureCount(s.ID)).Last; last.Kind != "" && last.Kind.OfContainer() {
		reason = last.Kind
	}
	return variantOf(s, string(reason))
}

func downServices(f facts) (found []condition) {
	for s := range activeServices(f.view) {
		if hasReadyTask(f.view, s) {
			continue
		}
		key, name := "service/"+s.ID, s.Spec.Name
		progress, _ := query.Judge(f.view, s, f.now)
		switch {
		case hasNoReplicas(s), progress.Desired == 0 && !progress.Failed: // it sleeps, or is global and has no node
			found = append(found, unknown(key))
		case !progress.Converged: // tasks that have finished their work count as converged
			c := condition{
				key: key, object: serviceObject(s), stack: stackOf(s), explain: true, grace: outageGrace(f, s, serviceGrace),
				since: unplacedSince(f, s), summary: "service " + name + " is down", fix: "shoal why " + name, variant: outageVariant(f, s),
			}
			if last := query.Deref(f.view.FailureCount(s.ID)).Last; f.now.Sub(last.At) < 2*serviceGrace {
				c.cause = last.Message
			}
			found = append(found, c)
		}
	}
	return found
}

// degradedServices does not count tasks that are starting as missing, so that a long update is no problem.
func degradedServices(f facts) (found []condition) {
	for s := range activeServices(f.view) {
		var ready, starting, desired int
		for t := range f.view.TasksOfService(s.ID) {
			if t.Desired <= taskstate.Running && !f.view.Stranded(t) {
				desired++
			}
			if isReady(f.view, t) {
				ready++
			} else if isStarting(f, t) {
				starting++
			}
		}
		if s.Spec.Mode.Replicated != nil {
			desired = s.Replicas()
		}
		key, name := "replicas/"+s.ID, s.Spec.Name
		switch {
		case ready >= max(desired, 1), hasFinished(f, s):
		case ready == 0, ready+starting >= desired:
			found = append(found, unknown(key))
		default:
			found = append(found, condition{
				key: key, object: serviceObject(s), stack: stackOf(s), explain: true, grace: outageGrace(f, s, degradedGrace),
				since:   unplacedSince(f, s),
				summary: fmt.Sprintf("service %s has only %d of %d replicas", name, ready, desired), fix: "shoal why " + name,
			})
		}
	}
	return found
}

// unplacedSince returns since when a task of the service has been waiting for a node, or the zero time.
func unplacedSince(f facts, s *state.Service) (since time.Time) {
	for t := range f.view.TasksOfService(s.ID) {
		if t.NodeID == "" && t.Desired <= taskstate.Complete && t.Status.State < taskstate.Assigned {
			since = controller.Earlier(since, t.CreatedAt)
		}
	}
	return since
}

// outageGrace is longer than usual while tasks are missing for an ordinary reason.
func outageGrace(f facts, s *state.Service, usual time.Duration) time.Duration {
	isHeld := func(m state.TaskVolume) bool { return query.Deref(f.view.PersistentVolume(m.VolumeID)).Held }
	grace := usual
	lastPlaced := map[int]*state.Task{} // by slot
	for t := range f.view.TasksOfService(s.ID) {
		if slices.ContainsFunc(t.Volumes, isHeld) {
			return volumeGrace
		}
		if last := lastPlaced[t.Slot]; t.NodeID != "" && (last == nil || t.CreatedAt.After(last.CreatedAt)) {
			lastPlaced[t.Slot] = t
		}
		if isStarting(f, t) && !t.Status.Available() {
			grace = plannedGrace
		}
	}
	for _, t := range lastPlaced {
		if !isReady(f.view, t) && inMaintenance(f.view.Node(t.NodeID)) {
			return plannedGrace
		}
	}
	return grace
}

// isStarting reports whether a new task is pulling its image, or waits for a dependency or its first probe.
func isStarting(f facts, t *state.Task) bool {
	isWanted := t.Desired <= taskstate.Running && !t.Status.State.Terminal()
	hasLostNode := t.NodeID != "" && f.view.NodeGone(t.NodeID)
	waits := t.Desired == taskstate.Ready && t.Status.Reason == taskstate.NoReason
	hasError := t.Status.Err != "" && !waits
	isRejected := t.Status.Response != 0 && query.Deref(f.view.Verdict(t.ServiceID)).Result.State == api.VerdictFailed
	hasFailed := hasError || t.Restarts.Quick > 0 || t.MissedPortCheck() || isRejected
	return isWanted && !hasLostNode && !hasFailed && f.now.Sub(t.CreatedAt) < plannedGrace
}

func failingAutoscalers(f facts) (found []condition) {
	for a := range f.view.Autoscalers() {
		s := f.view.Service(a.ServiceID)
		if s == nil {
			continue
		}
		status, message := query.AutoscalerState(f.view, s, f.now)
		if status != autoscale.Limited && status != autoscale.Failing {
			continue
		}
		found = append(found, condition{
			key: "autoscaler/" + s.ID, object: serviceObject(s), stack: stackOf(s), grace: autoscalerGrace,
			summary: fmt.Sprintf("the autoscaler of service %s is %s", s.Spec.Name, status), cause: message, fix: "shoal autoscale ls",
		})
	}
	return found
}
