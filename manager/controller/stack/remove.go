package stack

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/manager/plan/control"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// takeApart removes what belongs to a stack, one step at a time: services that no
// other one depends on, once their tasks have ended the next, then what they used,
// at last the stack itself. What others still use is waited for, and named.
func takeApart(v *state.View, s *state.Stack, now time.Time) outcome {
	if slices.ContainsFunc(s.Stopping, func(id string) bool { return query.MayRun(v, id) }) {
		return outcome{}
	}
	services := sorted(v, s.Name)
	if len(services) > 0 {
		return removeServices(v, s, services)
	}
	if len(s.TrashVolumes) > 0 {
		return trashVolumes(v, s, now)
	}
	changes, used := leftovers(v, s.Name)
	switch {
	case used != "" && (len(changes) > 0 || s.Waits != used):
		next := *s
		next.Stopping, next.Waits = nil, used
		return outcome{changes: append(changes, state.Put(&next)), phase: s.Phase, news: used}
	case used != "":
		return outcome{}
	case s.Phase == stackspec.Removing:
		return outcome{changes: append(changes, deploy.Forget(v, s)...), phase: s.Phase, news: "removed"}
	}
	next := *s
	next.Stopping, next.Waits, next.Phase = nil, "", stackspec.RolledBack
	return outcome{changes: append(changes, state.Put(&next)), phase: next.Phase, news: s.Message}
}

// removeServices removes the services that no other one depends on. CSI drivers go last, once their disks are detached.
func removeServices(v *state.View, s *state.Stack, services []*state.Service) outcome {
	unneeded := slices.DeleteFunc(slices.Clone(services), func(svc *state.Service) bool { return neededBy(services, svc) })
	batch := slices.DeleteFunc(slices.Clone(unneeded), func(svc *state.Service) bool { return v.CSIOf(svc.ID, svc.Revision) != nil })
	if len(batch) == 0 {
		batch = unneeded
	}
	next := *s
	next.Stopping = nil
	next.Waits = ""
	var changes []state.Change
	for _, svc := range batch {
		if control.CheckDetached(v, svc) != nil {
			next.Waits = "CSI driver " + svc.Spec.Name + ` still has attached volumes; "shoal volume ls" shows their nodes`
			continue
		}
		next.Stopping = append(next.Stopping, svc.ID)
		changes = append(changes, state.Delete(state.KindService, svc.ID))
	}
	if len(changes) == 0 && next.Waits == s.Waits {
		return outcome{}
	}
	return outcome{changes: append(changes, state.Put(&next)), phase: s.Phase, news: next.Waits}
}

func trashVolumes(v *state.View, s *state.Stack, now time.Time) outcome {
	changes, busy := deploy.PlanVolumeTrash(v, s, now)
	next := *s
	next.Stopping = nil
	switch {
	case busy == nil:
		next.TrashVolumes = nil
		next.Waits = ""
	case busy.Error() == s.Waits:
		return outcome{}
	default:
		next.Waits = busy.Error()
	}
	return outcome{changes: append(changes, state.Put(&next)), phase: s.Phase, news: next.Waits}
}

// neededBy reports whether another of the services depends on s.
func neededBy(services []*state.Service, s *state.Service) bool {
	return slices.ContainsFunc(services, func(o *state.Service) bool {
		return o.ID != s.ID && slices.ContainsFunc(o.DependsOn, func(d api.Dependency) bool {
			return strings.EqualFold(d.Service, s.Spec.Name)
		})
	})
}

// leftovers removes the resources of a stack that nothing uses, and names one that
// something does.
func leftovers(v *state.View, stack string) (changes []state.Change, used string) {
	for _, r := range deploy.Resources(v, stack) {
		kind, name := userOf(v, r.ID)
		if kind == "" {
			changes = append(changes, state.Delete(r.Kind, r.ID))
		} else if used == "" {
			used = fmt.Sprintf("%s %s is still used by %s %s: it will be removed when no longer in use", r.Kind, r.Name, kind, name)
		}
	}
	return changes, used
}

// RemovalFix returns the command that releases what the removal of a stack waits for, or else one that explains it.
func RemovalFix(v *state.View, stack string) string {
	for _, r := range deploy.Resources(v, stack) {
		for _, user := range slices.Concat(slices.Collect(v.ServicesUsing(r.ID)), slices.Collect(v.ServicesOfNetwork(r.ID))) {
			if user.Spec.Labels[stackspec.Label] != stack {
				return fmt.Sprintf("shoal service update --%s-rm %s %s", r.Kind, r.Name, user.Spec.Name)
			}
		}
	}
	return "shoal why " + stack
}

// surplus removes the networks of a stack that its revision does not have, where
// nobody else is on them. wait: tasks that are still being stopped are.
func surplus(v *state.View, s *state.Stack) (changes []state.Change, wait bool) {
	r := v.StackRevision(s.Name, s.Revision)
	if r == nil {
		return nil, false
	}
	for n := range v.NetworksOfStack(s.Name) {
		if slices.ContainsFunc(r.Spec.Networks, func(has network.CreateRequest) bool { return has.Name == n.Spec.Name }) {
			continue
		}
		kind, _ := userOf(v, n.ID)
		if kind == "" {
			changes = append(changes, state.Delete(state.KindNetwork, n.ID))
		}
		wait = wait || kind == state.KindTask
	}
	return changes, wait
}

// userOf returns an object that uses the resource with this ID. kind is empty if there is none.
func userOf(v *state.View, id string) (kind state.Kind, name string) {
	for s := range v.ServicesUsing(id) {
		return state.KindService, s.Spec.Name
	}
	for s := range query.RoutesUsing(v, id) {
		return state.KindService, s.Spec.Name
	}
	if kind, name := query.ClusterUser(v, id); kind != "" {
		return state.Kind(kind), name
	}
	for s := range v.ServicesOfNetwork(id) {
		return state.KindService, s.Spec.Name
	}
	for t := range v.TasksOfNetwork(id) {
		if n := v.Node(t.NodeID); n != nil && n.Status.State != swarm.NodeStateDown {
			return state.KindTask, t.ID
		}
	}
	for a := range v.AttachmentsOfNetwork(id) {
		return "container", a.Name
	}
	return "", ""
}
