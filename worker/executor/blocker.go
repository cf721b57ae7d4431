package executor

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/core/tasktemplate"
	"shoal/internal/host/hostinfo"
)

// RestartBlocker returns why this node does not restart a task that has ended while no manager
// is in charge, or "". Any goroutine may call it.
func (e *Executor) RestartBlocker(t assignment.Task) string {
	switch {
	case t.Job || t.Desired != taskstate.Running || t.Spec == nil || t.Spec.Task.ContainerSpec == nil:
		return "only a manager can start it again"
	case t.Leased():
		return "it has a volume with failover"
	case slices.ContainsFunc(t.Volumes, func(v assignment.Volume) bool { return v.Location.Traits().Attachable }):
		return "only a manager can mount its disk again"
	case hasUntrackedVolume(t):
		return "only a manager can pass its anonymous volume on"
	case !taskstate.Exited(t.Status.State):
		return "it was stopped"
	case !taskstate.AllowsRestart(t.Spec.Task.RestartPolicy, t.Status.State, t.Status.At, historyOf(t)):
		return "its restart policy allows no restart"
	}
	return cmp.Or(sharedData(t), sharedAddress(t), e.missingValue(t))
}

// sharedData names data that a replacement on another node may be writing to.
func sharedData(t assignment.Task) string {
	for _, m := range t.Spec.Task.ContainerSpec.Mounts {
		if !m.ReadOnly && mayBeShared(t, m) {
			return "another node may be writing to " + m.Source
		}
	}
	return ""
}

func mayBeShared(t assignment.Task, m mount.Mount) bool {
	if v := trackedVolume(t, m); v != nil && v.Location.Driver != volumespec.Host {
		return !v.ReadOnly && (!v.Location.Driver.Local() || v.Location.External)
	}
	if m.Type == mount.TypeBind {
		return hostinfo.OnSharedStorage(m.Source)
	}
	if m.Type != mount.TypeVolume {
		return m.Type == mount.TypeCluster
	}
	if o := m.VolumeOptions; o != nil && o.DriverConfig != nil {
		options := o.DriverConfig.Options
		if options["type"] == "tmpfs" {
			return false
		}
		if !volumespec.OnLocalDisk(o.DriverConfig.Name, options) || options["device"] != "" {
			return true
		}
	}
	// Managers track every other named volume, unless the engine has it on remote storage.
	return m.Source != "" && !tasktemplate.RefersTo(m.Source, ".Node", ".Task.ID", ".Task.Name")
}

// sharedAddress names an address on the hosts' own network, which a replacement may have.
func sharedAddress(t assignment.Task) string {
	i := slices.IndexFunc(t.Networks, func(n assignment.TaskNetwork) bool {
		if n.Local != nil && n.Local.ConfigFrom != "" { // only a static address moves
			return slices.ContainsFunc(n.Addrs, netip.Prefix.IsSingleIP)
		}
		return n.Local != nil && len(n.Addrs) > 0
	})
	if i < 0 {
		return ""
	}
	return "another node may be using its address " + t.Networks[i].Addrs[0].Addr().String()
}

// missingValue names a secret that was lost with the memory of an earlier daemon.
func (e *Executor) missingValue(t assignment.Task) string {
	refs, err := references(t)
	if err != nil {
		return err.Error()
	}
	refs, _ = placeArchives(t, refs, t.Spec.Task.ContainerSpec.Mounts)
	for _, ref := range refs {
		switch {
		case e.hasValue(ref.id):
		case ref.archive:
			return "it waits for a manager to send the files of " + ref.target
		default:
			return "it waits for a manager to send " + ref.kind() + " " + ref.name
		}
	}
	return ""
}

func (e *Executor) hasValue(id string) bool {
	if e.cfg.Values == nil {
		return false
	}
	_, ok, _ := e.cfg.Values.Value(id)
	return ok
}
