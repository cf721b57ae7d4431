package operation

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/core/tasktemplate"
	"shoal/manager/plan/query"
	"shoal/manager/remote/image"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// requirements are what a node must have to start a task of one revision.
type requirements struct {
	nodeID, host, service string
	images                []assignment.Prepull
	binds                 []string // sources
}

// key stays the same across deploys that change only other settings or the credentials.
func (r requirements) key() string {
	parts := []string{r.nodeID, r.host, r.service}
	for _, i := range r.images {
		parts = append(parts, i.Image, i.ImageID, i.Platform, i.Policy)
	}
	return fmt.Sprintf("%q %q", parts, r.binds)
}

// failoverRequirements returns what the node of a volume's standby copy needs for a failover, or on shared storage its spare nodes.
func failoverRequirements(v *state.View, p *state.PersistentVolume) (list []requirements) {
	for _, spare := range binding.Spares(v, p) {
		if spare.Node != nil {
			list = append(list, requirementsOf(v, spare.Service, p, spare.Node)...)
		}
	}
	standby := standbyCopy(v, p.ID, standbyComplete)
	if standby == nil || standby.Location.NodeID == p.Location.NodeID || !ready(v.Node(standby.Location.NodeID)) {
		return list
	}
	for _, s := range binding.FailoverServices(v, p) {
		list = append(list, requirementsOf(v, s, p, v.Node(standby.Location.NodeID))...)
	}
	return list
}

// moveRequirements returns what the target of a move needs for the tasks that the move stops.
func moveRequirements(v *state.View, op *state.VolumeOperation) (list []requirements) {
	for _, part := range op.Parts {
		p, target := v.PersistentVolume(part.VolumeID), v.Node(part.To.NodeID)
		for t := range v.TasksOfVolume(part.VolumeID) {
			s := v.Service(t.ServiceID)
			isServing := t.Status.State == taskstate.Running && t.Desired == taskstate.Running
			if isServing && s != nil && p != nil && target != nil {
				list = append(list, requirementsOf(v, s, p, target)...)
			}
		}
	}
	return list
}

// requirementsOf covers the current revision of a service, and the one that a partition keeps a volume's slot on.
func requirementsOf(v *state.View, s *state.Service, p *state.PersistentVolume, n *state.Node) (list []requirements) {
	slot := slotOn(p, s)
	numbers := []uint64{s.Revision}
	for t := range v.TasksOfSlot(s.ID, slot) {
		if v.Partitioned(s, slot) && t.Desired <= taskstate.Running && !slices.Contains(numbers, t.Revision) {
			numbers = append(numbers, t.Revision)
		}
	}
	var scope tasktemplate.Scope
	scope.Service.ID = s.ID
	scope.Service.Name = s.Spec.Name
	scope.Service.Labels = s.Spec.Labels
	scope.Node.ID = n.ID
	scope.Node.Hostname = n.Description.Hostname
	scope.Node.Platform = n.Description.Platform
	scope.Task.Slot = strconv.Itoa(slot)
	for _, number := range numbers {
		if r := v.Revision(s.ID, number); r != nil {
			list = append(list, requirements{
				nodeID: n.ID, host: v.Hostname(n.ID), service: s.Spec.Name, images: image.Required(r),
				binds: bindSources(v, r, scope),
			})
		}
	}
	return list
}

// slotOn returns a slot of a service that uses a volume.
func slotOn(p *state.PersistentVolume, s *state.Service) int {
	for _, key := range p.Slots {
		replica, isOwn := strings.CutPrefix(key, s.Spec.Name+".")
		if slot, err := strconv.Atoi(replica); isOwn && err == nil {
			return slot
		}
	}
	return 1
}

// bindSources returns the paths without which a node rejects a task that replaces another.
func bindSources(v *state.View, r *state.Revision, scope tasktemplate.Scope) (sources []string) {
	for _, m := range query.Deref(r.Spec.TaskTemplate.ContainerSpec).Mounts {
		dir := binding.TrackedDirectory(v, &r.Spec, path.Clean(m.Source))
		isTracked := dir != "" && !binding.IsOnEveryNode(v, binding.DirectoryName(dir)) // its data comes with the task, or holds it back
		if m.Type != mount.TypeBind || isTracked || isProvided(v, r, m) || tasktemplate.RefersTo(m.Source, ".Task.ID", ".Task.Name") {
			continue
		}
		if source, err := scope.Expand(m.Source); err == nil {
			sources = append(sources, source)
		}
	}
	return sources
}

// isProvided reports whether a node supplies the source of a bind mount if it is missing. It does
// not create a directory that earlier tasks of a replicated service have used; see Task.UsedBinds.
func isProvided(v *state.View, r *state.Revision, m mount.Mount) bool {
	isSocket := m.Source == "/var/run/docker.sock" || m.Source == "/run/docker.sock"
	if isSocket || query.Deref(m.BindOptions).CreateMountpoint || strings.HasPrefix(m.Source, stackspec.ShippedSource) {
		return true
	}
	return slices.ContainsFunc(query.Deref(r.Run).Binds, func(b runspec.Bind) bool {
		isShipped := b.Archive != "" && m.ReadOnly
		isCreated := b.Archive == "" && (r.Spec.Mode.Replicated == nil || !mayHaveData(v, r.ServiceID, m.Source) || strings.Contains(m.Source, "{{"))
		return b.Target == path.Clean(m.Target) && (isShipped || isCreated)
	})
}

// mayHaveData reports whether a service may have data in a host directory that has no record.
func mayHaveData(v *state.View, serviceID, source string) bool {
	for t := range v.TasksOfService(serviceID) {
		isUnreported := t.NodeID != "" && !binding.ReportsStorage(v, t.NodeID)
		if isUnreported || slices.Contains(t.UsedBinds, path.Clean(source)) {
			return true
		}
	}
	return false
}
