package rbac

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/manager/plan/reference"
	"shoal/raftstore/state"
)

// name keeps callers from taking names that another stack would give its objects.
func (a *admission) name(name string) {
	if stack := stackOfName(a.after, name); a.after.HasStack(stack) && !a.rights.Covers(stack) {
		a.refuse("names that start with %s_ are reserved for another stack", stack)
	}
}

// referable is name for the kinds that settings refer to. A name that another's setting has stays with its last owner.
func (a *admission) referable(kind state.Kind, object swarm.Annotations) {
	a.name(object.Name)
	wanted := reference.Reference{Kind: kind, Name: object.Name}
	if _, exists := wanted.Owner(a.before); exists {
		return
	}
	isForeign := func(r reference.Reference) bool {
		return r.Key() == wanted.Key() && (r.Service == nil || !a.rights.CanDeploy(r.Service.Spec.Labels[stackspec.Label]))
	}
	owner := stackOfName(a.after, object.Name) // if the object has never existed
	wasReferredTo := false
	if reservation := a.before.Reservation(wanted.Key()); reservation != nil {
		owner = reservation.Stack
		wasReferredTo = slices.ContainsFunc(reservation.Referrers, func(r state.Referrer) bool { return !a.rights.CanDeploy(r.Stack) })
	}
	if object.Labels[stackspec.Label] == owner {
		return
	}
	if wasReferredTo || slices.ContainsFunc(a.references(), isForeign) {
		a.refuse("the name is reserved, because a setting of the cluster or of another stack refers to it, or would after a rollback")
	}
}

// adminOnly refuses a fence or a credential of the cluster, unless an admin has made it part of a stack.
func (a *admission) adminOnly(kind state.Kind, name, stack string) (isRefused bool) {
	if stack != "" {
		return false
	}
	for _, r := range a.clusterReferences() {
		isPrivate := r.Role == reference.Fence || r.Role == reference.Credential
		if isPrivate && r.Key() == reference.Key(kind, name) {
			a.refuse("%s %s is the %s of %s, and belongs to the admins", kind, name, r.Role, r.User)
			return true
		}
	}
	return false
}
