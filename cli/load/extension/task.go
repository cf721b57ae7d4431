package extension

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
)

// This file builds a service whose tasks have several containers, or volumes that the
// worker assembles. Everything that a container uses is added to the service.

// TaskBuilder is a service that is being built. It must have a ContainerSpec and a Run.
type TaskBuilder struct{ *stackspec.Service }

func (t TaskBuilder) main() *swarm.ContainerSpec { return t.TaskTemplate.ContainerSpec }

// digest returns a short name that depends only on a value.
func digest(value any) string {
	return fmt.Sprintf("%.4x", sha256.Sum256(fmt.Appendf(nil, "%v", value)))
}

// UseSecret makes a secret available to the task, and returns the target that refers to it.
func (t TaskBuilder) UseSecret(name string) string {
	return t.addSecret(name, swarm.SecretReferenceFileTarget{UID: "0", GID: "0"})
}

// UseConfig is like UseSecret.
func (t TaskBuilder) UseConfig(name string) string {
	return t.addConfig(name, swarm.SecretReferenceFileTarget{UID: "0", GID: "0"})
}

func unmounted(dir, name string, owner swarm.SecretReferenceFileTarget) swarm.SecretReferenceFileTarget {
	owner.Name, owner.Mode = runspec.UnmountedPrefix+dir+"/"+name, 0o444
	if owner.UID != "0" || owner.GID != "0" {
		owner.Name += "-" + owner.UID + "-" + owner.GID
	}
	return owner
}

func (t TaskBuilder) addSecret(name string, owner swarm.SecretReferenceFileTarget) string {
	c, file := t.main(), unmounted("secrets", name, owner)
	if !slices.ContainsFunc(c.Secrets, func(r *swarm.SecretReference) bool { return r.File.Name == file.Name }) {
		c.Secrets = append(c.Secrets, &swarm.SecretReference{SecretName: name, File: &file})
	}
	return file.Name
}

func (t TaskBuilder) addConfig(name string, owner swarm.SecretReferenceFileTarget) string {
	c, file := t.main(), swarm.ConfigReferenceFileTarget(unmounted("configs", name, owner))
	if !slices.ContainsFunc(c.Configs, func(r *swarm.ConfigReference) bool { return r.File.Name == file.Name }) {
		c.Configs = append(c.Configs, &swarm.ConfigReference{ConfigName: name, File: &file})
	}
	return file.Name
}

// add adds a volume unless the task has one of that name, and returns the task's volume.
func (t TaskBuilder) add(v runspec.Volume) *runspec.Volume {
	i := slices.IndexFunc(t.Run.Volumes, func(o runspec.Volume) bool { return o.Name == v.Name })
	if i < 0 {
		i, t.Run.Volumes = len(t.Run.Volumes), append(t.Run.Volumes, v)
	}
	return &t.Run.Volumes[i]
}

// UseScratch returns the name of a scratch volume. Its options need to be given only once.
func (t TaskBuilder) UseScratch(name string, options runspec.Scratch) (string, error) {
	switch v := t.add(runspec.Volume{Name: name, Scratch: &options}); {
	case v.Scratch == nil:
		return name, fmt.Errorf("the name %s is reserved: choose another", name)
	case *v.Scratch == runspec.Scratch{}:
		v.Scratch = &options
	case options != runspec.Scratch{} && options != *v.Scratch:
		return name, fmt.Errorf("scratch volume %s has other options elsewhere: give memory and size only once", name)
	}
	return name, nil
}

// UseFiles returns the name of a directory with these files.
func (t TaskBuilder) UseFiles(files []runspec.File) string {
	return t.add(runspec.Volume{Name: "files-" + digest(files), Directory: &runspec.Directory{Files: files}}).Name
}

// UseMount returns the name of a volume for the source of a mount. It reuses a mount of the
// service that gives the same access.
func (t TaskBuilder) UseMount(m mount.Mount) string {
	c := t.main()
	i := slices.IndexFunc(c.Mounts, func(o mount.Mount) bool {
		return o.Type == m.Type && o.Source == m.Source && subpath(o) == "" && (m.ReadOnly || !o.ReadOnly || runspec.Unmounted(o.Target))
	})
	if i < 0 {
		if m.Target = runspec.UnmountedPrefix + "volumes/" + digest(m.Source); subpath(m) != "" {
			options := *m.VolumeOptions
			options.Subpath, m.VolumeOptions = "", &options
		}
		i, c.Mounts = len(c.Mounts), append(c.Mounts, m)
	}
	c.Mounts[i].ReadOnly = c.Mounts[i].ReadOnly && m.ReadOnly
	return t.add(runspec.Volume{Name: "mount-" + digest(c.Mounts[i].Target), Mount: c.Mounts[i].Target}).Name
}

func subpath(m mount.Mount) string {
	if m.VolumeOptions == nil {
		return ""
	}
	return m.VolumeOptions.Subpath
}

// Finish orders what the containers added, and removes a Run that has no options.
func (t TaskBuilder) Finish() {
	c := t.main()
	slices.SortStableFunc(c.Mounts, func(a, b mount.Mount) int { return compareAdded(a.Target, b.Target) })
	slices.SortStableFunc(c.Secrets, func(a, b *swarm.SecretReference) int { return compareAdded(a.File.Name, b.File.Name) })
	slices.SortStableFunc(c.Configs, func(a, b *swarm.ConfigReference) int { return compareAdded(a.File.Name, b.File.Name) })
	slices.SortFunc(t.Run.Volumes, func(a, b runspec.Volume) int { return cmp.Compare(a.Name, b.Name) })
	if reflect.ValueOf(*t.Run).IsZero() {
		t.Run = nil
	}
}

// compareAdded sorts unmounted targets last, and leaves the order of the others.
func compareAdded(a, b string) int {
	key := func(target string) string {
		if runspec.Unmounted(target) {
			return target
		}
		return ""
	}
	return cmp.Compare(key(a), key(b))
}

// reserve adds the reservations of a further container to those of the task.
func (t TaskBuilder) reserve(r *swarm.Resources) {
	if r == nil {
		return
	}
	sum := *cmp.Or(t.TaskTemplate.Resources.Reservations, &swarm.Resources{})
	sum.NanoCPUs, sum.MemoryBytes = sum.NanoCPUs+r.NanoCPUs, sum.MemoryBytes+r.MemoryBytes
	sum.GenericResources = slices.Clone(sum.GenericResources)
	for _, g := range r.GenericResources {
		sum.GenericResources = addGeneric(sum.GenericResources, g)
	}
	t.TaskTemplate.Resources.Reservations = &sum
}

// addGeneric adds g to a list, which can have only one count of each kind.
func addGeneric(list []swarm.GenericResource, g swarm.GenericResource) []swarm.GenericResource {
	for i, earlier := range list {
		if a, b := earlier.DiscreteResourceSpec, g.DiscreteResourceSpec; a != nil && b != nil && a.Kind == b.Kind {
			list[i].DiscreteResourceSpec = &swarm.DiscreteGenericResource{Kind: a.Kind, Value: a.Value + b.Value}
			return list
		}
	}
	return append(list, g)
}
