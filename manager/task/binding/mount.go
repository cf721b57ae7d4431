// Package binding decides which data the mounts of a task refer to, and so on which
// nodes the task can run. It is pure: the scheduler commits its changes together with
// the placement, and explanations, operations and the API reuse its rules.
//
// A slot returns to the volume that it was bound to, or waits for it. Bindings use the
// service's name, so they survive its removal.
package binding

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/tasktemplate"
	"shoal/raftstore/state"
)

// groupPrefix marks the source of a cluster mount that accepts any claim of a group.
const groupPrefix = "group:"

// Mount is a volume that a task spec mounts, at one target or several.
type Mount struct {
	Source     string
	Target     string // the first
	HostPath   string // set for a bind mount
	IsPart     bool   // it has only a part of that directory, so it may leave the volume but not empty it
	Anonymous  bool
	Cluster    bool // it requires a claim
	ReadOnly   bool
	Remote     bool // the engine mounts it from elsewhere, so it is not tracked
	HasOptions bool // the mount names the device that holds the data
	Shareable  bool
	OnNodeLoss string
	Stack      string // that defines the volume; empty for an external one
}

// Mounts returns the named volumes of a spec that can outlive a task. Templates in
// their sources are not expanded.
func Mounts(spec *swarm.TaskSpec) (mounts []Mount) {
	if spec.ContainerSpec == nil {
		return nil
	}
	for _, m := range spec.ContainerSpec.Mounts {
		if next, ok := mountOf(m, spec.ContainerSpec.Labels); ok {
			mounts = merge(mounts, next)
		}
	}
	return mounts
}

// merge adds a mount to a list that has each source once.
func merge(mounts []Mount, next Mount) []Mount {
	i := slices.IndexFunc(mounts, func(m Mount) bool { return m.Source == next.Source })
	if i < 0 {
		return append(mounts, next)
	}
	mounts[i].ReadOnly = mounts[i].ReadOnly && next.ReadOnly
	mounts[i].IsPart = mounts[i].IsPart && next.IsPart
	return mounts
}

// withLabels applies the labels of a volume, or those of a container, which stand in for them where a mount has none.
func (m Mount) withLabels(labels map[string]string) Mount {
	if isShareable, err := strconv.ParseBool(labels[volumespec.LabelShareable]); err == nil {
		m.Shareable = isShareable
	}
	m.OnNodeLoss = cmp.Or(labels[volumespec.LabelOnNodeLoss], m.OnNodeLoss)
	return m
}

func mountOf(m mount.Mount, containerLabels map[string]string) (Mount, bool) {
	named := (m.Type == mount.TypeVolume || m.Type == mount.TypeCluster) && m.Source != ""
	if !named || tasktemplate.RefersTo(m.Source, ".Task.ID", ".Task.Name") {
		return Mount{}, false
	}
	out := Mount{Source: m.Source, Target: path.Clean(m.Target), Cluster: m.Type == mount.TypeCluster, ReadOnly: m.ReadOnly}
	out.Shareable = out.withLabels(containerLabels).Shareable // only its own label makes a named volume a cache
	o := m.VolumeOptions
	if o == nil {
		return out, true
	}
	out = out.withLabels(o.Labels)
	out.Stack = o.Labels[stackspec.Label]
	if d := o.DriverConfig; d != nil {
		out.Remote, out.HasOptions = !volumespec.OnLocalDisk(d.Name, d.Options), d.Options["device"] != ""
		return out, d.Options["type"] != "tmpfs"
	}
	return out, true
}

// Exclusive returns a volume that two tasks of one slot must not mount at once, or "". Tasks
// may overlap on a host directory, unless an image expects to have it to itself.
func Exclusive(v *state.View, spec *swarm.ServiceSpec) string {
	for _, m := range DataMounts(v, spec) {
		isPrivate := func(p *state.PersistentVolume) bool { return len(p.PrivateTo) > 0 }
		mayOverlap := m.HostPath != "" && !slices.ContainsFunc(Copies(v, m.Source), isPrivate)
		if !mayOverlap && m.exclusive(v.VolumeClaim(m.Source)) {
			return m.Source
		}
	}
	return UnwrittenVolume(v, spec)
}

func (m Mount) exclusive(claim *state.VolumeClaim) bool {
	if claim != nil {
		switch claim.Spec.Access {
		case volumespec.SingleWriter:
			return true
		case volumespec.OneWriter:
			return !m.ReadOnly
		case volumespec.Many, volumespec.ReadOnly:
			return false
		case volumespec.SingleNode:
		}
	}
	return !m.ReadOnly && !m.Shareable
}

// slot identifies the place of a task independently of the service's ID.
type slot struct {
	service string
	replica string // the slot number, or the node ID of a global service
}

// jobReplica takes the place of the slot number for a replicated job, whose tasks all use one copy.
const jobReplica = "job"

// ReplicaOf returns the slot number or node ID of a replica that is bound to p, or "".
func ReplicaOf(p *state.PersistentVolume) string {
	for _, key := range p.Slots {
		if replica := parseSlot(key).replica; replica != jobReplica {
			return replica
		}
	}
	return ""
}

func (s slot) String() string { return s.service + "." + s.replica }

// number is 0 for a slot that has none.
func (s slot) number() int {
	number, _ := strconv.Atoi(s.replica)
	return number
}

func parseSlot(key string) slot {
	i := strings.LastIndexByte(key, '.')
	return slot{key[:max(i, 0)], key[i+1:]}
}

func slotOf(spec *swarm.ServiceSpec, t *state.Task) slot {
	if isGlobal(spec) {
		return slot{spec.Name, t.NodeID}
	}
	return slot{spec.Name, strconv.Itoa(t.Slot)}
}

// slotKey returns the SERVICE.SLOT under which the volumes of a task in s are bound.
func slotKey(spec *swarm.ServiceSpec, s slot) string {
	if spec.Mode.ReplicatedJob != nil {
		s.replica = jobReplica
	}
	return s.String()
}

func stackOf(spec *swarm.ServiceSpec) string { return spec.Labels[stackspec.Label] }

func replicas(spec *swarm.ServiceSpec) int {
	if r := spec.Mode.Replicated; r != nil && r.Replicas != nil {
		return int(*r.Replicas) //nolint:gosec // the API bounds it
	}
	return 1
}

// trackedMounts returns the mounts of a task that refer to tracked data, with templates
// expanded. A name that depends on the node says that each node has its own data.
func trackedMounts(v *state.View, spec *swarm.ServiceSpec, t *state.Task) (mounts []Mount) {
	var scope tasktemplate.Scope
	scope.Service.ID, scope.Service.Name, scope.Service.Labels = t.ServiceID, spec.Name, spec.Labels
	scope.Task.Slot = slotOf(spec, t).replica
	if spec.Mode.ReplicatedJob != nil && t.Slot == 0 {
		scope.Task.Slot = "" // workers use their node's ID for slot 0
	}
	for _, m := range Mounts(&spec.TaskTemplate) {
		if tasktemplate.RefersTo(m.Source, ".Node") || scope.Task.Slot == "" && tasktemplate.RefersTo(m.Source, ".Task.Slot") {
			continue
		}
		source, err := scope.Expand(m.Source) // the worker reports an error
		m.Source = source
		known := slices.ContainsFunc(mounts, func(o Mount) bool { return o.Source == source })
		if err == nil && source != "" && !known && m.tracked(v) {
			mounts = append(mounts, m)
		}
	}
	return mounts
}

// tracked reports whether the mount's data can be on a node. A volume that was created on
// remote storage beforehand has no options in the mount, so only the nodes know.
func (m Mount) tracked(v *state.View) bool {
	return m.Cluster || v.VolumeClaim(m.Source) != nil || !m.Remote && (!v.HasRemoteVolume(m.Source) || len(Copies(v, m.Source)) > 0)
}

// startsEmpty reports whether a task may continue on an empty volume instead of waiting.
func (m Mount) startsEmpty(v *state.View, claim *state.VolumeClaim) bool {
	return m.allowsEmpty(v, claim) && !v.Cluster().Rebuilding
}

// AllowsEmpty reports whether a service would replace a lost volume with an empty one, outside a rebuild.
func AllowsEmpty(v *state.View, p *state.PersistentVolume) bool {
	allows := func(m Mount) bool { return m.Source == p.Name && m.allowsEmpty(v, v.ClaimOf(p)) }
	return slices.ContainsFunc(Services(v, p), func(s *state.Service) bool { return slices.ContainsFunc(DataMounts(v, &s.Spec), allows) })
}

func (m Mount) allowsEmpty(v *state.View, claim *state.VolumeClaim) bool {
	if claim != nil && claim.Spec.Failover != nil {
		return false
	}
	policy := m.OnNodeLoss
	if claim != nil {
		policy = cmp.Or(claim.Spec.OnNodeLoss, policy)
	}
	return cmp.Or(policy, v.Cluster().OnNodeLoss) == volumespec.Empty
}

// StartsEmpty reports whether a task of a volume would continue on an empty one if its node were down.
func StartsEmpty(v *state.View, p *state.PersistentVolume) bool {
	for t := range v.TasksOfVolume(p.ID) {
		r := v.Revision(t.ServiceID, t.Revision)
		if r == nil {
			continue
		}
		mounts := append(trackedMounts(v, &r.Spec, t), slotMounts(v, &r.Spec, slotOf(&r.Spec, t))...)
		if slices.ContainsFunc(mounts, func(m Mount) bool { return m.Source == p.Name && m.startsEmpty(v, v.ClaimOf(p)) }) {
			return true
		}
	}
	return false
}
