package top

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/usage"
	"shoal/core/noderpc"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// OfNodes returns the usage of the referenced nodes, or of all, by name.
func (n Nodes) OfNodes(ctx context.Context, v *state.View, refs []string) ([]usage.NodeUsage, error) {
	nodes, err := find(v, refs, v.Nodes(), query.FindNode)
	if err != nil {
		return nil, err
	}
	replies := noderpc.Each(ctx, fanout(nodes), n.summary)
	list := make([]usage.NodeUsage, len(nodes))
	for i, node := range nodes {
		list[i] = nodeUsage(v, node, replies[i])
	}
	slices.SortStableFunc(list, func(a, b usage.NodeUsage) int { return cmp.Compare(a.Name, b.Name) })
	return list, nil
}

func nodeUsage(v *state.View, node *state.Node, r noderpc.Reply[usage.Summary]) usage.NodeUsage {
	capacity := node.Description.Resources
	out := usage.NodeUsage{
		ID: node.ID, Name: query.NodeName(v, node.ID), Sampled: len(r.Value.Tasks),
		Capacity: usage.Amount{NanoCPUs: capacity.NanoCPUs, MemoryBytes: capacity.MemoryBytes},
	}
	for t := range placed(v.TasksOfNode(node.ID)) {
		reservation, limit := taskResources(v, t)
		out.Tasks++
		out.Reserved.Add(reservation)
		out.Limits.Add(limit)
	}
	if r.Value.Host.MemoryTotal > 0 {
		out.Host = &r.Value.Host
	}
	if r.Err != nil {
		out.Error = r.Err.Error()
	} else if out.Sampled > 0 || out.Tasks == 0 {
		out.Used = &usage.Amount{}
		for _, t := range r.Value.Tasks {
			out.Used.Add(usage.Amount{NanoCPUs: t.NanoCPUs, MemoryBytes: t.Memory})
		}
	}
	return out
}

// OfServices returns the usage of the referenced services, or of all, by name. It asks
// every node, because any of them may have samples of tasks that have ended.
func (n Nodes) OfServices(ctx context.Context, v *state.View, refs []string) ([]usage.ServiceUsage, error) {
	services, err := find(v, refs, v.Services(), query.FindService)
	if err != nil {
		return nil, err
	}
	c := clusterUsage{
		errs: map[string]error{}, used: map[string]*usage.Amount{}, profiles: map[string][]usage.Profile{},
	}
	var proxies proxyUsage
	var asking sync.WaitGroup
	if slices.ContainsFunc(services, (*state.Service).Routed) {
		asking.Go(func() { proxies = n.ofProxies(ctx, v) })
	}
	nodes := slices.Collect(v.Nodes())
	for i, r := range noderpc.Each(ctx, fanout(nodes), n.summary) {
		c.errs[nodes[i].ID] = r.Err
		for _, t := range r.Value.Tasks {
			c.used[t.ID] = &usage.Amount{NanoCPUs: t.NanoCPUs, MemoryBytes: t.Memory}
		}
		for id, p := range r.Value.Services {
			c.profiles[id] = append(c.profiles[id], p)
		}
	}
	asking.Wait()
	list := make([]usage.ServiceUsage, len(services))
	for i, s := range services {
		list[i] = c.service(v, s)
		if s.Routed() {
			proxies.addTo(&list[i])
		}
	}
	slices.SortFunc(list, func(a, b usage.ServiceUsage) int { return cmp.Compare(a.Name, b.Name) })
	return list, nil
}

// clusterUsage indexes the summaries of all nodes.
type clusterUsage struct {
	errs     map[string]error           // by node ID
	used     map[string]*usage.Amount   // by task ID
	profiles map[string][]usage.Profile // by service ID
}

func (c clusterUsage) service(v *state.View, s *state.Service) usage.ServiceUsage {
	out := usage.ServiceUsage{ID: s.ID, Name: s.Spec.Name, Tasks: []usage.TaskUsage{}}
	out.Reservation, out.Limit = resources(query.EffectiveSpec(v, s))
	var total usage.Amount
	var sampled int64
	missing := map[string]bool{}
	for t := range placed(v.TasksOfService(s.ID)) {
		if t.Desired > taskstate.Complete && v.NodeGone(t.NodeID) {
			continue // it was replaced, and its node cannot report that it has stopped
		}
		task := usage.TaskUsage{ID: t.ID, Name: query.SlotName(s.Spec.Name, t), NodeID: t.NodeID, Node: query.NodeName(v, t.NodeID), Used: c.used[t.ID]}
		task.Reservation, task.Limit = taskResources(v, t)
		out.Tasks = append(out.Tasks, task)
		if task.Used != nil {
			total.Add(*task.Used)
			sampled++
		}
		if err := c.errs[t.NodeID]; err != nil && !missing[t.NodeID] {
			missing[t.NodeID] = true
			out.Missing = append(out.Missing, missingNode(v, t.NodeID, err))
		}
	}
	if sampled > 0 {
		out.Mean = &usage.Amount{NanoCPUs: total.NanoCPUs / sampled, MemoryBytes: total.MemoryBytes / sampled}
	}
	out.Suggested, out.Observed = suggest(c.profiles[s.ID], out.Limit, s.AutoscalePolicy())
	return out
}

// placed yields the tasks whose reservations count against their node, as in the scheduler.
func placed(tasks iter.Seq[*state.Task]) iter.Seq[*state.Task] {
	return func(yield func(*state.Task) bool) {
		for t := range tasks {
			if t.NodeID != "" && t.Status.State >= taskstate.Assigned && !t.Status.State.Terminal() && !yield(t) {
				return
			}
		}
	}
}

func taskResources(v *state.View, t *state.Task) (reservation, limit usage.Amount) {
	if r := v.Revision(t.ServiceID, t.Revision); r != nil {
		return resources(&r.Effective().Spec)
	}
	return reservation, limit
}

func resources(spec *swarm.ServiceSpec) (reservation, limit usage.Amount) {
	r := query.Deref(spec.TaskTemplate.Resources)
	reserved, most := query.Deref(r.Reservations), query.Deref(r.Limits)
	return usage.Amount{NanoCPUs: reserved.NanoCPUs, MemoryBytes: reserved.MemoryBytes}, usage.Amount{NanoCPUs: most.NanoCPUs, MemoryBytes: most.MemoryBytes}
}
