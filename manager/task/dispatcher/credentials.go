package dispatcher

import (
	"slices"

	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/raftstore/state"
)

// addLogins gives a spec the cluster's logins for the images of its containers.
func addLogins(v *state.View, spec *assignment.Spec) {
	stack := spec.ServiceLabels[stackspec.Label]
	isBuilt := spec.Run != nil && spec.Run.ImageID != ""
	if main := spec.Task.ContainerSpec; main != nil && !isBuilt {
		spec.RegistryAuth = v.RegistryAuth(stack, main.Image, spec.RegistryAuth)
	}
	if spec.Run == nil {
		return
	}
	for _, c := range slices.Concat(spec.Run.InitContainers, spec.Run.Sidecars) {
		auth := v.RegistryAuth(stack, c.Spec.Image, "")
		if auth == "" {
			continue
		}
		if spec.ContainerAuth == nil {
			spec.ContainerAuth = map[string]string{}
		}
		spec.ContainerAuth[imagespec.RegistryOf(c.Spec.Image)] = auth
	}
}

// changesLogin reports whether an event changes the credentials that tasks pull with.
func changesLogin(e state.Event) bool {
	if e.Object().Kind() != state.KindRegistryLogin {
		return false
	}
	before, _ := e.Old.(*state.RegistryLogin)
	after, _ := e.New.(*state.RegistryLogin)
	return before == nil || after == nil || before.Auth != after.Auth || !slices.Equal(before.Spec.Stacks, after.Spec.Stacks)
}

// loginsLocked has each session send its specs again when a task needs them, and at once for those that wait to pull.
func (h *hub) loginsLocked() {
	for nodeID, s := range h.sessions {
		waiting := delta{}
		for t := range h.view.TasksOfNode(nodeID) {
			if assigned(t) && assignment.NeedsImage(t.Desired, t.Status.State) {
				waiting[t.ID] = t
			}
		}
		s.mail.logins = true
		if len(waiting) > 0 {
			s.mail.merge(waiting)
			s.wakeUp()
		}
	}
}

// hasCredentials reports whether a revision's spec is sent with credentials to tasks that must pull.
func hasCredentials(v *state.View, r *state.Revision) bool {
	spec := specOf(r, true)
	addLogins(v, &spec)
	return spec.RegistryAuth != "" || len(spec.ContainerAuth) > 0
}
