package migrate

import (
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/volumespec"
	"shoal/core/tasktemplate"
)

// binding assigns one node's copy of a volume to a replica. Other nodes often have
// outdated copies from tasks that Swarm once placed there.
type binding struct{ volumeID, slot string }

// holdsData reports whether a mount may hold data that only the task's node has.
func holdsData(m mount.Mount) bool {
	switch m.Type {
	case mount.TypeBind:
		return !m.ReadOnly && path.Ext(m.Source) != ".sock"
	case mount.TypeVolume:
		if o := m.VolumeOptions; o != nil && o.DriverConfig != nil && !volumespec.OnLocalDisk(o.DriverConfig.Name, o.DriverConfig.Options) {
			return false
		}
		return m.Source != "" && !tasktemplate.RefersTo(m.Source, ".Task.ID", ".Task.Name")
	default:
		return false
	}
}

// data makes each replica start where its data is: by binding its volumes, or with
// constraints if shoal does not track the data.
func (p *planner) data(s *Service) {
	name, global := s.spec.Name, s.spec.Mode.Global != nil
	renumbered := global || slices.ContainsFunc(s.record.Tasks, func(t replica) bool { return t.Slot > len(s.record.Tasks) })
	var untracked []string
	for _, m := range s.spec.TaskTemplate.ContainerSpec.Mounts {
		switch {
		case tasktemplate.RefersTo(m.Source, ".Service.ID", ".Node.ID") || renumbered && tasktemplate.RefersTo(m.Source, ".Task.Slot"):
			p.refuse(kindService, name, "mount %s would get another name, because IDs and slot numbers change: copy the data to a fixed name first", m.Source)
		case !holdsData(m) || global:
		case m.Type == mount.TypeBind || !p.bind(s, m.Source):
			untracked = append(untracked, m.Source)
		}
	}
	if err := s.checkReturn(); err != nil {
		p.differs(kindService, name, "cannot return to Swarm, also if its group fails, because %v", err)
	}
	if len(untracked) == 0 {
		return
	}
	if s.record.spread() {
		p.differs(kindService, name, "its replicas may exchange nodes, and with them the data in %s", strings.Join(untracked, ", "))
	}
	if added := constrain(&s.spec.ServiceSpec, s.record.pin(p.to.Nodes)...); len(added) > 0 {
		p.differs(kindService, name, "gets the constraint %s to stay with the data in %s", strings.Join(added, ", "), strings.Join(untracked, ", "))
	}
}

// keepsData reports whether the service has replicas with data on their nodes.
func (s *Service) keepsData() bool {
	return s.spec.Mode.Replicated != nil && slices.ContainsFunc(s.spec.TaskTemplate.ContainerSpec.Mounts, holdsData)
}

// checkReturn fails if Swarm could start a replica on a node without its own volume.
func (s *Service) checkReturn() error {
	perReplica := func(m mount.Mount) bool { return holdsData(m) && tasktemplate.RefersTo(m.Source, ".Task.Slot") }
	if s.keepsData() && slices.ContainsFunc(s.spec.TaskTemplate.ContainerSpec.Mounts, perReplica) && !s.record.reproducible(&s.spec.ServiceSpec) {
		return errors.New("Swarm cannot be made to start each replica on the node with its volume") //nolint:staticcheck // a name
	}
	return nil
}

// bind assigns each replica the volume that it has on Swarm, and reports whether
// shoal knows all of them.
func (p *planner) bind(s *Service, source string) bool {
	if tasktemplate.RefersTo(source, ".Node") {
		return false
	}
	if copies := slices.DeleteFunc(slices.Clone(p.to.Volumes), func(v volumespec.Volume) bool { return v.Name != source }); len(s.record.Tasks) == 0 && len(copies) > 1 {
		p.differs(kindService, s.spec.Name, "has no task, and volume %s is on several nodes: choose a copy with 'shoal volume rebind %[1]s@NODE --slot %s.1'", source, s.spec.Name)
	}
	var scope tasktemplate.Scope
	scope.Service.Name, scope.Service.Labels = s.spec.Name, s.spec.Labels
	for i, t := range s.record.Tasks {
		scope.Task.Slot = strconv.Itoa(i + 1)
		name, _ := scope.Expand(source) // shoal refuses an invalid template
		v := find(p.to.Volumes, func(v volumespec.Volume) bool { return v.Name == name && v.Node == t.Node && !v.Claimed })
		if v == nil {
			return false
		}
		s.bindings = append(s.bindings, binding{volumeID: v.ID, slot: s.spec.Name + "." + scope.Task.Slot})
	}
	return true
}
