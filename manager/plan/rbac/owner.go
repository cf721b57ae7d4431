// Package rbac applies the rights of a restricted caller to the cluster state. Reads
// use a filtered view, and writes are checked by the changes that they would commit, so
// that no handler needs its own rules. Kinds that are not listed here are denied.
package rbac

import (
	"strings"

	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// StackOf returns the stack that owns an object, or "" for an object outside stacks.
// ok is false for kinds that belong to the cluster as a whole.
func StackOf(v *state.View, object state.Object) (stack string, ok bool) {
	switch o := object.(type) {
	case *state.Service:
		return stackOfLabels(o.Spec.Labels)
	case *state.GitSource:
		return o.Spec.Stack, true
	case *state.Network:
		return o.Spec.Labels[stackspec.Label], !o.Spec.Ingress
	case *state.Secret:
		return stackOfLabels(o.Spec.Labels)
	case *state.Config:
		return o.Spec.Labels[stackspec.Label], true
	case *state.Stack:
		return o.Name, true
	case *state.StackRevision:
		return o.Stack, true
	case *state.KeptInputs:
		return o.Stack, true
	case *state.Clone:
		return o.Stack, true
	case *state.Rehearsal:
		return o.Status.Stack, true
	case *state.Release:
		return o.Name, true
	case *state.ReleaseContent:
		return o.Release, true
	case *state.Failure:
		if v.Service(o.Record.ServiceID) == nil {
			return o.Record.Stack, true
		}
	}
	if id, revision, ok := serviceOf(object); ok {
		return stackOfService(v, id, revision)
	}
	return stackOfStorage(v, object)
}

func serviceOf(object state.Object) (id string, revision uint64, ok bool) {
	switch o := object.(type) {
	case *state.Revision:
		return o.ServiceID, o.Number, true
	case *state.Task:
		return o.ServiceID, o.Revision, true
	case *state.Job:
		return o.ServiceID, 0, true
	case *state.JobRun:
		return o.ServiceID, o.Revision, true
	case *state.Failure:
		return o.Record.ServiceID, 0, true
	case *state.FailureCount:
		return o.Subject, 0, true
	case *state.Verdict:
		return o.ServiceID, 0, true
	case *state.Autoscaler:
		return o.ServiceID, 0, true
	case *state.ScalingDecision:
		return o.ServiceID, 0, true
	}
	return "", 0, false
}

// stackOfService falls back to a revision, because tasks outlive their service.
func stackOfService(v *state.View, id string, revision uint64) (stack string, ok bool) {
	if s := v.Service(id); s != nil {
		return stackOfLabels(s.Spec.Labels)
	}
	if r := v.Revision(id, revision); r != nil {
		return stackOfLabels(r.Spec.Labels)
	}
	return "", true
}

// stackOfLabels leaves the service and the secrets of a Git source to admins, because its token may have any grants.
func stackOfLabels(labels map[string]string) (stack string, ok bool) {
	return labels[stackspec.Label], labels[gitspec.Label] == ""
}

func stackOfStorage(v *state.View, object state.Object) (stack string, ok bool) {
	switch o := object.(type) {
	case *state.VolumeClaim:
		if stack := o.Spec.Labels[stackspec.Label]; stack != "" {
			return stack, true
		}
		return stackOfName(v, o.Spec.Name), true
	case *state.PersistentVolume:
		if o.Claim != nil && o.Claim.Labels[stackspec.Label] != "" { // in the trash
			return o.Claim.Labels[stackspec.Label], true
		}
		if o.HostPath != "" {
			return stackOfSlots(v, o.Slots), true
		}
		return stackOfVolume(v, o.Name), true
	case *state.VolumeSnapshot:
		return stackOfVolumeID(v, o.VolumeID), true
	case *state.VolumeOperation:
		if o.Drain != nil || len(o.Parts) == 0 {
			return "", true
		}
		return stackOfVolumeID(v, o.Parts[0].VolumeID), true
	}
	return "", false
}

// stackOfSlots returns the stack of a host directory's services, or "" if they are in several.
func stackOfSlots(v *state.View, slots []string) (stack string) {
	for i, slot := range slots {
		own := stackOfName(v, slot)
		if i > 0 && own != stack {
			return ""
		}
		stack = own
	}
	return stack
}

func stackOfVolumeID(v *state.View, id string) (stack string) {
	if p := v.PersistentVolume(id); p != nil {
		stack, _ = stackOfStorage(v, p)
	}
	return stack
}

// stackOfVolume goes by the claim. Plain volumes have only their name.
func stackOfVolume(v *state.View, name string) string {
	if c := v.VolumeClaim(name); c != nil {
		stack, _ := stackOfStorage(v, c)
		return stack
	}
	return stackOfName(v, name)
}

// stackOfName splits STACK_NAME. Both parts may contain underscores, so the longest
// existing stack wins, and otherwise the shortest possible one.
func stackOfName(v *state.View, name string) (stack string) {
	for i := strings.LastIndexByte(name, '_'); i > 0; i = strings.LastIndexByte(stack, '_') {
		if stack = name[:i]; v.HasStack(stack) {
			break
		}
	}
	return stack
}
