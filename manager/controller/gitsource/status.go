package gitsource

import (
	"fmt"
	"slices"

	"shoal/api/appspec"
	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func isRemoved(v *state.View, stack string) bool {
	s := v.Stack(stack)
	return s == nil || s.Phase == stackspec.Removing
}

// pauseOf returns why a source is paused, also before the controller has stored that, or "".
func pauseOf(v *state.View, s *state.GitSource) string {
	switch {
	case s.Paused != "":
		return s.Paused
	case s.Epoch != v.Cluster().Era && v.Cluster().Rebuilding:
		return duringRebuild
	case s.Epoch != v.Cluster().Era:
		return afterRecovery
	case s.Status.Live.Hash != "" && isRemoved(v, s.Spec.Stack): // also by "docker stack rm"
		return stackRemoved
	}
	return ""
}

// AwaitsReview reports whether a recovery of the cluster has paused a source, and no user has looked at it since.
func AwaitsReview(v *state.View, s *state.GitSource) bool { return pauseOf(v, s) == afterRecovery }

// inProgress returns what a stack is in the middle of, or "".
func inProgress(v *state.View, stack string) string {
	if r := v.Release(stack); r != nil && !r.Operation.Done() {
		return "the " + string(r.Operation.Type) + " in progress"
	}
	if v.IsRehearsing(stack) {
		return "the rehearsal in progress"
	}
	switch query.Deref(v.Stack(stack)).Phase {
	case stackspec.Deploying, stackspec.Cloning:
		return "the deploy in progress"
	case stackspec.RollingBack:
		return "the rollback in progress"
	case stackspec.Removing:
		return "the removal of the stack"
	default:
		return ""
	}
}

// unpromotedService returns a service of a stack whose canary or blue-green update is not complete, or "".
func unpromotedService(v *state.View, stack string) string {
	for service := range v.ServicesOfStack(stack) {
		if service.Rollout.Pending() {
			return service.Spec.Name
		}
	}
	return ""
}

// waitsFor returns what must end before the next commit is deployed, or "".
func waitsFor(v *state.View, s *state.GitSource) string {
	if s.Plan != "" {
		return "the end of its dry run"
	}
	if v.StackStopped(s.Spec.Stack) {
		return "the start of the stack, which is stopped"
	}
	if service := unpromotedService(v, s.Spec.Stack); service != "" {
		return "the promotion of service " + service
	}
	if s.Status.Deploy.Outcome == gitspec.Deploying {
		return "the deploy in progress"
	}
	return inProgress(v, s.Spec.Stack)
}

// Present returns a source as its task polls it.
func Present(v *state.View, s *state.GitSource) gitspec.Source {
	v = v.Whole()
	out := gitspec.Source{Spec: s.Spec, Status: s.Status, Service: s.ServiceName, Paused: pauseOf(v, s), WaitsFor: waitsFor(v, s)}
	out.AwaitsPromotion = unpromotedService(v, s.Spec.Stack) != ""
	out.HasAgeKey = ownSecret(v, s, ageSecret(s)) != nil
	out.New = !s.Confirmed
	out.Strict = s.Strict
	out.DryRun = s.DryRun
	out.Deploy.Orphans = slices.DeleteFunc(slices.Clone(out.Deploy.Orphans), func(name string) bool {
		return out.Deploy.Outcome != gitspec.Deployed || v.ServiceByName(name) == nil
	})
	if !awaitsImage(v, s) {
		out.Deploy.MissingImages = nil
	}
	if fault := FaultOf(v, s); fault != nil {
		out.Failure = gitspec.Failure{Error: fault.String()}
	}
	return out
}

// awaitsImage reports whether the last commit has failed, and is deployed again when one of its images arrives.
func awaitsImage(v *state.View, s *state.GitSource) bool {
	d := s.Status.Deploy
	isSuperseded := s.Status.Failure.Commit.Hash != "" || laterRevision(v, s) != 0
	return d.Outcome == gitspec.Failed && len(d.MissingImages) > 0 && !isSuperseded
}

// StackWarnings tells a caller who changes the stack of a source, and is not its task, how long the change lasts.
func StackWarnings(v *state.View, stack, credentialID string) []string {
	s := v.GitSource(stack)
	if s == nil || s.DryRun || s.CredentialID == credentialID {
		return nil
	}
	if pauseOf(v, s) != "" {
		return []string{fmt.Sprintf(
			`stack %s has a paused Git source: after "shoal git resume %[1]s", a commit that changes its files overwrites this change`, stack)}
	}
	return []string{fmt.Sprintf(
		`stack %s follows a Git source: the next commit that changes its files overwrites this change; to keep it, run "shoal git pause %[1]s"`, stack)}
}

// Summarize is Present for lists. It adds the changes by hand, and reports a task that does not run.
func Summarize(v *state.View, s *state.GitSource) gitspec.Source {
	v = v.Whole()
	out := Present(v, s)
	service := serviceOf(v, s)
	isRunning := service != nil && query.ServiceStatus(v, service).RunningTasks > 0
	if s.Confirmed && !isRunning && out.Failure.Error == "" {
		fault := Fault{Cause: "the task of the Git source is not running", Fix: "shoal why " + s.ServiceName}
		out.Failure.Error = fault.String()
	}
	out.Changed = changedServices(v, s.Spec.Stack)
	if number := laterRevision(v, s); number != 0 {
		out.Changed = append(out.Changed, fmt.Sprint("revision ", number))
	}
	return out
}

// changedServices describes how the services of a stack differ from its current revision.
func changedServices(v *state.View, stack string) (changes []string) {
	if isRemoved(v, stack) || inProgress(v, stack) != "" {
		return nil
	}
	for _, service := range query.Drifted(v, stack) {
		changes = append(changes, "service "+service.Spec.Name)
	}
	for _, deployed := range query.Deref(v.StackRevision(stack, v.Stack(stack).Revision)).Spec.Services {
		replicas := query.Deref(deployed.Mode.Replicated).Replicas
		switch live := v.ServiceByName(deployed.Name); {
		case live == nil && !query.IsJob(deployed.Mode): // a job can expire
			changes = append(changes, "removed "+deployed.Name)
		case live != nil && replicas != nil && !live.AutoscalePolicy().Applies() && live.Replicas() != int(*replicas):
			changes = append(changes, "scaled "+deployed.Name)
		}
	}
	return changes
}

// laterRevision returns the last revision that a user has made after the source's, or 0.
func laterRevision(v *state.View, s *state.GitSource) (number uint64) {
	d := s.Status.Deploy
	if d.Outcome == "" {
		return 0
	}
	if r := v.Release(s.Spec.Stack); r != nil && s.Spec.Chart != "" {
		if op := r.Operation; op.Revision > d.Revision && op.Type != appspec.OpTest {
			return op.Revision
		}
		return 0
	}
	for r := range v.StackRevisions(s.Spec.Stack) {
		if r.Number > d.Revision && r.Author != stackspec.Automatic {
			number = r.Number
		}
	}
	return number
}

// outcomeOf returns what has become of the accepted commit, and why it has failed.
func outcomeOf(v *state.View, s *state.GitSource) (_ gitspec.Outcome, message string) {
	stack := s.Spec.Stack
	number := s.Status.Deploy.Revision
	if inProgress(v, stack) != "" {
		return gitspec.Deploying, ""
	}
	if s.Spec.Chart != "" {
		return releaseOutcome(v.Release(stack), number)
	}
	if r := v.Rehearsal(stack, s.Status.Deploy.Rehearsal); r != nil {
		if r.Status.Revision == 0 {
			return gitspec.Failed, r.Status.Summary()
		}
		number = r.Status.Revision
	}
	current := query.Deref(v.Stack(stack))
	switch outcome := query.Deref(v.StackRevision(stack, number)).Outcome; {
	case outcome == stackspec.Failed, outcome == stackspec.RolledBack, current.Revision == number && current.Phase == stackspec.Failed:
		return gitspec.Failed, current.Message
	case outcome == stackspec.Deployed:
		return gitspec.Deployed, ""
	}
	return gitspec.Replaced, ""
}

func releaseOutcome(r *state.Release, number uint64) (_ gitspec.Outcome, message string) {
	history := query.Deref(r).History
	i := slices.IndexFunc(history, func(revision appspec.Revision) bool { return revision.Number == number })
	switch {
	case r != nil && r.Operation.Revision == number && r.Operation.Error != "":
		return gitspec.Failed, r.Operation.Error
	case i < 0:
		return gitspec.Replaced, ""
	case history[i].Succeeded():
		return gitspec.Deployed, ""
	}
	return gitspec.Failed, history[i].Description
}
