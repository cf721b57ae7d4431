package kube

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	corev1 "k8s.io/api/core/v1"

	"shoal/api/runspec"
	"shoal/api/volumespec"
)

// mounts converts the volume mounts of a container, and adds their volumes to the task.
func (p *podBuilder) mounts(f field, c *corev1.Container) (out []runspec.VolumeMount) {
	for i, m := range c.VolumeMounts {
		at := f.item("volumeMounts", i)
		volume, readOnly := p.volume(at.at("name"), c, m.Name)
		if volume == nil {
			continue
		}
		subpath := path.Clean(cmp.Or(m.SubPathExpr, m.SubPath))
		if subpath == "." {
			subpath = ""
		} else if !fs.ValidPath(subpath) {
			at.at("subPath").refuse("must be a relative path inside the volume")
		}
		out = append(out, runspec.VolumeMount{
			Volume: volume.Name, Target: path.Join("/", m.MountPath), Subpath: subpath, ExpandSubpath: m.SubPathExpr != "", ReadOnly: m.ReadOnly || readOnly,
		})
		if j := slices.IndexFunc(p.shared.Mounts, func(s mount.Mount) bool { return s.Target == volume.Mount }); j >= 0 {
			shared := &p.shared.Mounts[j]
			shared.ReadOnly = shared.ReadOnly && (m.ReadOnly || readOnly)
			propagate(at.at("mountPropagation"), shared, valueOf(m.MountPropagation))
		}
	}
	return out
}

func propagate(f field, m *mount.Mount, mode corev1.MountPropagationMode) {
	oneOf(f, mode, corev1.MountPropagationNone, corev1.MountPropagationHostToContainer, corev1.MountPropagationBidirectional)
	switch {
	case mode == "" || mode == corev1.MountPropagationNone:
	case m.Type != mount.TypeBind:
		f.warn("no effect: only hostPath volumes propagate mounts")
	case mode == corev1.MountPropagationBidirectional:
		m.BindOptions = &mount.BindOptions{Propagation: mount.PropagationRShared}
	case m.BindOptions == nil:
		m.BindOptions = &mount.BindOptions{Propagation: mount.PropagationRSlave}
	}
}

// volume returns a volume of the pod, or nil. It adds the volume to the task on first use.
func (p *podBuilder) volume(f field, c *corev1.Container, name string) (_ *runspec.Volume, readOnly bool) {
	var source corev1.VolumeSource
	i := slices.IndexFunc(p.spec.Volumes, func(v corev1.Volume) bool { return v.Name == name })
	template := p.workload.claims[name]
	switch {
	case template != nil:
	case i < 0:
		f.refuse("volume %q is not defined: add it to volumes", name)
		return nil, false
	default:
		source, f = p.spec.Volumes[i].VolumeSource, p.podSpec.item("volumes", i)
		readOnly = valueOf(source.PersistentVolumeClaim).ReadOnly || valueOf(source.NFS).ReadOnly
	}
	run := p.service.Run
	if j := slices.IndexFunc(run.Volumes, func(v runspec.Volume) bool { return v.Name == name }); j >= 0 {
		return &run.Volumes[j], readOnly
	}
	v := runspec.Volume{Name: name}
	if stored := cmp.Or(template, p.storage(f, name, &source)); stored != nil {
		v.Mount = p.attach(name, stored)
	} else if v.Directory = p.directory(f, c, &source); v.Directory == nil {
		v.Scratch = scratch(f.at("emptyDir"), valueOf(source.EmptyDir))
	}
	run.Volumes = append(run.Volumes, v)
	return &v, readOnly
}

// storage returns the data behind a volume that outlives the task, or nil.
func (p *podBuilder) storage(f field, name string, s *corev1.VolumeSource) *claim {
	switch {
	case s.PersistentVolumeClaim != nil:
		return p.claimNamed(f.object, s.PersistentVolumeClaim.ClaimName)
	case s.HostPath != nil:
		return hostPath(f.at("hostPath"), s.HostPath)
	case s.NFS != nil:
		return p.nfs(name, s.NFS, nil)
	}
	return nil
}

// attach adds a mount to the task, and returns its target. It is read-only until a container writes to it.
func (p *podBuilder) attach(name string, c *claim) string {
	for _, m := range p.shared.Mounts {
		if m.Type == c.mount.Type && m.Source == c.mount.Source {
			return m.Target
		}
	}
	m := c.mount
	m.Target, m.ReadOnly = runspec.UnmountedPrefix+"volumes/"+name, true
	p.shared.Mounts = append(p.shared.Mounts, m)
	if c.create {
		p.binds = append(p.binds, runspec.Bind{Target: m.Target})
	}
	if c.local && valueOf(p.spec.SecurityContext).FSGroup != nil {
		p.podSpec.at("securityContext.fsGroup").warn("no effect on the local volume %s: set the group of %s on the node", name, m.Source)
	}
	if c.nodes != nil {
		p.nodes = append(p.nodes, c.nodes)
	}
	return m.Target
}

// writesClaim reports whether the task writes to a claim that is not meant to be shared.
func (p *podBuilder) writesClaim() bool {
	return slices.ContainsFunc(p.shared.Mounts, func(m mount.Mount) bool {
		return !m.ReadOnly && slices.ContainsFunc(p.out.Spec.Claims, func(c volumespec.Claim) bool { return c.Name == m.Source && c.Access != volumespec.Many })
	})
}

func scratch(f field, s corev1.EmptyDirVolumeSource) *runspec.Scratch {
	oneOf(f.at("medium"), s.Medium, corev1.StorageMediumMemory)
	out := &runspec.Scratch{Memory: s.Medium == corev1.StorageMediumMemory}
	if s.SizeLimit != nil && out.Memory {
		out.Size = s.SizeLimit.Value()
	} else if s.SizeLimit != nil {
		f.at("sizeLimit").warn("no effect: only a volume with medium Memory is limited")
	}
	return out
}

// directory converts the volumes that consist of given files, and returns nil for others.
func (p *podBuilder) directory(f field, c *corev1.Container, s *corev1.VolumeSource) *runspec.Directory {
	d := &directory{podBuilder: p, container: c, field: f}
	switch {
	case s.Secret != nil:
		d.defaultMode = s.Secret.DefaultMode
		d.addValues(f.at("secret"), p.findValues(secretKind, s.Secret.SecretName), s.Secret.Items, s.Secret.Optional)
	case s.ConfigMap != nil:
		d.defaultMode = s.ConfigMap.DefaultMode
		d.addValues(f.at("configMap"), p.findValues(configMapKind, s.ConfigMap.Name), s.ConfigMap.Items, s.ConfigMap.Optional)
	case s.DownwardAPI != nil:
		d.defaultMode = s.DownwardAPI.DefaultMode
		d.addFields(f.at("downwardAPI"), s.DownwardAPI.Items)
	case s.Projected != nil:
		d.defaultMode = s.Projected.DefaultMode
		for i, source := range s.Projected.Sources {
			d.addProjection(f.at("projected").item("sources", i), source)
		}
	default:
		return nil
	}
	slices.SortFunc(d.files, func(a, b runspec.File) int { return strings.Compare(a.Path, b.Path) })
	return &runspec.Directory{Files: d.files}
}

// directory collects the files of one volume.
type directory struct {
	*podBuilder
	container   *corev1.Container
	field       field
	defaultMode *int32
	files       []runspec.File
}

// add replaces an earlier file with the same path.
func (d *directory) add(file runspec.File, mode *int32) {
	file.Path, file.Mode = path.Clean(file.Path), os.FileMode(valueOf(cmp.Or(mode, d.defaultMode)))&os.ModePerm //nolint:gosec // masked
	if file.Mode == 0 && cmp.Or(mode, d.defaultMode) != nil {
		d.field.warn("files with mode 0 get mode 0644: use 0400 to restrict them")
	}
	d.files = append(slices.DeleteFunc(d.files, func(o runspec.File) bool { return o.Path == file.Path }), file)
}

func (d *directory) addProjection(f field, s corev1.VolumeProjection) {
	switch {
	case s.Secret != nil:
		d.addValues(f.at("secret"), d.findValues(secretKind, s.Secret.Name), s.Secret.Items, s.Secret.Optional)
	case s.ConfigMap != nil:
		d.addValues(f.at("configMap"), d.findValues(configMapKind, s.ConfigMap.Name), s.ConfigMap.Items, s.ConfigMap.Optional)
	case s.DownwardAPI != nil:
		d.addFields(f.at("downwardAPI"), s.DownwardAPI.Items)
	}
}

func (d *directory) addValues(f field, v values, items []corev1.KeyToPath, optional *bool) {
	if len(items) == 0 && v.require(f, "", optional) {
		for _, key := range v.keys() {
			items = append(items, corev1.KeyToPath{Key: key, Path: key})
		}
	}
	for i, item := range items {
		if v.require(f.item("items", i), item.Key, optional) {
			s := d.use(v, item.Key)
			d.add(runspec.File{Path: item.Path, Secret: s.secret, Config: s.config}, item.Mode)
		}
	}
}

func (d *directory) addFields(f field, items []corev1.DownwardAPIVolumeFile) {
	for i, item := range items {
		file := runspec.File{Path: item.Path}
		if at := f.item("items", i); item.FieldRef != nil {
			file.Content, file.Field = d.podField(at.at("fieldRef.fieldPath"), item.FieldRef.FieldPath)
		} else if item.ResourceFieldRef != nil {
			var capacity *runspec.Capacity
			file.Content, capacity = d.resourceField(at.at("resourceFieldRef"), d.container, item.ResourceFieldRef)
			if capacity != nil {
				at.at("resourceFieldRef").warn("the file is empty, because the container has no such limit: set one, or use a variable")
			}
		}
		d.add(file, item.Mode)
	}
}
