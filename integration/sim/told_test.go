package sim

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

const (
	viewTime = 5 * time.Second // L4: until all nodes have heard how things are
	// followed is of how many managers, and of how many workers, what they are told of
	// the others is kept: in a large cluster that is most of its memory.
	followed = 50
)

// follows reports whether what a machine is told is kept.
func follows(name string) bool {
	n, _ := strconv.Atoi(name[1:]) // names are made here
	return n <= followed
}

// judgeValues is I10: a machine has a secret or config only while one of its tasks
// needs it.
func judgeValues(values map[string]bool, tasks map[string]*job) error {
	if len(values) == 0 {
		return nil
	}
	needed := map[string]bool{}
	for _, r := range tasks {
		if r.Spec == nil || r.Desired > taskstate.Complete {
			continue
		}
		for id := range state.ValuesOf(&swarm.ServiceSpec{TaskTemplate: r.Spec.Task}) {
			needed[id] = true
		}
	}
	for id := range values {
		if !needed[id] {
			return fmt.Errorf("I10: none of its %d tasks needs the secret or config %s", len(tasks), id)
		}
	}
	return nil
}

// sight is what a node knows of others, by id: nodes, networks, services and tasks.
type sight map[string]string

// sees is what a machine was told.
func sees(k assignment.Known) sight {
	s := sight{}
	for id, p := range k.Peers {
		s[id] = fmt.Sprintln("node ", p.Name, p.Addr, p.Mesh)
	}
	for id, n := range k.Networks {
		s[id] = fmt.Sprintln("network ", n.Name, n.VNI)
	}
	for id, x := range k.Services {
		text := fmt.Sprintln("service ", x.Name)
		for _, n := range x.Networks {
			text += fmt.Sprintln(n.NetworkID, n.VIPs)
		}
		for _, p := range x.Ports {
			text += fmt.Sprintln(p.Published)
		}
		s[id] = text
	}
	for id, e := range k.Endpoints {
		text := fmt.Sprintln("task of ", e.ServiceID, e.NodeID, e.Serving)
		for _, n := range e.Networks {
			text += fmt.Sprintln(n.NetworkID, n.Addrs)
		}
		s[id] = text
	}
	return s
}

// shouldSee is what a node has to know by the state: all nodes, and what is on the
// networks of its own tasks or published.
func shouldSee(v *state.View, node string) sight {
	s, on, ingress := sight{}, map[string]bool{}, ""
	if n := v.Ingress(); n != nil {
		ingress = n.ID
	}
	for t := range v.TasksOfNode(node) {
		for _, n := range t.Networks {
			on[n.NetworkID] = on[n.NetworkID] || n.NetworkID != ingress && alive(t)
		}
	}
	for n := range v.Nodes() {
		if host, _, err := net.SplitHostPort(n.Addr); err == nil {
			s[n.ID] = fmt.Sprintln("node ", n.Description.Hostname, host, n.Mesh)
		}
	}
	for n := range v.Networks() {
		if on[n.ID] {
			s[n.ID] = fmt.Sprintln("network ", n.Spec.Name, n.VNI)
		}
	}
	for x := range v.Services() {
		if text, ok := seenService(x, on); ok {
			s[x.ID] = text
		}
	}
	for t := range v.Tasks() {
		if n := v.Node(t.NodeID); !alive(t) || n == nil || n.Status.State == swarm.NodeStateDown {
			continue
		}
		text, ok := fmt.Sprintln("task of ", t.ServiceID, t.NodeID, t.Status.State == taskstate.Running && t.Desired <= taskstate.Complete), false
		for _, n := range t.Networks {
			ok = ok || on[n.NetworkID] || n.NetworkID == ingress
			if on[n.NetworkID] {
				text += fmt.Sprintln(n.NetworkID, []string{n.Addrs[0].Addr().String()})
			}
		}
		if ok {
			s[t.ID] = text
		}
	}
	return s
}

func seenService(x *state.Service, on map[string]bool) (text string, ok bool) {
	text = fmt.Sprintln("service ", x.Spec.Name)
	for _, n := range x.Spec.TaskTemplate.Networks {
		if !on[n.Target] {
			continue
		}
		var vips []string
		for _, vip := range x.Endpoint.VirtualIPs {
			if vip.NetworkID == n.Target {
				addr, _, _ := net.ParseCIDR(vip.Addr) // the allocator's
				vips = append(vips, addr.String())
			}
		}
		text, ok = text+fmt.Sprintln(n.Target, vips), true
	}
	for _, p := range x.Endpoint.Ports {
		text, ok = text+fmt.Sprintln(p.PublishedPort), true
	}
	return text, ok
}

// alive reports whether a task has, or may get, a container on its node.
func alive(t *state.Task) bool {
	return t.NodeID != "" && t.Status.State >= taskstate.Assigned && !t.Status.State.Terminal()
}

// differs says in what a node is wrong, empty if in nothing.
func (s sight) differs(should sight) string {
	for _, id := range slices.Sorted(func(yield func(string) bool) {
		for id := range should {
			if s[id] != should[id] && !yield(id) {
				return
			}
		}
		for id := range s {
			if should[id] == "" && !yield(id) {
				return
			}
		}
	}) {
		return fmt.Sprintf("it knows %s as %q, which is %q", id, cmp.Or(s[id], "nothing"), cmp.Or(should[id], "nothing"))
	}
	return ""
}

// blind says which of some machines do not know how things are, and what they are
// wrong in. Those that were removed from the cluster need not.
func (w *world) blind(machines []string) (left []string, why string) {
	v := w.referee.view
	for _, name := range machines {
		x := w.workers[name]
		if v.Node(x.id) == nil {
			continue
		}
		x.mu.Lock()
		known := x.known
		x.mu.Unlock()
		if d := sees(known).differs(shouldSee(v, x.id)); d != "" {
			left, why = append(left, name), name+": "+d
		}
	}
	return left, why
}

// see is L4: every node knows soon what the state has of the others.
func (w *world) see(soon time.Duration) {
	left, why := slices.DeleteFunc(sortedKeys(w.workers), func(name string) bool { return !follows(name) }), ""
	if !w.until(soon, func() bool { left, why = w.blind(left); return len(left) == 0 }) {
		w.broken("L4: %d nodes do not see how things are after %s; %s", len(left), soon, why)
	}
}
