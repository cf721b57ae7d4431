package confine

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/datapath"
	"shoal/internal/text/lazyregexp"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
)

var serviceNameTemplate = lazyregexp.New(`\{\{ *\.Service\.Name *\}\}`)

// Claim returns the claim that stands in for another. A disk is replaced by the storage of its snapshots, because it would be billed.
func (r *Rules) Claim(c volumespec.Claim) volumespec.Claim {
	own := volumespec.Claim{Name: r.name(c.Name), Labels: r.labels(c.Labels), Size: c.Size, Class: c.Class, Access: c.Access, Per: c.Per, Owner: c.Owner}
	own.Labels[volumespec.LabelBackup] = "false"
	if class, _ := r.view.VolumeClass(c.Class); class.Traits().Attachable {
		own.Class = cmp.Or(class.SnapshotClass, volumespec.DefaultClass)
		if own.Access.IsMultiNode() {
			own.Access = volumespec.SingleNode
		}
	}
	return own
}

// confineMounts gives a service the clone's own volumes. Other paths of the host become read-only, and sockets are left out.
func (r *Rules) confineMounts(s *stackspec.Service) {
	c := s.TaskTemplate.ContainerSpec
	var mounts []mount.Mount
	var replaced, removed []string // targets
	for _, m := range c.Mounts {
		source := path.Clean(m.Source)
		dir := r.directoryOf(s, m)
		switch {
		case m.Type == mount.TypeVolume || m.Type == mount.TypeCluster:
			m = r.volumeMount(s.Name, m)
		case m.Type != mount.TypeBind:
		case dir != "":
			options := &mount.VolumeOptions{NoCopy: true, Subpath: strings.TrimPrefix(source[len(dir):], "/")}
			m = r.volumeMount(s.Name, mount.Mount{Type: mount.TypeVolume, Source: binding.DirectoryName(dir), Target: m.Target, ReadOnly: m.ReadOnly, VolumeOptions: options})
			replaced = append(replaced, path.Clean(m.Target))
		case datapath.MayHaveSocket(source):
			r.note(s.Name, "%s is not mounted", m.Source)
			removed = append(removed, path.Clean(m.Target))
			continue
		case !m.ReadOnly:
			r.note(s.Name, "%s is read-only", m.Source)
			m.ReadOnly = true
			m.BindOptions = nil
		}
		mounts = append(mounts, m)
	}
	c.Mounts = mounts
	s.Run.Volumes = slices.Clone(s.Run.Volumes)
	for i, volume := range s.Run.Volumes {
		if volume.Mount != "" && slices.Contains(removed, path.Clean(volume.Mount)) {
			s.Run.Volumes[i] = runspec.Volume{Name: volume.Name, Scratch: &runspec.Scratch{}}
		}
	}
	*s = stackspec.WithoutBinds(*s, func(b runspec.Bind) bool { return slices.Contains(slices.Concat(replaced, removed), b.Target) })
}

// directoryOf returns the host directory whose copy has the source of a bind mount, or "". One that the mount would create counts too.
func (r *Rules) directoryOf(s *stackspec.Service, m mount.Mount) (dir string) {
	source := datapath.HostDirectory(m)
	if source == "" {
		return ""
	}
	for _, candidate := range r.clone.Directories {
		if datapath.Within(source, candidate) && len(candidate) > len(dir) {
			dir = candidate
		}
	}
	isCreated := slices.Contains(s.Run.Binds, runspec.Bind{Target: path.Clean(m.Target)})
	if dir == "" && isCreated && !m.ReadOnly {
		return source
	}
	return dir
}

// volumeMount leaves remote storage to a service that only reads it.
func (r *Rules) volumeMount(service string, m mount.Mount) mount.Mount {
	options := query.Deref(m.VolumeOptions)
	driver := query.Deref(options.DriverConfig)
	isElsewhere := driver.Options["type"] != "tmpfs" && (driver.Options["device"] != "" || !volumespec.OnLocalDisk(driver.Name, driver.Options))
	if m.ReadOnly && (isElsewhere || r.view.HasRemoteVolume(m.Source)) {
		return m
	}
	if isElsewhere {
		r.note(service, "the volume at %s is a new one, without its driver options", m.Target)
		options.DriverConfig = nil
	}
	if m.Source != "" {
		m.Source = r.name(serviceNameTemplate.ReplaceAllString(m.Source, SourceName(r.clone, service)))
	}
	if m.Type == mount.TypeVolume {
		options.Labels = r.labels(options.Labels)
		options.Labels[volumespec.LabelBackup] = "false"
		m.VolumeOptions = &options
	}
	return m
}
