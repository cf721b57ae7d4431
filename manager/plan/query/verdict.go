package query

import (
	"fmt"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// FailedVerdict returns the verdict that has paused the update of s or rolled it back, or nil.
func FailedVerdict(v *state.View, s *state.Service) *api.Verdict {
	verdict := v.VerdictOf(s)
	if verdict == nil || verdict.State != api.VerdictFailed || UpdateFailed(s) == "" {
		return nil
	}
	isOutdated := verdict.DecidedAt.Before(Deref(s.UpdateStatus.StartedAt))
	if isOutdated || s.UpdateStatus.State == swarm.UpdateStateRollbackPaused {
		return nil
	}
	return verdict
}

// RollbackCommand returns the command that undoes the last update of s, which has a trial. It covers the
// whole stack if the stack's last deploy has made that update.
func RollbackCommand(v *state.View, s *state.Service) string {
	stack := v.Stack(s.Spec.Labels[stackspec.Label])
	isLastDeploy := stack != nil && stack.Since.Equal(s.Trial.StartedAt) && len(Drifted(v.Whole(), stack.Name)) == 0
	switch {
	case isLastDeploy && Deref(v.Release(stack.Name)).OwnsStack:
		return "shoal app rollback " + stack.Name
	case isLastDeploy:
		return "shoal stack rollback " + stack.Name
	case v.Revision(s.ID, s.Trial.Previous) == nil:
		return "shoal service history " + s.Spec.Name
	}
	return fmt.Sprintf("shoal service rollback --to %d %s", s.Trial.Previous, s.Spec.Name)
}

// isolationWarning is about a task that runs, but that other nodes cannot reach. No rollback would help it.
func isolationWarning(v *state.View, t *state.Task) string {
	if len(t.Networks) == 0 {
		return ""
	}
	broken := v.Whole().Problem("path/" + t.NodeID)
	if broken == nil {
		return ""
	}
	return fmt.Sprintf(`service %s runs on node %s, whose network to other nodes is broken: see "shoal problems"`,
		Deref(v.Service(t.ServiceID)).Spec.Name, broken.Problem.Object.Name)
}

// IsImageUpdate reports whether x-image-update has made the current revision of a stack, so that nobody is watching it.
func IsImageUpdate(v *state.View, stack *state.Stack) bool {
	fromGit := Deref(v.GitSource(stack.Name)).Status.Deploy
	isRebuild := fromGit.BaseUpdate && fromGit.Revision == stack.Revision
	return isRebuild || Deref(v.StackRevision(stack.Name, stack.Revision)).Author == stackspec.Automatic
}
