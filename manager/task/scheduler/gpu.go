package scheduler

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/gpu"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// The kind and a name of the claims that heldBy infers. They are never stored.
const (
	uncountedGPU = ""
	allGPUs      = "all"
)

// requestedGPUs returns what the containers of a task request. Init containers run
// before the others, and use the same GPUs.
func requestedGPUs(run *runspec.Spec) gpu.Request {
	if run == nil {
		return gpu.Request{}
	}
	requests := run.DeviceRequests
	for _, c := range run.Sidecars {
		requests = slices.Concat(requests, c.DeviceRequests)
	}
	total := gpu.Requested(requests...)
	for _, c := range run.InitContainers {
		r := gpu.Requested(c.DeviceRequests...)
		total = gpu.Request{IDs: slices.Concat(total.IDs, r.IDs), Count: max(total.Count, r.Count), All: total.All || r.All}
	}
	return total
}

func (n *nodeInfo) gpus() gpu.Pool {
	return gpu.Advertised(n.node.Description.Resources.GenericResources)
}

// countsGPUs reports whether device requests claim GPUs on the node.
func (n *nodeInfo) countsGPUs() bool {
	return len(n.gpus().IDs) > 0
}

// needs returns what a task must claim on the node. A reservation of GPUs and a
// device request refer to the same GPUs, and "all" then means the reserved ones.
func (n *nodeInfo) needs(d *demand) []need {
	if d.gpus.Empty() || !n.countsGPUs() {
		return d.generic
	}
	pool := n.gpus()
	var needs []need
	var reserved need
	for _, w := range d.generic {
		if w.kind == pool.Kind {
			reserved = w
		} else {
			needs = append(needs, w)
		}
	}
	total := max(reserved.total(), d.gpus.Count+int64(len(pool.Resolve(d.gpus.IDs...))))
	if d.gpus.All && reserved.total() == 0 {
		total = max(total, int64(len(pool.IDs)))
	}
	names := pool.Resolve(slices.Concat(reserved.names, d.gpus.IDs)...)
	return append(needs, need{kind: pool.Kind, names: names, count: max(total-int64(len(names)), 0), devices: true})
}

// heldBy returns the claims of a task. One that was placed before its node counted GPUs
// holds those that the engine selects for its requests.
func (s *nodeSet) heldBy(t *state.Task) claims {
	d := s.demand(revisionKey{t.ServiceID, t.Revision})
	isGPU := func(r swarm.GenericResource) bool { return gpu.IsKind(gpu.KindOf(r)) }
	if d == nil || d.gpus.Empty() || slices.ContainsFunc(t.GenericResources, isGPU) {
		return t.GenericResources
	}
	ids := append(gpu.Indexes(d.gpus.Count), d.gpus.IDs...)
	if d.gpus.All {
		ids = []string{allGPUs}
	}
	return append(namedClaims(uncountedGPU, ids), t.GenericResources...)
}

// gpuNodes returns the nodes that are known to have GPUs for a service: those that advertise
// some, and those where it has run with one. It returns nil, which allows every node, if no
// node that the service may use advertises any.
func (s *nodeSet) gpuNodes(d *demand, serviceID string) map[string]bool {
	if d.gpus.Empty() || d.global {
		return nil
	}
	known, usable := s.ranWithGPUs(serviceID), false
	for node := range s.view.Nodes() { // s.nodes may have only one
		if n := (nodeInfo{node: node}); len(n.gpus().IDs) > 0 {
			known[node.ID] = true
			usable = usable || n.selectedBy(d)
		}
	}
	if !usable {
		return nil
	}
	return known
}

// selectedBy reports whether the placement rules allow the node, whatever its state and load.
func (n *nodeInfo) selectedBy(d *demand) bool {
	_, tainted := d.barredBy(n.node)
	return !tainted && refuseConstraints(n, d, "") == "" && refusePlatform(n, d, "") == "" &&
		(d.rules == nil || d.rules.required.Match(n.node.Facts()))
}

// ranWithGPUs returns the nodes whose engine has accepted a service's request for GPUs.
func (s *nodeSet) ranWithGPUs(serviceID string) map[string]bool {
	ran, stopped, refused := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for t := range s.view.TasksOfService(serviceID) {
		switch d := s.demand(revisionKey{serviceID, t.Revision}); {
		case d == nil, d.gpus.Empty(), t.Status.State < taskstate.Running:
		case t.Status.State == taskstate.Rejected, t.Status.Reason == taskstate.ReasonStartFailed:
			refused[t.NodeID] = true
		case t.Status.State == taskstate.Shutdown: // perhaps before it started
			stopped[t.NodeID] = true
		default:
			ran[t.NodeID] = true
		}
	}
	for id := range stopped {
		ran[id] = ran[id] || !refused[id]
	}
	return ran
}

// refuseUnadvertised keeps a task that waits for a GPU off nodes that probably have none,
// unless its data leaves it no choice.
func refuseUnadvertised(n *nodeInfo, d *demand, _ string) string {
	if d.gpuNodes == nil || d.gpuNodes[n.node.ID] || d.request != nil && len(d.request.Anchors) > 0 {
		return ""
	}
	return "no GPU advertised"
}

func fixUnadvertised(_ *adviser, n *nodeInfo) []fault {
	return []fault{{{Kind: AdvertiseGeneric, NodeID: n.node.ID, Key: "GPUs"}}}
}
