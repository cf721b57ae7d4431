package control

import (
	"slices"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

// PlanClassPut creates a validated class, or with replace updates it.
func PlanClassPut(v *state.View, spec volumespec.Class, replace bool) ([]state.Change, error) {
	old, exists := v.VolumeClass(spec.Name)
	switch {
	case exists && !replace:
		return nil, apierr.Conflict(`class %s already exists; change it with "shoal volume class update"`, spec.Name)
	case !exists && replace:
		return nil, apierr.NotFound("class", spec.Name)
	case exists && old.Driver != spec.Driver, old.Traits().Attachable && old.Plugin != spec.Plugin:
		if err := checkClassUnused(v, spec.Name, "change its driver"); err != nil {
			return nil, err
		}
	}
	if err := checkDiskClass(v, spec); err != nil {
		return nil, err
	}
	if spec.Fence != old.Fence || spec.Fence == volumespec.FenceDetach && spec.Plugin != old.Plugin {
		if err := checkFence(v, spec); err != nil {
			return nil, err
		}
	}
	changes := []state.Change{state.Put(&state.VolumeClass{Spec: spec})}
	if previous, _ := v.VolumeClass(""); spec.Default && previous.Name != spec.Name {
		previous.Default = false
		changes = append(changes, state.Put(&state.VolumeClass{Spec: previous}))
	}
	return changes, nil
}

// PlanClassRemoval removes a class that nothing uses.
func PlanClassRemoval(v *state.View, name string) ([]state.Change, error) {
	if _, ok := v.VolumeClass(name); !ok {
		return nil, apierr.NotFound("class", name)
	}
	if name == volumespec.DefaultClass {
		return nil, apierr.Invalid(`class %s is built in; change it with "shoal volume class update"`, name)
	}
	return []state.Change{state.Delete(state.KindVolumeClass, name)}, checkClassUnused(v, name, "remove it")
}

func checkClassUnused(v *state.View, name, action string) error {
	for _, c := range v.VolumeClasses() {
		if c.SnapshotClass == name {
			return apierr.Conflict("class %s stores the snapshots of class %s; change its --snapshot-class before you %s", name, c.Name, action)
		}
	}
	for c := range v.VolumeClaims() {
		if c.Spec.Class == name {
			return apierr.Conflict("class %s is in use by claim %s; remove the claim before you %s", name, c.Spec.Name, action)
		}
	}
	for p := range v.PersistentVolumes("") {
		switch {
		case p.Class != name:
		case p.Live():
			return apierr.Conflict("class %s is in use by volume %s; remove the volume before you %s", name, p.Name, action)
		case v.Disk(p.Location.ID) == nil || p.Location.External:
		case p.Phase == volumespec.Trashed:
			return apierr.Conflict(`class %s has the disk of volume %s in the trash; run "shoal volume rm --purge %s" before you %s`, name, p.Name, p.ID, action)
		default:
			return apierr.Conflict(`class %s has the disk of volume %s, which its driver has yet to delete; see "shoal problems" if that lasts`, name, p.Name)
		}
	}
	return nil
}

// PlanVolumeSettings replaces the cluster's defaults for volumes.
func PlanVolumeSettings(v *state.View, s volumespec.Settings) ([]state.Change, error) {
	next := *v.Cluster()
	for _, stack := range s.AcceptNoBackup {
		isKnown := stack == volumespec.AllStacks || slices.Contains(next.AcceptNoBackup, stack) || v.HasStack(stack) || hasVolumeOfStack(v, stack)
		if !isKnown {
			return nil, apierr.NotFound("stack", stack)
		}
	}
	next.OnNodeLoss = s.OnNodeLoss
	next.AcceptNoBackup = slices.Compact(slices.Sorted(slices.Values(s.AcceptNoBackup)))
	return []state.Change{state.Put(&next)}, nil
}

// hasVolumeOfStack reports whether a stack, which may have been removed, has left a volume.
func hasVolumeOfStack(v *state.View, stack string) bool {
	for p := range v.PersistentVolumes("") {
		if owner, _ := rbac.StackOf(v, p); owner == stack && stack != "" {
			return true
		}
	}
	return false
}
