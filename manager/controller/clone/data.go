package clone

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/confine"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func (p *planner) name(name string) string { return confine.Name(&p.clone, name) }

// Services returns the services of a stack that run in its clones.
func Services(v *state.View, stack string) []*state.Service {
	return slices.DeleteFunc(slices.Collect(v.ServicesOfStack(stack)), func(s *state.Service) bool {
		return s.Leaving || confine.Obstacle(query.StackService(v, s)) != ""
	})
}

func (p *planner) sourceServices() []*state.Service {
	return slices.DeleteFunc(Services(p.view(), p.clone.Source), func(s *state.Service) bool {
		return p.clone.Only != nil && !slices.Contains(p.clone.Only, s.Spec.Name)
	})
}

// surveySource records what later deploys need to know of the source.
func (p *planner) surveySource() error {
	v := p.view()
	c := &p.clone
	c.Directories = nil
	c.ProjectDirectories = nil
	c.Completed = nil
	services := p.sourceServices()
	if len(services) == 0 {
		return apierr.Conflict("stack %s has no service that can be confined: they are privileged, or use namespaces of the host", c.Source)
	}
	for _, s := range services {
		if err := checkMounts(v, s); err != nil {
			return err
		}
		c.Directories = append(c.Directories, directoriesOf(v, s)...)
		c.ProjectDirectories = append(c.ProjectDirectories, s.ProjectDirectories...)
		if !converge.IsJob(&s.Spec) && !query.CompletedAt(v, s).IsZero() {
			c.Completed = append(c.Completed, p.name(s.Spec.Name))
		}
	}
	c.Directories = slices.Compact(slices.Sorted(slices.Values(c.Directories)))
	c.ProjectDirectories = slices.Compact(slices.Sorted(slices.Values(c.ProjectDirectories)))
	return nil
}

// checkMounts refuses the data that has no record, and so no copy.
func checkMounts(v *state.View, s *state.Service) error {
	for _, m := range binding.Mounts(&s.Spec.TaskTemplate) {
		switch {
		case m.Cluster && v.VolumeClaim(m.Source) == nil:
			return apierr.Conflict("service %s mounts %s, which names no single volume: name a claim instead", s.Spec.Name, m.Source)
		case isElsewhere(v, m) && !m.ReadOnly:
			return apierr.Conflict("service %s writes to volume %s, which shoal cannot copy, because a plugin or driver options store it: "+
				"use a plain volume, a bind mount or a claim", s.Spec.Name, m.Source)
		}
	}
	return nil
}

func isElsewhere(v *state.View, m binding.Mount) bool {
	return m.Remote || m.HasOptions || v.HasRemoteVolume(m.Source)
}

// directoriesOf returns the host directories whose volumes a service uses, and those to which it has not written yet.
func directoriesOf(v *state.View, s *state.Service) (dirs []string) {
	isUntracked := func(dir string) bool { // as a file is
		return slices.ContainsFunc(slices.Collect(v.TasksOfService(s.ID)), func(t *state.Task) bool { return slices.Contains(t.UsedBinds, dir) })
	}
	for _, m := range binding.Directories(&s.Spec.TaskTemplate) {
		switch tracked := binding.TrackedDirectory(v, &s.Spec, m.HostPath); {
		case s.Spec.Mode.Global != nil: // its directories belong to the nodes
		case tracked != "":
			dirs = append(dirs, tracked)
		case !m.ReadOnly && !isUntracked(m.HostPath):
			dirs = append(dirs, m.HostPath)
		}
	}
	return dirs
}

// mayHaveUnknownData reports whether a task of the source has a mount that was empty when its node last looked, and so is no volume yet.
func (p *planner) mayHaveUnknownData() bool {
	v := p.view()
	return p.clone.Backup == "" && slices.ContainsFunc(p.sourceServices(), func(s *state.Service) bool {
		anonymous := slices.Collect(v.AnonymousVolumesOfService(s.Spec.Name))
		isUntrackedVolume := func(m mount.Mount) bool {
			isTracked := slices.ContainsFunc(anonymous, func(o *state.PersistentVolume) bool { return o.Target == path.Clean(m.Target) })
			return m.Type == mount.TypeVolume && m.Source == "" && !m.ReadOnly && !isTracked
		}
		isUntrackedDirectory := func(dir string) bool { return !binding.HasVolume(v, binding.DirectoryName(dir)) }
		hasEmptyVolume := func(t *state.Task) bool { return t.HasEmptyVolume && !t.Status.State.Terminal() }
		return query.IsLongRunning(s) && (slices.ContainsFunc(slices.Collect(v.TasksOfService(s.ID)), hasEmptyVolume) ||
			slices.ContainsFunc(s.Spec.TaskTemplate.ContainerSpec.Mounts, isUntrackedVolume) ||
			slices.ContainsFunc(directoriesOf(v, s), isUntrackedDirectory))
	})
}

// originals returns the volumes with the data of the source.
func (p *planner) originals() (volumes []*state.PersistentVolume) {
	v := p.view()
	for _, s := range p.sourceServices() {
		for _, m := range binding.DataMounts(v, &s.Spec) {
			found := m.Volumes(v, &s.Spec)
			if len(found) == 0 { // as for a job, or a service without replicas
				found = slices.DeleteFunc(slices.Collect(v.VolumesNamed(m.Source)), func(o *state.PersistentVolume) bool { return !o.Live() })
			}
			if v.VolumeClaim(m.Source) != nil {
				found = v.VolumesOfClaim(m.Source)
			}
			for _, o := range found {
				isSkipped := o.Phase == volumespec.Pending || isElsewhere(v, m) || p.clone.Backup != "" && !operation.HasBackups(v, o)
				if !isSkipped && !slices.Contains(volumes, o) {
					volumes = append(volumes, o)
				}
			}
		}
	}
	slices.SortFunc(volumes, func(a, b *state.PersistentVolume) int {
		return cmp.Compare(query.VolumeRef(v, a), query.VolumeRef(v, b))
	})
	return volumes
}

// replaceData starts the copy, or the services if there is nothing to copy.
func (p *planner) replaceData() error {
	if err := cmp.Or(p.surveySource(), p.clear()); err != nil { // it may have got further volumes
		return err
	}
	op, err := p.startCopy()
	if err != nil {
		return err
	}
	if op == nil {
		p.clone.DataAt = p.now
		return p.prepare()
	}
	p.clone.Phase = stackspec.CloneCopying
	p.clone.Operation = op.ID
	return p.save()
}

// startCopy returns nil if the source has no data.
func (p *planner) startCopy() (*state.VolumeOperation, error) {
	rules := confine.New(p.view(), &p.clone)
	for _, claim := range p.clone.Pending.Spec.Claims {
		changes, err := control.PlanClaimCreate(p.view(), id.New(), rules.Claim(claim))
		if err := cmp.Or(err, p.put(changes...)); err != nil {
			return nil, fmt.Errorf("volume %s: %w", claim.Name, err)
		}
	}
	p.clone.Volumes = nil
	var copies []operation.VolumeCopy
	for _, original := range p.originals() {
		copies = append(copies, operation.VolumeCopy{Original: original, Copy: p.copyOf(original)})
		p.clone.Volumes = append(p.clone.Volumes, p.name(original.Name))
	}
	if len(copies) == 0 && (p.clone.Backup == "" || p.clone.IsTemporary()) {
		return nil, nil
	}
	volumes := p.volumes(p.view(), id.New(), p.now)
	op, err := volumes.CloneStack(copies, p.clone.Backup)
	if err != nil {
		return nil, err
	}
	return op, p.put(volumes.Changes()...)
}

// copyOf returns the record for the copy of a volume. That of a host directory is a plain volume.
func (p *planner) copyOf(original *state.PersistentVolume) *state.PersistentVolume {
	v := p.view()
	isOfSource := func(service string) bool {
		return query.Deref(v.ServiceByName(service)).Spec.Labels[stackspec.Label] == p.clone.Source
	}
	own := &state.PersistentVolume{
		ID: id.New(), Name: p.name(original.Name), Phase: volumespec.Pending, Replica: original.Replica, Ordinal: original.Ordinal,
		ChecksReplicas: original.ChecksReplicas, Database: original.Database, LeftOut: true,
	}
	if strings.HasPrefix(original.Name, p.clone.Source+"_") {
		own.Target = original.Target
	}
	for _, slot := range original.Slots {
		if isOfSource(strings.TrimSuffix(slot, path.Ext(slot))) {
			own.Slots = append(own.Slots, p.name(slot))
		}
	}
	for _, service := range original.PrivateTo {
		if isOfSource(service) {
			own.PrivateTo = append(own.PrivateTo, p.name(service))
		}
	}
	if claim := v.VolumeClaim(own.Name); claim != nil {
		own = binding.Claimed(v, own, claim, original.Replica)
		own.Location.Size = max(claim.Spec.Size, original.Location.Size)
	}
	return own
}

func (p *planner) awaitData() error {
	op := p.view().VolumeOperation(p.clone.Operation)
	source := query.Deref(p.view().Stack(p.clone.Source))
	switch {
	case op == nil:
		return errors.New("the result of the copy is no longer stored")
	case !op.Done:
		return nil
	case op.Error != "":
		return errors.New("cannot copy the data: " + op.Error)
	case p.clone.Backup == "" && source.Revision != p.clone.SourceRevision && !source.Since.After(op.TakenAt):
		return fmt.Errorf("stack %s was deployed during the copy, so the data may not match the version: clone it again", p.clone.Source)
	}
	p.clone.DataAt = op.TakenAt.UTC()
	for _, part := range op.Parts {
		p.clone.Bytes += part.Bytes
	}
	return p.prepare()
}

// ownVolumes returns the live volumes of a clone: its copies, and those that its services have created.
func ownVolumes(v *state.View, c *state.Clone) (volumes []*state.PersistentVolume) {
	for volume := range v.PersistentVolumes("") {
		if volume.Live() && owns(v, c, volume.Name, volume) {
			volumes = append(volumes, volume)
		}
	}
	return volumes
}

func ownClaims(v *state.View, c *state.Clone) (claims []*state.VolumeClaim) {
	for claim := range v.VolumeClaims() {
		if owns(v, c, claim.Spec.Name, claim) {
			claims = append(claims, claim)
		}
	}
	return claims
}

// owns goes by the name, unless another stack has a better claim to that.
func owns(v *state.View, c *state.Clone, name string, o state.Object) bool {
	if !strings.HasPrefix(name, c.Stack+"_") {
		return false
	}
	stack, _ := rbac.StackOf(v, o)
	return stack == c.Stack || len(stack) < len(c.Stack) || !v.HasStack(stack)
}

// isBusy reports whether an operation or a reachable task still has one of the volumes.
func isBusy(v *state.View, volumes []*state.PersistentVolume) bool {
	isReachable := func(t *state.Task) bool { return v.Service(t.ServiceID) == nil && !binding.Down(v.Node(t.NodeID)) }
	return slices.ContainsFunc(volumes, func(volume *state.PersistentVolume) bool {
		return volume.Operation != "" || slices.ContainsFunc(slices.Collect(v.TasksOfVolume(volume.ID)), isReachable)
	})
}

// clear moves the volumes of the clone to the trash. Those of a temporary one are deleted.
func (p *planner) clear() error {
	v := p.view()
	policy := volumespec.ReclaimTrash
	if p.clone.IsTemporary() {
		policy = volumespec.ReclaimDelete
	}
	var changes []state.Change
	for _, volume := range ownVolumes(v, &p.clone) {
		if users := binding.Services(v, volume); len(users) > 0 && !p.clone.IsTemporary() {
			return apierr.Conflict("volume %s is in use by service %s, which is not part of the clone: remove that mount first", volume.Name, users[0].Spec.Name)
		}
		var claim *volumespec.Claim
		if stored := v.ClaimOf(volume); stored != nil {
			claim = &stored.Spec
		}
		changes = append(changes, control.Reclaim(volume, policy, claim, "replaced by a new clone", p.now))
	}
	for _, claim := range ownClaims(v, &p.clone) {
		changes = append(changes, state.Delete(state.KindVolumeClaim, claim.Key()))
	}
	return p.put(changes...)
}

// forget removes the record of a removed clone together with its copies of secrets and variables, once its volumes are gone.
func (p *planner) forget() error {
	v := p.view()
	c := &p.clone
	isLive := func(name string) bool {
		return slices.ContainsFunc(slices.Collect(v.VolumesNamed(name)), (*state.PersistentVolume).Live)
	}
	if v.HasStack(c.Stack) || !c.IsTemporary() && slices.ContainsFunc(c.Volumes, isLive) {
		return nil
	}
	changes := []state.Change{state.Delete(state.KindClone, c.Stack)}
	if c.IsTemporary() {
		if isBusy(v, ownVolumes(v, c)) {
			return nil
		}
		if err := p.clear(); err != nil {
			return err
		}
		changes = append(changes, failuresOf(v, c.Stack)...)
	}
	for secret := range v.GeneratedSecrets(c.Stack) {
		if len(slices.Collect(v.ServicesUsing(secret.ID))) == 0 {
			changes = append(changes, state.Delete(state.KindSecret, secret.ID))
		}
	}
	if v.KeptInputs(c.Stack) != nil {
		changes = append(changes, state.Delete(state.KindKeptInputs, c.Stack))
	}
	return p.put(changes...)
}

func failuresOf(v *state.View, stack string) (removals []state.Change) {
	for f := range v.Failures() {
		if f.Record.Stack == stack {
			removals = append(removals, state.Delete(state.KindFailure, f.Key()))
		}
	}
	return removals
}
