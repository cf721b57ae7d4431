package query

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// PresentStack is what clients see of a stack, nil if there is nothing of it.
func PresentStack(v *state.View, name string, now time.Time) *stackspec.Stack {
	out := &stackspec.Stack{Name: name, Services: []stackspec.Progress{}}
	converged, failed := true, false
	for s := range v.ServicesOfStack(name) {
		p, _ := Judge(v, s, now)
		p.DownBefore = !p.Converged && wasDownBefore(v, s)
		out.Services = append(out.Services, p)
		converged, failed = converged && p.Converged, failed || p.Failed
		if s.UpdatedAt.After(out.UpdatedAt) {
			out.UpdatedAt = s.UpdatedAt
		}
	}
	slices.SortFunc(out.Services, func(a, b stackspec.Progress) int { return strings.Compare(a.Name, b.Name) })
	for n := range v.NetworksOfStack(name) {
		out.Networks = append(out.Networks, n.Spec.Name)
	}
	slices.Sort(out.Networks)
	out.Secrets = NamesOf(v.SecretsOfStack(name), func(s *state.Secret) string { return s.Spec.Name })
	out.GeneratedSecrets = NamesOf(v.GeneratedSecrets(name), func(s *state.Secret) string { return s.Spec.Name })
	out.Configs = NamesOf(v.ConfigsOfStack(name), func(c *state.Config) string { return c.Spec.Name })
	switch s := v.Stack(name); {
	case s != nil:
		out.Revision, out.Phase, out.Message, out.UpdatedAt = s.Revision, s.Phase, s.Message, s.UpdatedAt
		out.CreatedAt = s.CreatedAt
		if r := v.StackRevision(name, s.Revision); r != nil {
			out.Author = r.Author
			out.Commit = r.Commit
			out.Checkouts = Deref(r.Inputs).Checkouts
		}
		if s.Waits != "" {
			out.Message = strings.TrimPrefix(s.Message+"; "+s.Waits, "; ")
		}
		out.Removal = removalState(s)
		if s.Phase == stackspec.Deployed && hasPendingRelease(v, name) {
			out.Phase = stackspec.Deploying
		}
	case len(out.Services)+len(out.Networks)+len(out.Secrets)+len(out.Configs) == 0:
		return nil
	case failed:
		out.Phase = stackspec.Failed
	case converged:
		out.Phase = stackspec.Deployed
	default:
		out.Phase = stackspec.Deploying
	}
	addClone(v, out)
	if out.Phase != stackspec.Removing && v.StackStopped(name) && !isStoppedByRollback(v.Stack(name)) {
		out.Phase = stopPhase(v, name)
		out.Message = ""
	}
	return out
}

// hasPendingRelease reports whether the release of a stack has steps left, such as hooks, before its revision is deployed.
func hasPendingRelease(v *state.View, stack string) bool {
	r := v.Release(stack)
	return r != nil && !r.Operation.Done() && r.Operation.Type != appspec.OpTest && r.Operation.Type != appspec.OpUninstall
}

func removalState(s *state.Stack) stackspec.RemovalState {
	switch {
	case s.Phase != stackspec.Removing:
		return ""
	case s.Waits != "":
		return stackspec.RemovalBlocked
	}
	return stackspec.RemovalProgressing
}

func stopPhase(v *state.View, stack string) stackspec.Phase {
	for s := range v.ServicesOfStack(stack) {
		if s.Stopped && MayRun(v, s.ID) {
			return stackspec.Stopping
		}
	}
	return stackspec.Stopped
}

// StoppedError refuses a request that needs the tasks of a stopped service.
func StoppedError(s *state.Service) error {
	return apierr.Conflict(`service %s is stopped with its stack: run "shoal stack start %s" first`, s.Spec.Name, s.Spec.Labels[stackspec.Label])
}

// CheckStarted refuses a request that would add tasks to a stopped stack. The name may be empty.
func CheckStarted(v *state.View, stack string) error {
	if stack != "" && v.StackStopped(stack) {
		return apierr.Conflict(`stack %s is stopped: run "shoal stack start %[1]s" first`, stack)
	}
	return nil
}

// StackRevisions returns the history of a stack, newest first.
func StackRevisions(v *state.View, name string) ([]stackspec.Revision, error) {
	s := v.Stack(name)
	if s == nil && PresentStack(v, name, time.Time{}) == nil {
		return nil, apierr.NotFound("stack", name)
	}
	list, previous := []stackspec.Revision{}, DefaultRollback(v, name)
	for rev := range v.StackRevisions(name) {
		changes := RevisionChanges(v, name, rev.Number)
		list = append(list, stackspec.Revision{
			Number: rev.Number, CreatedAt: rev.CreatedAt, Current: s != nil && s.Revision == rev.Number,
			RollbackTo: rev.RollbackTo, Outcome: rev.Outcome, Spec: rev.Spec,
			Previous: rev.Number == previous, Author: rev.Author, Message: rev.Message, Commit: rev.Commit, Changes: changes,
			Chart: chartName(rev.Chart),
		})
	}
	slices.Reverse(list) // newest first, as those of a service
	return list, nil
}

func chartName(c *appspec.Chart) string {
	if c == nil {
		return ""
	}
	return c.Name + "-" + c.Version
}

// RevisionChanges sums up what a stored revision of a stack has changed. The caller may modify the result.
func RevisionChanges(v *state.View, stack string, number uint64) []string {
	v = v.Whole() // the summary has no secrets, and a viewer's copies would hide which variables differ
	r := v.StackRevision(stack, number)
	before := v.StackRevisionBefore(stack, number)
	if len(r.Changes) > 0 || before == nil {
		return slices.Clone(r.Changes)
	}
	return specdiff.Summary(before.Spec, r.Spec)
}

// MayRun reports whether a task of a removed service may still be running. Nodes that
// are down do not count: they stop their tasks when they return.
func MayRun(v *state.View, serviceID string) bool {
	for t := range v.TasksOfService(serviceID) {
		n := v.Node(t.NodeID)
		if !t.Status.State.Terminal() && n != nil && n.Status.State != swarm.NodeStateDown {
			return true
		}
	}
	return false
}

// NamesOf returns the sorted, distinct names of objects.
func NamesOf[T any](list func(func(T) bool), name func(T) string) []string {
	names := map[string]bool{}
	for o := range list {
		names[name(o)] = true
	}
	return slices.Sorted(maps.Keys(names))
}
