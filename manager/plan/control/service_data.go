package control

import (
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/core/datapath"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// DataCheck refuses a change of a service that would put a second writer on its data, or start it empty in place of that.
// It relies on what tasks have reported about their images, and refuses only what the change itself adds.
type DataCheck struct {
	// Before is the state without the request, and View that with the rest of it.
	Before, View *state.View
	// Old is nil for a new service. Former is the one that it replaces under another name, if any.
	Old, Former *state.Service
	Next        *Proposal
}

// Run returns the first refusal.
func (c DataCheck) Run() error {
	if c.Next.OneOff != nil || c.Next.Spec.TaskTemplate.ContainerSpec == nil {
		return nil
	}
	if err := c.checkReplicas(); err != nil {
		return apierr.At("Mode.Replicated.Replicas", err)
	}
	if err := c.checkPlacement(); err != nil {
		return apierr.At("TaskTemplate.Placement", err)
	}
	for _, check := range []func() error{c.checkOtherWriters, c.checkReplacedData, c.checkAbandonedData} {
		if err := check(); err != nil {
			return apierr.At("TaskTemplate.ContainerSpec.Mounts", err)
		}
	}
	return nil
}

func (a *admission) checkData() error {
	if a.Restored {
		return nil
	}
	return DataCheck{Before: a.view, View: a.view, Old: a.old, Next: &a.Proposal}.Run()
}

// checkReplacedData refuses a spec that gives a path with data an empty volume or directory.
func (c DataCheck) checkReplacedData() error {
	old := c.Old
	if old == nil {
		old = c.Former
	}
	if old == nil || converge.IsJob(&old.Spec) {
		return nil
	}
	for _, was := range binding.DataMounts(c.Before, &old.Spec) {
		volumes := slices.DeleteFunc(was.Volumes(c.Before, &old.Spec), isWithoutData)
		if was.ReadOnly || was.OnNodeLoss == volumespec.Empty || len(volumes) == 0 {
			continue
		}
		if err := c.checkSuccessor(old, was, volumes[0]); err != nil {
			return err
		}
	}
	return nil
}

func isWithoutData(p *state.PersistentVolume) bool { return p.Phase == volumespec.Pending }

// checkSuccessor looks at what the new spec has in place of the mount was, whose data is in p.
func (c DataCheck) checkSuccessor(old *state.Service, was binding.Mount, p *state.PersistentVolume) error {
	spec := &c.Next.Spec
	mounts := spec.TaskTemplate.ContainerSpec.Mounts
	next := binding.DataMounts(c.View, spec)
	if i := slices.IndexFunc(next, func(m binding.Mount) bool { return m.Source == was.Source }); i >= 0 {
		if err := c.checkParts(old, was); err != nil {
			return err
		}
		return c.checkTarget(old, was, next[i])
	}
	if was.Anonymous && old != c.Old {
		return apierr.Conflict("would start empty at %s, because service %s has that data in the anonymous volume %s: keep the old name, "+
			"or mount a named volume there and deploy once before you rename the service", was.Target, old.Spec.Name, p.Name)
	}
	if i := slices.IndexFunc(mounts, func(m mount.Mount) bool { return path.Clean(m.Target) == was.Target }); i >= 0 {
		return c.checkReplacement(old, was, mounts[i])
	}
	isInsideMount := slices.ContainsFunc(mounts, func(m mount.Mount) bool { return datapath.Within(was.Target, path.Clean(m.Target)) })
	_, isTmpfs := query.Deref(c.Next.Run).Tmpfs[was.Target]
	hasOtherData := slices.ContainsFunc(next, func(m binding.Mount) bool { return m.IsPrivate(c.View, spec) })
	stillNeedsPath := was.IsPrivate(c.Before, &old.Spec) && sameRepository(&old.Spec, spec) && (p.Database == "" || !hasOtherData)
	if isInsideMount || isTmpfs || !stillNeedsPath {
		return nil
	}
	return apierr.Conflict("would start empty at %s, because it no longer mounts %s there: mount it again, or %s",
		was.Target, describeData(was), startOver(old, was))
}

// checkParts compares the paths of the bind mounts that lead into one directory's volume, which the new spec still uses.
func (c DataCheck) checkParts(old *state.Service, volume binding.Mount) error {
	if volume.HostPath == "" {
		return nil
	}
	for _, was := range binding.Directories(&old.Spec.TaskTemplate) {
		if was.ReadOnly || binding.TrackedDirectory(c.Before, &old.Spec, was.HostPath) != volume.HostPath {
			continue
		}
		mounts := c.Next.Spec.TaskTemplate.ContainerSpec.Mounts
		i := slices.IndexFunc(mounts, func(m mount.Mount) bool { return path.Clean(m.Target) == was.Target })
		if i < 0 || c.wasMounted(old, datapath.HostDirectory(mounts[i])) {
			continue
		}
		if err := c.checkReplacement(old, was, mounts[i]); err != nil {
			return err
		}
	}
	return nil
}

// wasMounted reports whether a service, or another one of its stack, had a bind mount of dir before the request.
func (c DataCheck) wasMounted(s *state.Service, dir string) bool {
	mountsDir := func(s *state.Service) bool {
		return slices.ContainsFunc(binding.Directories(&s.Spec.TaskTemplate), func(m binding.Mount) bool { return m.HostPath == dir })
	}
	stack := s.Spec.Labels[stackspec.Label]
	return mountsDir(s) || stack != "" && slices.ContainsFunc(slices.Collect(c.Before.ServicesOfStack(stack)), mountsDir)
}

// checkTarget refuses to mount private files elsewhere, unless the program is told so too, or has written there all along.
func (c DataCheck) checkTarget(old *state.Service, was, next binding.Mount) error {
	spec := &c.Next.Spec
	keepsTarget := slices.ContainsFunc(spec.TaskTemplate.ContainerSpec.Mounts, func(m mount.Mount) bool { return path.Clean(m.Target) == was.Target })
	correctsTarget := slices.ContainsFunc(binding.DataMounts(c.Before, &old.Spec), func(m binding.Mount) bool { return m.Anonymous && m.Target == next.Target })
	isSameProgram := sameRepository(&old.Spec, spec) && sameProcess(&old.Spec, spec)
	if was.Anonymous || keepsTarget || correctsTarget || !isSameProgram || !was.IsPrivate(c.Before, &old.Spec) {
		return nil
	}
	return apierr.Conflict("would start empty at %s, because %s moves from there to %s: keep the target, or %s",
		was.Target, describeData(was), next.Target, startOver(old, was))
}

// checkReplacement accepts a mount that has data of its own, inherits the data, or was created for the purpose.
func (c DataCheck) checkReplacement(old *state.Service, was binding.Mount, m mount.Mount) error {
	dir := datapath.HostDirectory(m)
	isCreated := slices.Contains(query.Deref(c.Next.Run).Binds, runspec.Bind{Target: was.Target})
	switch {
	case dir != "" && isCreated && !binding.HasVolume(c.View, binding.DirectoryName(dir)):
		return apierr.Conflict("would start on the empty directory %s, although the data at %s is in %s: mount that again, "+
			"or set bind.create_host_path to false if the directory exists, or %s",
			dir, was.Target, describeData(was), startOver(old, was))
	case m.Type == mount.TypeVolume && m.Source == "":
		return apierr.Conflict("would start on an empty anonymous volume, although the data at %s is in %s: mount that again, or %s",
			was.Target, describeData(was), startOver(old, was))
	case c.startsEmpty(m.Source):
		return c.emptyVolumeError(m.Source, was)
	}
	return nil
}

// startsEmpty reports whether the spec mounts a volume that has no data, and that nobody has created beforehand.
func (c DataCheck) startsEmpty(name string) bool {
	isNew := func(m binding.Mount) bool { return m.Source == name && m.OnNodeLoss != volumespec.Empty }
	return c.Before.VolumeClaim(name) == nil && slices.ContainsFunc(binding.WithoutData(c.View, &c.Next.Spec), isNew)
}

// checkAbandonedData refuses a renamed volume of a service that was removed in between, as with its stack.
func (c DataCheck) checkAbandonedData() error {
	spec := &c.Next.Spec
	if c.Old != nil {
		return nil
	}
	empty := slices.DeleteFunc(binding.WithoutData(c.View, spec), func(m binding.Mount) bool { return m.ReadOnly || !c.startsEmpty(m.Source) })
	if len(empty) == 0 {
		return nil
	}
	for p := range c.View.PersistentVolumes("") {
		if !p.Live() || isWithoutData(p) || p.Target != "" || binding.UsedBy(p, spec) {
			continue
		}
		wasOwn := slices.Contains(p.PrivateTo, spec.Name) || c.wasOfFormerName(p)
		if wasOwn && len(binding.Services(c.View, p)) == 0 {
			return c.emptyVolumeError(empty[0].Source, binding.Mount{Source: p.Name, HostPath: p.HostPath})
		}
	}
	return nil
}

// wasOfFormerName reports whether p was last written by the same image in a removed service of the stack, and is not mounted again.
// "docker stack deploy --prune" removes a renamed service before it creates the new one, so there is no Former.
func (c DataCheck) wasOfFormerName(p *state.PersistentVolume) bool {
	spec := &c.Next.Spec
	stack := spec.Labels[stackspec.Label]
	isOfDockerStack := !c.Next.InStack && stack != ""
	if !isOfDockerStack || converge.IsJob(spec) || p.Unchanged {
		return false
	}
	if slices.ContainsFunc(binding.DataMounts(c.View, spec), func(m binding.Mount) bool { return m.Source == p.Name }) {
		return false
	}
	return slices.ContainsFunc(safeguard.WritersLike(p, spec, c.Next.Run), func(name string) bool {
		return strings.HasPrefix(name, stack+"_") && c.View.ServiceByName(name) == nil
	})
}

func (c DataCheck) emptyVolumeError(name string, was binding.Mount) error {
	create := "shoal volume create "
	keep := "mount that again"
	if stack := c.Next.Spec.Labels[stackspec.Label]; stack != "" {
		create += "--label " + stackspec.Label + "=" + stack + " "
		if was.HostPath == "" {
			keep = "give the volume the key name: " + was.Source
		}
	}
	copyData := `, or stop its writers and copy the data with "` + create + "--from " + was.Source + " " + name + `"`
	if claim := c.View.VolumeClaim(name); claim != nil { // what cannot change later must be as the files have it
		create += "--class " + claim.Spec.Class + " --per " + claim.Spec.Per + " --access " + string(claim.Spec.Access) + " "
		copyData = ""
	}
	return apierr.Conflict(`would start on the new, empty volume %s, although its data is in %s: %s%s; to start empty, first run "%s%[1]s"`,
		name, describeData(was), keep, copyData, create)
}

func describeData(m binding.Mount) string {
	switch {
	case m.HostPath != "":
		return "the directory " + m.HostPath
	case m.Anonymous:
		return "the anonymous volume " + m.Source
	}
	return "volume " + m.Source
}

func startOver(old *state.Service, was binding.Mount) string {
	if was.Anonymous {
		return `mount a named volume there, which takes over the data; to start without it, first run "shoal service rm ` + old.Spec.Name + `"`
	}
	return `to start without the data, first run "shoal service rm ` + old.Spec.Name + `"`
}

func sameRepository(a, b *swarm.ServiceSpec) bool {
	return pin.SameRepository(query.Deref(a.TaskTemplate.ContainerSpec).Image, query.Deref(b.TaskTemplate.ContainerSpec).Image)
}
