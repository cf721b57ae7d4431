package deploy

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// Volumes returns the claims and plain volumes that a stack defines, or that a kept revision did.
// External ones are not among them. mayRemove reports whether the caller could remove an object.
func Volumes(v *state.View, stack string, mayRemove func(state.Object) bool) []stackspec.Volume {
	list := []stackspec.Volume{}
	for _, name := range volumeNames(v, stack) {
		objects, users := volumesNamed(v, stack, name)
		volume := stackspec.Volume{Name: name}
		isForeign := func(s *state.Service) bool { return s.Spec.Labels[stackspec.Label] != stack }
		switch {
		case len(objects) == 0:
			continue
		case slices.ContainsFunc(users, isForeign):
			volume.Kept = "a service outside the stack uses it"
		case slices.ContainsFunc(objects, func(o state.Object) bool { return !mayRemove(o) }):
			volume.Kept = "this credential may not remove it"
		}
		list = append(list, volume)
	}
	return list
}

func volumeNames(v *state.View, stack string) []string {
	isOwn := map[string]bool{} // the newest spec that mounts a volume decides
	for claim := range v.VolumeClaims() {
		isOwn[claim.Spec.Name] = claim.Spec.Labels[stackspec.Label] == stack
	}
	note := func(spec *swarm.ServiceSpec, run *runspec.Spec) {
		for p := range v.AnonymousVolumesOfService(spec.Name) {
			isOwn[p.Name] = true
		}
		if query.Deref(run).Pod { // it mounts only claims, and without labels
			return
		}
		for _, m := range query.Deref(spec.TaskTemplate.ContainerSpec).Mounts {
			if m.Type != mount.TypeVolume || m.Source == "" {
				continue
			}
			for _, name := range expandedNames(v, spec.Name, m.Source) {
				isOwn[name] = query.Deref(m.VolumeOptions).Labels[stackspec.Label] == stack // an external one has no label
			}
		}
	}
	for r := range v.StackRevisions(stack) {
		for _, s := range r.Spec.Services {
			note(&s.ServiceSpec, s.Run)
		}
	}
	for s := range v.ServicesOfStack(stack) {
		note(&s.Spec, v.RunOf(s))
	}
	for _, name := range query.Deref(v.Clone(stack)).Volumes {
		isOwn[name] = true
	}
	maps.DeleteFunc(isOwn, func(_ string, own bool) bool { return !own })
	return slices.Sorted(maps.Keys(isOwn))
}

// expandedNames returns the volumes that a mount source stands for. That of a template are found by their replicas.
func expandedNames(v *state.View, service, source string) (names []string) {
	prefix, _, isTemplate := strings.Cut(source, "{{")
	if !isTemplate {
		return []string{source}
	}
	isOfService := func(slot string) bool { return strings.HasPrefix(slot, service+".") }
	for p := range v.PersistentVolumes("") {
		if prefix != "" && strings.HasPrefix(p.Name, prefix) && slices.ContainsFunc(p.Slots, isOfService) {
			names = append(names, p.Name)
		}
	}
	return names
}

// volumesNamed returns the stack's claim with a name, or else the plain volumes, and the services that use them.
func volumesNamed(v *state.View, stack, name string) (objects []state.Object, users []*state.Service) {
	if claim := v.VolumeClaim(name); claim != nil {
		if claim.Spec.Labels[stackspec.Label] != stack {
			return nil, nil
		}
		return []state.Object{claim}, binding.ClaimServices(v, claim)
	}
	users = slices.Collect(v.ServicesMounting(name))
	for _, p := range binding.Copies(v, name) {
		if !p.Available { // a registered directory belongs to no stack
			objects = append(objects, p)
			users = append(users, binding.Services(v, p)...) // which includes mounts with a template
		}
	}
	return objects, users
}

// PlanVolumeTrash moves the volumes of a stack whose services are gone to the trash. It skips those
// that other services use. While one is busy, it returns only the reason.
func PlanVolumeTrash(v *state.View, s *state.Stack, now time.Time) (changes []state.Change, busy error) {
	for _, name := range s.TrashVolumes {
		objects, users := volumesNamed(v, s.Name, name)
		if len(users) > 0 {
			continue
		}
		for _, o := range objects {
			var removal []state.Change
			var err error
			if claim, isClaim := o.(*state.VolumeClaim); isClaim {
				removal, err = control.PlanClaimRemoval(v, claim, volumespec.ReclaimTrash, now)
			} else {
				removal, err = control.PlanVolumeRemoval(v, o.Key(), false, now)
			}
			switch {
			case errors.Is(err, control.ErrStopping), errors.Is(err, control.ErrOperation):
				return nil, err
			case err == nil:
				changes = append(changes, removal...)
			}
		}
	}
	return changes, nil
}

// PlanStackRemovalWithVolumes is PlanStackRemoval, and has the stack's Volumes moved to the trash. The
// claims of a stack that was removed earlier are enough.
func PlanStackRemovalWithVolumes(v *state.View, name string, mayRemove func(state.Object) bool, now time.Time) ([]state.Change, error) {
	var names []string
	for _, volume := range Volumes(v.Whole(), name, mayRemove) {
		if volume.Kept == "" {
			names = append(names, volume.Name)
		}
	}
	expiry := planExpiry(v.Whole(), name, mayRemove)
	if len(names) == 0 {
		changes, err := PlanStackRemoval(v, name, now)
		return append(changes, expiry...), err
	}
	next := state.Stack{Name: name, Phase: stackspec.Removing, Since: now.UTC()}
	if old := v.Stack(name); old != nil && old.Phase == stackspec.Removing {
		next = *old
	}
	next.TrashVolumes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(next.TrashVolumes, names))))
	return append(expiry, state.Put(&next)), nil
}
