package dispatcher

import (
	"net"
	"reflect"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
)

// What node and task messages say.
const (
	messageDown     = "heartbeat failure"
	messageBraked   = "not heard from; not declared down, because too many nodes vanished at once"
	messageAwaited  = "not heard from; not declared down yet, because of --down-after or --dispatcher-heartbeat"
	messageOrphaned = "node is permanently lost"
)

// planNodes writes down what was heard of nodes: opened sessions, changed
// descriptions, and the nodes in revived, which are not ready but alive.
func planNodes(v *state.View, opened []Opened, described []Description, revived []string, now time.Time) []state.Change {
	d := nodeDrafts(v)
	for _, o := range opened {
		d.edit(o.NodeID, func(n *state.Node) {
			markReady(n, now)
			applyOpened(n, o, now)
			n.Capabilities = o.Capabilities
			n.OtherAddrs = o.OtherAddrs
		})
	}
	for _, x := range described {
		d.edit(x.NodeID, func(n *state.Node) { describe(n, x.Description) })
	}
	for _, id := range revived {
		d.edit(id, func(n *state.Node) { markReady(n, now) })
	}
	return d.changes()
}

func applyOpened(n *state.Node, o Opened, now time.Time) {
	if n.Boot != o.Boot {
		n.Boot, n.BootedAt, n.Restarting = o.Boot, now.UTC().Round(0), false
	}
	n.AwaitsTasks = n.AwaitsTasks && o.OfEarlierEra
	if len(o.TunnelKey) > 0 {
		n.TunnelKey = o.TunnelKey
	}
	// Only init and join, which check the feature level, turn the setting on or off.
	if n.DataPathAddr.IsValid() && state.ValidDataPathAddr(o.DataPathAddr) {
		n.DataPathAddr = o.DataPathAddr.Unmap()
	}
	if o.Addr != "" {
		n.Addr = o.Addr
		if host, _, err := net.SplitHostPort(o.Addr); err == nil {
			n.Status.Addr = host
		}
	}
	if o.Description.Hostname != "" {
		describe(n, o.Description)
	}
}

// describe writes down what a node says of itself. What issued its certificate
// is known since it joined.
func describe(n *state.Node, d swarm.NodeDescription) {
	if d.TLSInfo.TrustRoot == "" {
		d.TLSInfo = n.Description.TLSInfo
	}
	n.Description = d
}

func markReady(n *state.Node, now time.Time) {
	if n.Status.State == swarm.NodeStateDown {
		n.ReturnedAt = now.UTC().Round(0)
	}
	n.Status.State = swarm.NodeStateReady
	n.Status.Message = ""
	n.Reachable = new(true)
	n.DownSince = time.Time{}
	n.Left = false
}

// planDown declares nodes down.
func planDown(v *state.View, ids []string, now time.Time, confirmed confirmedFunc) []state.Change {
	d := nodeDrafts(v)
	for _, id := range ids {
		d.edit(id, func(n *state.Node) { markDown(n, now, confirmed) })
	}
	return d.changes()
}

// planLeft declares a node down, and records that it has left the cluster.
func planLeft(v *state.View, nodeID string, now time.Time, confirmed confirmedFunc) []state.Change {
	d := nodeDrafts(v)
	d.edit(nodeID, func(n *state.Node) {
		markDown(n, now, confirmed)
		n.Left = true
	})
	return d.changes()
}

func markDown(n *state.Node, now time.Time, confirmed confirmedFunc) {
	if n.Status.State == swarm.NodeStateDown {
		return
	}
	n.Status.State = swarm.NodeStateDown
	n.Status.Message, n.Restarting = messageDown, false
	n.DownSince = now.UTC().Round(0)
	markStale(n, confirmed)
}

// planBraked says of silent nodes why they are not declared down.
func planBraked(v *state.View, ids []string, confirmed confirmedFunc) []state.Change {
	return planUnreachable(v, ids, messageBraked, confirmed)
}

func planUnreachable(v *state.View, ids []string, message string, confirmed confirmedFunc) []state.Change {
	d := nodeDrafts(v)
	for _, id := range ids {
		d.edit(id, func(n *state.Node) {
			n.Status.Message = message
			n.Reachable = new(false)
			markStale(n, confirmed)
		})
	}
	return d.changes()
}

// planStatuses writes down what workers say of their tasks. Ignored are unknown
// tasks, workers that do not have the task or were removed, steps back, and
// anything about a task that has ended.
func planStatuses(v *state.View, statuses []Status) []state.Change {
	var changes []state.Change
	edited := make(map[string]*state.Task, len(statuses))
	for _, s := range statuses {
		t, isCopy := edited[s.TaskID]
		if !isCopy {
			t = v.Task(s.TaskID)
		}
		if !accepts(v, t, s) {
			continue
		}
		next := *t
		noteRunning(v, &next, s.Status)
		next.Status = s.Status
		next.Status.Storage = nil // see withStorage
		next.Status.At = s.Status.At.UTC().Round(0)
		next.SteadySince = steadySince(t, next.Status, isCopy)
		if isCopy {
			*t = next
		} else if next.Status.State != t.Status.State || !reflect.DeepEqual(t, &next) {
			edited[t.ID] = &next
			changes = append(changes, state.Put(&next))
		}
	}
	return append(changes, safeguard.PlanStatuses(v, changes)...)
}

// accepts reports whether a status applies to t, which may be nil.
func accepts(v *state.View, t *state.Task, s Status) bool {
	return t != nil && t.NodeID == s.NodeID && v.Node(s.NodeID) != nil && follows(t.Status.State, s.Status.State)
}

// follows reports whether a worker may move a task from one state to another.
func follows(from, to taskstate.State) bool {
	return from >= taskstate.Assigned && !from.Terminal() &&
		to >= taskstate.Accepted && to <= taskstate.Rejected && to >= from
}

// planOrphans gives up the unfinished tasks of nodes that have been down for
// long, at most limit of them.
func planOrphans(v *state.View, now time.Time, limit int) (changes []state.Change) {
	for n := range v.Nodes() {
		if n.Status.State != swarm.NodeStateDown || n.DownSince.IsZero() || now.Sub(n.DownSince) < OrphanAfter {
			continue
		}
		for t := range v.TasksOfNode(n.ID) {
			if len(changes) == limit {
				return changes
			}
			if !t.Status.State.Terminal() {
				changes = append(changes, orphan(t, now))
			}
		}
	}
	return changes
}

// planRemoved gives up the unfinished tasks among these whose node is not in
// the cluster any more, at most limit of them.
func planRemoved(v *state.View, tasks func(yield func(*state.Task) bool), now time.Time, limit int) (changes []state.Change) {
	for t := range tasks {
		if len(changes) == limit {
			break
		}
		if t.NodeID != "" && !t.Status.State.Terminal() && v.Node(t.NodeID) == nil {
			changes = append(changes, orphan(t, now))
		}
	}
	return changes
}

func orphan(t *state.Task, now time.Time) state.Change {
	c := *t
	c.Status.State = taskstate.Orphaned
	c.Status.At = now.UTC().Round(0)
	c.Status.Message = messageOrphaned
	return state.Put(&c)
}

// drafts collects edited copies of nodes, in the order of first touch.
type drafts struct {
	view  *state.View
	order []*state.Node
	byID  map[string]*state.Node
}

func nodeDrafts(v *state.View) *drafts {
	return &drafts{view: v, byID: map[string]*state.Node{}}
}

// edit applies change to a copy of the node, if there is one.
func (d *drafts) edit(id string, change func(*state.Node)) {
	n, ok := d.byID[id]
	if !ok {
		stored := d.view.Node(id)
		if stored == nil {
			return
		}
		n = new(*stored)
		d.byID[id] = n
		d.order = append(d.order, n)
	}
	change(n)
}

// changes returns the copies that differ from what is stored.
func (d *drafts) changes() (list []state.Change) {
	for _, n := range d.order {
		if !reflect.DeepEqual(d.view.Node(n.ID), n) {
			list = append(list, state.Put(n))
		}
	}
	return list
}
