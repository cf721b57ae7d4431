package migrate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/converge"
)

const (
	// recordLabel holds a record on a Swarm service that a migration has stopped.
	recordLabel = "shoal.migration"
	// nowhere stops a global service, which cannot be scaled.
	nowhere = "node.id==moved-to-shoal"
)

// record is the state of a service before it was stopped.
type record struct {
	Replicas uint64    `json:"replicas,omitempty"`
	Tasks    []replica `json:"tasks,omitempty"` // sorted by slot
	Healthy  bool      `json:"healthy,omitempty"`
	Moved    bool      `json:"moved,omitempty"` // it has converged on shoal
	// Pins are constraints that an unfinished rollback has added.
	Pins []string `json:"pins,omitempty"`
}

// replica is where a task has its data.
type replica struct {
	Slot int    `json:"slot,omitempty"`
	Node string `json:"node"` // hostname
}

// recordOf returns the record of a Swarm service, and whether it was stored.
func (c *Cluster) recordOf(s *swarm.Service) (r record, stored bool, err error) {
	text, stored := s.Spec.Labels[recordLabel]
	if !stored {
		return c.observe(s), false, nil
	}
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return r, true, fmt.Errorf("label %s is damaged: remove it and scale the service back up: %w", recordLabel, err)
	}
	return r, true, nil
}

// observe describes a service from its tasks.
func (c *Cluster) observe(s *swarm.Service) record {
	tasks := c.currentTasks(s)
	var r record
	if mode := s.Spec.Mode.Replicated; mode != nil && mode.Replicas != nil {
		r.Replicas = *mode.Replicas
		tasks = tasks[:min(uint64(len(tasks)), r.Replicas)]
	}
	states := map[swarm.TaskState]int{}
	for _, t := range tasks {
		states[t.Status.State]++
		r.Tasks = append(r.Tasks, replica{Slot: t.Slot, Node: c.node(t.NodeID).Description.Hostname})
	}
	slices.SortFunc(r.Tasks, func(a, b replica) int { return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Node, b.Node)) })
	running := states[swarm.TaskStateRunning]
	r.Healthy = running > 0 && (s.Spec.Mode.Global != nil || uint64(running) == r.Replicas)
	if converge.RunsOnce(&s.Spec) && len(tasks) > 0 && states[swarm.TaskStateComplete] == len(tasks) {
		r.Replicas = 0 // it would run again
	}
	return r
}

// currentTasks returns the last task with a container in each slot, running ones first.
func (c *Cluster) currentTasks(s *swarm.Service) []swarm.Task {
	var tasks []swarm.Task
	for _, t := range c.Tasks {
		created := t.Status.ContainerStatus != nil && t.Status.ContainerStatus.ContainerID != ""
		if t.ServiceID == s.ID && created && c.node(t.NodeID) != nil {
			tasks = append(tasks, t)
		}
	}
	rank := func(t swarm.Task) int {
		if t.Status.State == swarm.TaskStateRunning && t.DesiredState == swarm.TaskStateRunning {
			return 0
		}
		return 1
	}
	slices.SortFunc(tasks, func(a, b swarm.Task) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), b.CreatedAt.Compare(a.CreatedAt))
	})
	seen := map[converge.Slot]bool{}
	return slices.DeleteFunc(tasks, func(t swarm.Task) bool {
		slot := converge.Slot{Number: t.Slot}
		if s.Spec.Mode.Global != nil {
			slot.NodeID = t.NodeID
		}
		older := seen[slot]
		seen[slot] = true
		return older
	})
}

// stop changes a spec so that it has no tasks, and stores the record in it.
func (r record) stop(spec *swarm.ServiceSpec) {
	r.restore(spec)
	r.store(spec)
	if spec.Mode.Replicated != nil {
		spec.Mode.Replicated.Replicas = new(uint64)
	} else {
		constrain(spec, nowhere)
	}
}

func (r record) store(spec *swarm.ServiceSpec) {
	text, _ := json.Marshal(r) // strings and numbers always encode
	spec.Labels[recordLabel] = string(text)
}

// restore reverses stop. It does not modify what a copy of spec shares with it.
func (r record) restore(spec *swarm.ServiceSpec) {
	var stored record
	_ = json.Unmarshal([]byte(spec.Labels[recordLabel]), &stored) // it may have none
	labels := map[string]string{}
	maps.Copy(labels, spec.Labels)
	delete(labels, recordLabel)
	spec.Labels = labels
	if spec.Mode.Replicated != nil {
		spec.Mode.Replicated = &swarm.ReplicatedService{Replicas: &r.Replicas}
	}
	unconstrain(spec, func(c string) bool { return c == nowhere || slices.Contains(stored.Pins, c) })
}

// unconstrain gives a spec its own copy of the constraints, without those that match.
func unconstrain(spec *swarm.ServiceSpec, match func(string) bool) {
	if p := spec.TaskTemplate.Placement; p != nil {
		placement := *p
		placement.Constraints = slices.DeleteFunc(slices.Clone(p.Constraints), match)
		spec.TaskTemplate.Placement = &placement
	}
}

// constrain adds the constraints that a spec does not have yet, and returns them.
func constrain(spec *swarm.ServiceSpec, constraints ...string) (added []string) {
	var p swarm.Placement
	if old := spec.TaskTemplate.Placement; old != nil {
		p = *old
	}
	for _, c := range constraints {
		if !slices.ContainsFunc(p.Constraints, func(have string) bool { return parseConstraint(have).String() == parseConstraint(c).String() }) {
			added = append(added, c)
		}
	}
	p.Constraints = slices.Concat(p.Constraints, added)
	spec.TaskTemplate.Placement = &p
	return added
}

// pin returns constraints that keep a service on the nodes of its tasks.
func (r record) pin(nodes []swarm.Node) (constraints []string) {
	used := map[string]bool{}
	for _, t := range r.Tasks {
		used[t.Node] = true
	}
	switch len(used) {
	case 0:
		return nil
	case 1:
		return []string{"node.hostname==" + r.Tasks[0].Node}
	}
	for _, n := range nodes { // constraints cannot express "one of"
		if !used[n.Description.Hostname] {
			constraints = append(constraints, "node.hostname!="+n.Description.Hostname)
		}
	}
	slices.Sort(constraints)
	return constraints
}

// spread reports whether the tasks are on several nodes.
func (r record) spread() bool {
	return slices.ContainsFunc(r.Tasks, func(t replica) bool { return t.Node != r.Tasks[0].Node })
}

// reproducible reports whether Swarm puts every replica on its node when they are added
// one by one, each with the nodes so far. It picks a node with the fewest replicas.
func (r record) reproducible(spec *swarm.ServiceSpec) bool {
	if p := spec.TaskTemplate.Placement; r.spread() && p != nil && len(p.Preferences) > 0 {
		return false
	}
	counts := map[string]int{}
	for _, t := range r.Tasks {
		for node, count := range counts {
			if node != t.Node && count <= counts[t.Node] {
				return false
			}
		}
		counts[t.Node]++
	}
	return true
}
