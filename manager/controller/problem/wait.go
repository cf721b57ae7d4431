package problem

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/jobspec"
	"shoal/api/rollout"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/controller"
	"shoal/manager/controller/gitsource"
	"shoal/manager/controller/stack"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

const (
	// personLimit is how long something may wait for a person's decision before it counts as forgotten.
	personLimit = 12 * time.Hour
	// syncLimit is longer than a source lets one poll take.
	syncLimit       = 20 * time.Minute
	attachmentLimit = 10 * time.Minute
	// A run that holds up later ones may take minRunLimit, or runFactor times as long as the last successful one.
	minRunLimit = time.Hour
	runFactor   = 3
)

// wait is a state that is meant to end. The summary of its condition says what waits, and the cause for what.
type wait struct {
	condition
	// startedAt is zero if the state does not record it. The wait then counts from when it was first seen.
	startedAt time.Time
	limit     time.Duration
}

// overdueWaits is the rule for all waits that no timeout ends.
func overdueWaits(f facts) (found []condition) {
	waits := slices.Concat(stackWaits(f), updateWaits(f), releaseWaits(f), syncWaits(f), runWaits(f), retentionWaits(f), attachmentWaits(f))
	for _, w := range waits {
		c := w.condition
		c.key = "wait/" + c.key
		c.summary += fmt.Sprintf(" for over %s", describeLimit(w.limit))
		c.since = w.startedAt
		if w.startedAt.IsZero() {
			c.grace = w.limit
		}
		if f.now.Sub(w.startedAt) >= w.limit {
			found = append(found, c)
		}
	}
	return found
}

func describeLimit(limit time.Duration) string {
	if limit >= 2*time.Hour {
		return fmt.Sprintf("%d hours", limit/time.Hour)
	}
	return fmt.Sprintf("%d minutes", limit/time.Minute)
}

func ofStack(name, key string) condition {
	return condition{key: key, object: api.ProblemObject{Type: api.ObjectStack, Name: name}, stack: name}
}

// stackWaits covers a removal, and a deploy that has no limit now, as while a job runs. Others fail when they stall.
func stackWaits(f facts) (waits []wait) {
	for s := range f.view.Stacks() {
		isUnbounded := s.Phase == stackspec.Deploying && s.Deadline.IsZero()
		if !isUnbounded && !s.Going() {
			continue
		}
		services := slices.Collect(f.view.ServicesOfStack(s.Name))
		w := wait{condition: ofStack(s.Name, "stack/"+s.Name)}
		w.startedAt, w.limit = query.Stall(f.view, s.Since, services...)
		switch {
		case s.Going():
			w.summary = "the removal of stack " + s.Name + " has been waiting"
			w.cause = cmp.Or(s.Waits, "its tasks have not stopped")
			w.fix = stack.RemovalFix(f.view, s.Name)
		case slices.ContainsFunc(services, isBetweenSteps), hasProgressLimit(f.view, s, services):
			continue
		default:
			w.summary = "the deploy of stack " + s.Name + " has made no progress"
			w.cause = query.JudgeAll(f.view, services, s.Since, f.now).Message
			w.fix = "shoal stack rollback " + s.Name + " # or deploy a correction"
			if s.Fallback == 0 {
				w.fix = "shoal stack rm " + s.Name + " # or deploy a correction"
			}
		}
		waits = append(waits, w)
	}
	return waits
}

func hasProgressLimit(v *state.View, s *state.Stack, services []*state.Service) bool {
	if !s.Deadline.IsZero() {
		return false
	}
	deadline, _ := query.ProgressDeadline(v, s, services)
	return !deadline.IsZero()
}

func isBetweenSteps(s *state.Service) bool {
	return s.Rollout.NeedsPromotion() || query.Deref(s.Rollout).Phase == rollout.Holding
}

// updateWaits covers the updates that wait for a person, and those that no deploy of a stack follows.
func updateWaits(f facts) (waits []wait) {
	for s := range f.view.Services() {
		isStopping := s.Stopped && !query.IsJob(s.Spec.Mode) && query.MayRun(f.view, s.ID)
		isUpdating := !s.Stopped && (update.Active(s) || update.Paused(s))
		if !isStopping && !isUpdating {
			continue
		}
		w := wait{key: "update/" + s.ID, object: serviceObject(s), stack: stackOf(s)}
		if describeUpdate(f, s, &w) {
			waits = append(waits, w)
		}
	}
	return waits
}

// describeUpdate returns false if the update is covered by another wait or problem.
func describeUpdate(f facts, s *state.Service, w *wait) bool {
	name := s.Spec.Name
	progress, _ := query.Judge(f.view, s, f.now)
	w.cause = progress.Message
	w.startedAt, w.limit = query.Stall(f.view, controller.Later(query.Deref(query.Deref(s.UpdateStatus).StartedAt), s.UpdateResumed), s)
	phase := query.Deref(f.view.Stack(stackOf(s))).Phase
	isInDeploy := phase == stackspec.Deploying || phase == stackspec.RollingBack || phase == stackspec.Failed
	hasFailed := s.UpdateFailedTask != "" || progress.Verdict.Is(api.VerdictFailed)
	switch {
	case s.Stopped:
		w.startedAt = s.UpdatedAt
		w.summary = "service " + name + " has been stopping"
		w.fix = "shoal service ps " + name + " # then check the Docker Engine on the nodes of its tasks"
	case s.Rollout.NeedsPromotion():
		w.limit = personLimit
		w.summary = "the update of service " + name + " has been waiting for its promotion"
		w.cause = s.Rollout.String()
		w.fix = "shoal service promote " + name + ` # or run "shoal service abort ` + name + `"`
	case isInDeploy, isBetweenSteps(s), update.Paused(s) && hasFailed:
		return false
	case update.Paused(s):
		w.limit = personLimit
		w.summary = "the update of service " + name + " has been paused"
		w.fix = "shoal service resume " + name
	case s.UpdateStatus.State == swarm.UpdateStateRollbackStarted:
		w.summary = "the rollback of service " + name + " has made no progress"
		w.fix = "shoal why " + name
		w.explain = true
	default:
		w.summary = "the update of service " + name + " has made no progress"
		w.fix = "shoal service abort " + name + " # or update it with a correction"
	}
	return true
}

// releaseWaits finds the steps that outlast the timeout of their operation, such as those that copy volumes.
func releaseWaits(f facts) (waits []wait) {
	for r := range f.view.Releases() {
		op := r.Operation
		i := slices.IndexFunc(op.Steps, func(s appspec.Step) bool { return s.State != appspec.StepSucceeded && s.State != appspec.StepFailed })
		if op.Done() || i < 0 {
			continue
		}
		services := slices.Collect(f.view.ServicesOfStack(r.Name))
		if slices.ContainsFunc(services, isBetweenSteps) {
			continue
		}
		w := wait{condition: ofStack(r.Name, "release/"+r.Name), limit: max(2*op.Timeout, volumeGrace)}
		w.startedAt, _ = query.Stall(f.view, cmp.Or(op.Steps[i].StartedAt, r.UpdatedAt), services...)
		w.summary = fmt.Sprintf("the %s of release %s has been in one step", op.Type, r.Name)
		w.cause = op.Steps[i].String() + " has not ended"
		w.fix = "shoal app cancel " + r.Name
		if running := runningOperations(f.view, op.Steps[i]); len(running) > 0 { // the release waits for them even then
			w.fix = "shoal volume operation cancel " + strings.Join(running, " ")
		}
		waits = append(waits, w)
	}
	return waits
}

func runningOperations(v *state.View, step appspec.Step) []string {
	return slices.DeleteFunc(slices.Clone(step.IDs), func(id string) bool { return v.VolumeOperation(id) == nil || v.VolumeOperation(id).Done })
}

// syncWaits finds a task that is in contact with the managers, but does not poll.
func syncWaits(f facts) (waits []wait) {
	for s := range f.view.GitSources() {
		if s.Status.SyncsRequested <= s.Status.SyncsDone {
			continue
		}
		if source := gitsource.Present(f.view, s); source.Paused != "" || source.WaitsFor != "" {
			continue
		}
		w := wait{condition: ofSource(s, "sync/"+s.Spec.Stack), limit: syncLimit}
		w.summary = "the sync of stack " + s.Spec.Stack + " with Git has been waiting"
		w.cause = "the task of the source has not finished a poll"
		w.fix = "shoal service restart " + s.ServiceName
		waits = append(waits, w)
	}
	return waits
}

// runWaits finds a run without a deadline that was still running when a later one was due.
func runWaits(f facts) (waits []wait) {
	for s := range jobs(f.view) {
		job := query.Deref(f.view.Job(s.ID))
		runs := slices.Collect(f.view.JobRuns(s.ID))
		i := slices.IndexFunc(runs, func(r *state.JobRun) bool {
			return r.Status.State == jobspec.Running && r.Deadline == 0 && r.Number+1 < job.NextNumber
		})
		if i < 0 || f.view.Problem("job-start/"+s.ID) != nil {
			continue
		}
		run := runs[i]
		w := wait{key: "run/" + s.ID, object: serviceObject(s), stack: stackOf(s), startedAt: run.Status.StartedAt, limit: minRunLimit}
		if job.Last.State == jobspec.Succeeded {
			w.limit = max(w.limit, runFactor*job.Last.FinishedAt.Sub(job.Last.StartedAt))
		}
		w.summary = "a run of job " + s.Spec.Name + " has been running"
		w.cause = "later runs have come due since; by default, they are skipped until it ends"
		w.fix = fmt.Sprintf("shoal job stop %s %.12s # the option deadline stops such runs automatically", s.Spec.Name, run.ID)
		waits = append(waits, w)
	}
	return waits
}

// retentionWaits finds the schedules that keep all their backups, because it is unknown which of them are sound.
func retentionWaits(f facts) (waits []wait) {
	for _, s := range query.BackupSubjects(f.view) {
		if !s.Record.Damaged {
			continue
		}
		w := wait{limit: personLimit}
		subject := "repository " + s.Policy.To
		w.object = api.ProblemObject{Type: api.ObjectRepository, Name: s.Policy.To}
		w.fix = "shoal backup --repo " + s.Policy.To
		if s.Volume != nil {
			subject = "volume " + s.Name
			w.condition = ofVolume(f.view, s.Volume, "")
			w.fix = "shoal volume backup " + w.object.Name + " --repo " + s.Policy.To
		}
		w.fix += " # it is verified within minutes; if that fails too, use another repository"
		w.key = "retention/" + subject
		w.startedAt = startOf(f.view, "damaged/"+subject, time.Time{})
		w.summary = "no old backup of " + subject + " has been removed"
		w.cause = "retention waits until a backup passes its verification again"
		waits = append(waits, w)
	}
	return waits
}

func attachmentWaits(f facts) (waits []wait) {
	for d := range f.view.Disks() {
		p := f.view.VolumeOfDisk(d.LocationID)
		for _, a := range d.Attachments {
			if isChanging := a.State == volumespec.Attaching || a.State == volumespec.Detaching; p == nil || !isChanging {
				continue
			}
			w := wait{condition: ofVolume(f.view, p, "attachment/"+d.LocationID+"/"+a.NodeID), limit: attachmentLimit}
			w.summary = fmt.Sprintf("the disk of volume %s has been %s on node %s", p.Name, a.State, a.Hostname)
			w.cause = cmp.Or(a.Error, "its CSI driver has not responded")
			w.fix = "deploy CSI driver " + d.Parameters.Plugin + " again"
			if driver := f.view.CSIService(d.Parameters.Plugin, runspec.CSIController); driver != nil {
				w.fix = "shoal service restart " + driver.Spec.Name + " # after checking disk " + d.Handle + " at the provider"
			}
			waits = append(waits, w)
		}
	}
	return waits
}
