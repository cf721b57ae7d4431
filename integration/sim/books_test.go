package sim

import (
	"fmt"
	"iter"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// books keep account of who has what, from change to change.
type books struct {
	created  int                               // tasks, ever
	downs    int                               // nodes that were declared down
	owner    map[string]string                 // of addresses, ports and numbers: each has one
	memory   map[string]int64                  // promised to tasks, by node
	held     map[string]int64                  // of that, by task
	slots    map[string]map[string]*state.Task // those that have not ended, by slot
	nodes    map[string]*state.Node
	gone     map[string]bool // nodes that were removed
	services map[string]*rollout
	versions map[thing]uint64 // of each object, as last told
	index    uint64           // of the last update
}

// thing is one object of the state.
type thing struct {
	kind state.Kind
	key  string
}

func newBooks() *books {
	return &books{
		owner: map[string]string{}, memory: map[string]int64{}, held: map[string]int64{}, slots: map[string]map[string]*state.Task{},
		nodes: map[string]*state.Node{}, gone: map[string]bool{}, services: map[string]*rollout{}, versions: map[thing]uint64{},
	}
}

// enter takes changes in and returns the rules that they break.
func (b *books) enter(v *state.View, events []state.Event) (broken []error) {
	for len(events) > 0 {
		n := 1
		for n < len(events) && events[n].Index == events[0].Index {
			n++
		}
		if at := events[0].Index; at != 0 && at <= b.index || at > v.Index() {
			broken = append(broken, fmt.Errorf("I14: update %d is told after %d, in a state at %d", at, b.index, v.Index()))
		}
		b.index = events[0].Index
		broken = append(broken, b.update(v, events[:n])...)
		events = events[n:]
	}
	return broken
}

// update takes the changes of one update in. All that was given up counts before
// what was taken.
func (b *books) update(v *state.View, events []state.Event) (broken []error) {
	broken = append(b.rollouts(v, events), b.chain(events)...)
	for _, e := range events {
		for _, c := range claims(e.Old) {
			if b.owner[c] == e.Old.Key() {
				delete(b.owner, c)
			}
		}
		if t, ok := e.Old.(*state.Task); ok {
			b.count(v, t, -1)
		}
	}
	for _, e := range events {
		for _, c := range claims(e.New) {
			if other := b.owner[c]; other != "" && other != e.New.Key() {
				broken = append(broken, fmt.Errorf("I5: %s belongs to %s and to %s", c, other, e.New.Key()))
			}
			b.owner[c] = e.New.Key()
		}
		if t, ok := e.New.(*state.Task); ok {
			if e.Old == nil {
				b.created++
			}
			b.count(v, t, 1)
			broken = append(broken, b.task(v, e.Old, t)...)
		}
		if r, ok := e.New.(*state.Request); ok && e.Old != nil {
			old, _ := e.Old.(*state.Request)
			broken = append(broken, fmt.Errorf("I15: request %s was carried out twice: by update %d with %d %s, and by %d with %d %s",
				r.ID, old.Version.Index, old.Status, old.Body, e.Index, r.Status, r.Body))
		}
		if n, ok := e.Old.(*state.Node); ok && e.New == nil {
			b.gone[n.ID] = true
		}
	}
	return broken
}

// claims are what nobody else may have at the same time.
func claims(o state.Object) (list []string) {
	switch o := o.(type) {
	case *state.Task:
		if o.Status.State.Terminal() {
			return nil
		}
		for _, n := range o.Networks {
			for _, a := range n.Addrs {
				list = append(list, "address "+a.Addr().String())
			}
		}
	case *state.Service:
		for _, vip := range o.Endpoint.VirtualIPs {
			if vip.Addr != "" {
				list = append(list, "address "+vip.Addr[:max(0, slices.Index([]byte(vip.Addr), '/'))])
			}
		}
		for _, p := range o.Endpoint.Ports {
			if p.PublishMode == swarm.PortConfigPublishModeIngress {
				list = append(list, "port "+state.PortKey(p.Protocol, p.PublishedPort))
			}
		}
	case *state.Network:
		if o.VNI != 0 {
			list = append(list, fmt.Sprint("VNI ", o.VNI))
		}
	}
	return list
}

func slotOf(t *state.Task) string {
	if t.Slot == 0 && t.JobIteration == nil {
		return t.ServiceID + " on " + t.NodeID
	}
	return fmt.Sprintf("%s.%d", t.ServiceID, t.Slot)
}

// count adds a task to what its node and its slot have, or takes it away.
func (b *books) count(v *state.View, t *state.Task, sign int64) {
	b.memory[t.NodeID] -= b.held[t.ID]
	delete(b.held, t.ID)
	// One that is held back may have been promised the room of the one it replaces, and
	// been called off since.
	runs := t.Desired <= taskstate.Complete && t.Desired != taskstate.Ready || t.Status.State > taskstate.Ready
	if sign > 0 && t.Status.State >= taskstate.Assigned && !t.Status.State.Terminal() && runs {
		if held := reserved(v, t); held > 0 {
			b.held[t.ID] = held
			b.memory[t.NodeID] += held
		}
	}
	slot := slotOf(t)
	if b.slots[slot] == nil {
		b.slots[slot] = map[string]*state.Task{}
	}
	delete(b.slots[slot], t.ID)
	if sign > 0 && !t.Status.State.Terminal() {
		b.slots[slot][t.ID] = t
	}
	if len(b.slots[slot]) == 0 {
		delete(b.slots, slot)
	}
}

// wanted is how many tasks of a slot should run.
func (b *books) wanted(slot string) (n int) {
	for _, t := range b.slots[slot] {
		if t.Desired <= taskstate.Complete {
			n++
		}
	}
	return n
}

// chain is I14, as the store tells it: each change follows on the last that was told of
// the same object.
func (b *books) chain(events []state.Event) (broken []error) {
	for _, e := range events {
		x := thing{e.Object().Kind(), e.Object().Key()}
		if before, told := versionOf(e.Old), b.versions[x]; e.Index != 0 && before != told {
			broken = append(broken, fmt.Errorf("I14: update %d changes version %d of %s %s, and the last one told is %d", e.Index, before, x.kind, x.key, told))
		}
		if b.versions[x] = versionOf(e.New); e.New == nil {
			delete(b.versions, x)
		}
	}
	return broken
}

// versionOf is the update that wrote an object, 0 for none and for kinds that are not
// followed.
func versionOf(o state.Object) uint64 {
	switch o := o.(type) {
	case *state.Task:
		return o.Version.Index
	case *state.Service:
		return o.Version.Index
	case *state.Node:
		return o.Version.Index
	case *state.Network:
		return o.Version.Index
	}
	return 0
}

// task holds the rules of one task.
func (b *books) task(v *state.View, old state.Object, t *state.Task) (broken []error) {
	n := v.Node(t.NodeID)
	if n != nil && b.memory[t.NodeID] > n.Description.Resources.MemoryBytes {
		broken = append(broken, fmt.Errorf("I6: node %s has promised %d MiB and has %d", n.Description.Hostname, b.memory[t.NodeID]>>20, n.Description.Resources.MemoryBytes>>20))
	}
	// One that serves and its successor.
	if s := v.Service(t.ServiceID); s != nil && b.wanted(slotOf(t)) > 2 {
		broken = append(broken, fmt.Errorf("I7: slot %s of %s has %d tasks that should run", slotOf(t), s.Spec.Name, b.wanted(slotOf(t))))
	}
	if n != nil {
		if err := deny(t.ID, t.Status.Err, n.Description.Hostname); err != nil {
			broken = append(broken, err)
		}
	}
	before, _ := old.(*state.Task)
	if before == nil {
		return broken
	}
	if t.Status.State < before.Status.State || t.Desired < before.Desired && before.Desired != taskstate.Ready {
		broken = append(broken, fmt.Errorf("I8: task %s went from %s, to be %s, to %s, to be %s", t.ID, before.Status.State, before.Desired, t.Status.State, t.Desired))
	}
	if before.NodeID != "" && t.NodeID != before.NodeID {
		broken = append(broken, fmt.Errorf("I9: task %s moved from node %s to %s", t.ID, before.NodeID, t.NodeID))
	}
	// That a task has its addresses, or a node, is the managers' word.
	if b.gone[t.NodeID] && t.Status.State != before.Status.State && t.Status.State > taskstate.Assigned && t.Status.State != taskstate.Orphaned {
		broken = append(broken, fmt.Errorf("I17: removed node %s made task %s %s", t.NodeID, t.ID, t.Status.State))
	}
	return broken
}

// leak is what is still there, or held, where users have removed all.
func (b *books) leak(v *state.View) string {
	for t := range v.Tasks() {
		return fmt.Sprintf("task %s of service %s is %s", t.ID, t.ServiceID, t.Status.State)
	}
	for r := range v.AllRevisions() {
		return fmt.Sprintf("revision %d of service %s is there", r.Number, r.ServiceID)
	}
	for x := range v.SecretsByPrefix("") {
		return fmt.Sprintf("version %d of secret %s is there", x.Number, x.Spec.Name)
	}
	for x := range v.ConfigsByPrefix("") {
		return fmt.Sprintf("version %d of config %s is there", x.Number, x.Spec.Name)
	}
	for k := range v.Stacks() {
		return fmt.Sprintf("stack %s is there, %s", k.Name, k.Phase)
	}
	for n := range v.Networks() {
		if !n.Spec.Ingress {
			return fmt.Sprintf("network %s is there", n.Spec.Name)
		}
	}
	for c, owner := range b.owner {
		if v.Network(owner) == nil {
			return fmt.Sprintf("%s is held by %s", c, owner)
		}
	}
	return ""
}

// reserved is the memory that a task was promised.
func reserved(v *state.View, t *state.Task) int64 {
	r := v.Revision(t.ServiceID, t.Revision)
	if r == nil || r.Spec.TaskTemplate.Resources == nil {
		return 0
	}
	return r.Spec.TaskTemplate.Resources.Reservations.MemoryBytes
}

func sorted(keys iter.Seq[string]) []string { return slices.Sorted(keys) }
