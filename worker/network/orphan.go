package network

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
)

// After a cluster restore or a long absence, a node runs tasks that the managers do not know.
// Their endpoints stay in the data plane until they have stopped, because policies depend on them.

// Orphans is what the policies of stopping tasks need, and the managers no longer send. It must
// be saved with the fabric, or a restart of the daemon would lift those policies.
type Orphans struct {
	Endpoints map[string]assignment.Endpoint `json:"endpoints,omitempty"`
	// Owners has the value of assignment.Known.FormerOwners.
	Owners map[string]assignment.Service `json:"owners,omitempty"`
}

// Orphans returns the current ones. Call it after Known, so that an endpoint is in at least one of the results.
func (n *Network) Orphans() *Orphans {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.orphans)+len(n.formerOwners) == 0 {
		return nil
	}
	return &Orphans{Endpoints: maps.Clone(n.orphans), Owners: n.formerOwners}
}

// restoreOrphans continues from the state of an earlier daemon, whose tasks may all still run.
func (n *Network) restoreOrphans(saved *Orphans) {
	if saved != nil {
		maps.Copy(n.orphans, saved.Endpoints)
		n.formerOwners = saved.Owners
	}
	for id, e := range n.known.Endpoints {
		if e.NodeID == n.cfg.NodeID && e.ServiceID != "" {
			n.active[id] = true
		}
	}
	for id := range n.orphans {
		n.active[id] = true
	}
}

// SetTaskState records the state of a task of this node.
func (n *Network) SetTaskState(taskID string, state taskstate.State) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !state.Terminal() {
		n.active[taskID] = true
		return
	}
	delete(n.active, taskID)
	if _, ok := n.orphans[taskID]; ok {
		delete(n.orphans, taskID)
		n.renewLocked()
	}
}

// endStoppedOrphans asks the engine, because nobody reports the end of a task that was orphaned before a restart.
func (n *Network) endStoppedOrphans(ctx context.Context) error {
	orphans := n.Orphans()
	if orphans == nil || n.cfg.Containers == nil {
		return nil
	}
	for id := range orphans.Endpoints {
		list, err := n.cfg.Containers.List(ctx, taskLabel, id)
		if err != nil {
			return fmt.Errorf("list the containers of task %s: %w", id, err)
		}
		mayRun := slices.ContainsFunc(list, func(c engine.Summary) bool { return c.State != engine.Exited })
		if !mayRun {
			n.SetTaskState(id, taskstate.Shutdown)
		}
	}
	return nil
}

// taskLabel is executor.TaskLabel.
const taskLabel = "shoal.task.id"

// policyOwner returns the service whose policy applies to an endpoint, and whether it is known.
func policyOwner(k assignment.Known, e assignment.Endpoint) (assignment.Service, bool) {
	owner, isKnown := k.Services[cmp.Or(k.Services[e.ServiceID].PolicyOwner, e.ServiceID)]
	return owner, isKnown
}

// noteOrphansLocked compares what is known with what was before.
func (n *Network) noteOrphansLocked(before assignment.Known) {
	owners := map[string]assignment.Service{} // a new map, because the data plane and Orphans share the old one
	for id := range n.active {
		e, had := before.Endpoints[id]
		if !had {
			e = n.orphans[id]
		}
		owner, wasKnown := policyOwner(before, e)
		if !wasKnown {
			owner = n.formerOwners[e.ServiceID]
		}
		if owner.Policy == nil {
			continue
		}
		if _, isKnown := policyOwner(n.known, e); !isKnown {
			owners[e.ServiceID] = owner
		}
		if _, has := n.known.Endpoints[id]; !has {
			e.Serving = false
			e.Candidate = false
			n.orphans[id] = e
		}
	}
	n.formerOwners = owners
	// The rules of an orphan must not apply to the next owner of its address.
	maps.DeleteFunc(n.orphans, func(_ string, orphan assignment.Endpoint) bool {
		own := overlayAddrs(orphan)
		for _, e := range n.known.Endpoints {
			if slices.ContainsFunc(overlayAddrs(e), func(a netip.Addr) bool { return slices.Contains(own, a) }) {
				return true
			}
		}
		return false
	})
}

func overlayAddrs(e assignment.Endpoint) (addrs []netip.Addr) {
	for _, on := range e.Networks {
		addrs = append(addrs, on.Addrs...)
	}
	return addrs
}
