package sim

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// disks records where each slot has written, as seen by the machines and not by the managers.
type disks struct {
	mu        sync.Mutex
	wroteOn   map[string]string // node ID by slot
	abandoned map[string]bool   // node IDs whose data an operator has given up
	shared    map[string]bool   // IDs of services that have had several replicas, whose updates may overlap
}

func newDisks() *disks {
	return &disks{wroteOn: map[string]string{}, abandoned: map[string]bool{}, shared: map[string]bool{}}
}

func (d *disks) noteService(s *state.Service) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.shared[s.ID] = d.shared[s.ID] || s.Spec.Mode.Replicated != nil && s.Replicas() > 1
}

func volumeMounts(name string) []mount.Mount {
	return []mount.Mount{{Type: mount.TypeVolume, Source: name + "-data", Target: "/data"}}
}

// writer returns the slot of a task that is writing to a volume, or "".
func (r *job) writer() string {
	if r.Status.State != taskstate.Running || r.lost || r.Spec == nil || len(r.Spec.Task.ContainerSpec.Mounts) == 0 {
		return ""
	}
	return fmt.Sprint(r.ServiceName, ".", r.Slot)
}

// started checks I18 and I19 for a task whose state has changed, among the tasks of its node.
func (d *disks) started(nodeID string, t *job, tasks map[string]*job) error {
	slot := t.writer()
	if slot == "" {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, o := range tasks {
		mayOverlap := d.shared[t.ServiceID] && o.Revision != t.Revision
		if o != t && !o.misreported && !mayOverlap && o.writer() == slot {
			return fmt.Errorf("I19: tasks %s and %s of %s write to one volume", o.ID, t.ID, slot)
		}
	}
	if before := d.wroteOn[slot]; t.Slot > 0 && before != "" && before != nodeID && !d.abandoned[before] {
		return fmt.Errorf("I18: task %s of %s starts on node %s without its data on node %s", t.ID, slot, nodeID, before)
	}
	if !d.abandoned[nodeID] { // a removed node may still be running tasks
		d.wroteOn[slot] = nodeID
	}
	return nil
}

// abandonVolumes does what "shoal why" advises for the volumes of removed nodes.
func (w *world) abandonVolumes() {
	v := w.referee.view
	for p := range v.PersistentVolumes("") {
		if id := p.Location.NodeID; p.Live() && id != "" && v.Node(id) == nil {
			w.referee.disks.mu.Lock()
			w.referee.disks.abandoned[id] = true
			w.referee.disks.mu.Unlock()
			w.users.do(func() {
				if err := w.users.ask(http.MethodPost, "/shoal/v1/volumes/"+p.ID+"/rebind", volumespec.Rebind{Empty: true}, nil); err != nil {
					w.note("rebind %s: %v", p.Name, err)
				}
			})
		}
	}
}

func TestVolumeInvariantsDetectViolations(t *testing.T) {
	spec := &assignment.Spec{Task: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Mounts: volumeMounts("db")}}}
	task := func(id string) *job {
		return &job{ID: id, ServiceName: "db", Slot: 1, Spec: spec, Status: taskstate.Status{State: taskstate.Running}}
	}
	d, first := newDisks(), task("a")
	expect := func(err error, rule string) {
		t.Helper()
		if (err == nil) != (rule == "") || err != nil && !strings.HasPrefix(err.Error(), rule) {
			t.Errorf("got %v, want rule %q", err, rule)
		}
	}
	expect(d.started("n1", first, map[string]*job{"a": first}), "")
	expect(d.started("n1", task("b"), map[string]*job{"a": first}), "I19")
	expect(d.started("n2", task("c"), nil), "I18")
	d.abandoned["n1"] = true
	expect(d.started("n2", task("c"), nil), "")
}
