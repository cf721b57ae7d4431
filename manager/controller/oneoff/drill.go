package oneoff

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/core/datapath"
	"shoal/manager/plan/confine"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// Drill is a task that starts on restored copies of a replica's volumes, and can affect nothing else.
type Drill struct {
	ID        string // of the volume operation, which removes the service
	ServiceID string // of the temporary service
	NodeID    string
	Slot      int
	// Scratch has the names of the copies, by those of the volumes.
	Scratch map[string]string
	// Dependencies is the clone that has the services which the task needs. Without one, it has no network.
	Dependencies *state.Clone
}

// PlanDrill creates the temporary service for a restore drill of parent.
func PlanDrill(v *state.View, parent *state.Service, d Drill, now time.Time) ([]state.Change, error) {
	spec, err := copySpec(v, parent, "-verify-", d.ServiceID)
	if err != nil {
		return nil, err
	}
	spec.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(1))}
	slot := max(d.Slot, 1)
	useSlot(&spec, slot)
	useDataOf(&spec.TaskTemplate, parent, &state.Task{Slot: slot})
	spec.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.id==" + d.NodeID}}
	disconnect(&spec, slot)
	if d.Dependencies != nil {
		confine.New(v, d.Dependencies).Join(&spec, parent)
	}
	replaceMounts(&spec, d.Scratch)
	if err := validate.CheckSpec(&spec); err != nil {
		return nil, err
	}
	return propose(parent, d.ServiceID, spec, state.OneOff{DrillID: d.ID}, now).Accept(v, nil)
}

// disconnect leaves only the loopback interface, and no way to the host or the cluster. The hostname
// stays, because some databases store it.
func disconnect(spec *api.ServiceSpec, slot int) {
	c := spec.TaskTemplate.ContainerSpec
	run := spec.Run
	hostname := c.Hostname
	if run.Identity != "" {
		hostname = run.Identity + "-" + strconv.Itoa(slot-1)
	}
	removeTraffic(spec)
	spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "none"}}
	c.Hostname = cmp.Or(hostname, "verify")
	if !strings.Contains(c.Hostname, "{{") {
		c.Hosts = append(c.Hosts, "127.0.0.1 "+c.Hostname)
	}
	delete(spec.Labels, assignment.SocketLabel)
	delete(c.Labels, assignment.SocketLabel)
	run.Devices = nil
	run.PidMode = ""
	run.UTSMode = ""
	if run.IpcMode.IsHost() {
		run.IpcMode = ""
	}
	run.PreStop = nil
}

// replaceMounts puts the copies in place of their volumes, and empty directories in place of other
// writable ones. Paths of the host become read-only, and sockets are left out.
func replaceMounts(spec *api.ServiceSpec, scratch map[string]string) {
	c := spec.TaskTemplate.ContainerSpec
	removed := map[string]bool{} // by target
	for i := range c.Mounts {
		m := &c.Mounts[i]
		isVolume := m.Type == mount.TypeVolume || m.Type == mount.TypeCluster
		options := query.Deref(m.VolumeOptions)
		switch {
		case isVolume && scratch[m.Source] != "":
			*m = mount.Mount{
				Type: mount.TypeVolume, Source: scratch[m.Source], Target: m.Target, ReadOnly: m.ReadOnly,
				VolumeOptions: &mount.VolumeOptions{NoCopy: options.NoCopy, Subpath: options.Subpath},
			}
		case isVolume && !m.ReadOnly:
			*m = mount.Mount{Type: mount.TypeVolume, Target: m.Target}
			removed[m.Target] = runspec.Unmounted(m.Target)
		case m.Type == mount.TypeBind:
			m.ReadOnly = true
			removed[m.Target] = datapath.MayHaveSocket(m.Source)
		}
	}
	c.Mounts = slices.DeleteFunc(c.Mounts, func(m mount.Mount) bool { return removed[m.Target] })
	for i, volume := range spec.Run.Volumes {
		if removed[volume.Mount] {
			spec.Run.Volumes[i] = runspec.Volume{Name: volume.Name, Scratch: &runspec.Scratch{}}
		}
	}
	// Nothing is to be created on the host.
	spec.Run.Binds = slices.DeleteFunc(spec.Run.Binds, func(b runspec.Bind) bool { return b.Archive == "" })
}
