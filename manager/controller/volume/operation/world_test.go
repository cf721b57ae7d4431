package operation

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/internal/backoff"
	"shoal/internal/id"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const gib = 1 << 30

// world is a cluster of the nodes a, b and c in virtual time. It stands in for the nodes, the
// orchestrator and the lifecycle controller. Running tasks write whenever a call passes.
type world struct {
	*statetest.Store
	t         *testing.T
	suspended atomic.Bool

	mu       sync.Mutex
	c        *Controller
	failover *Failover
	depose   context.CancelFunc
	disks    map[string]*disk // by location ID
	off      map[string]bool  // nodes
	acked    map[string]int   // the last write, by volume name
	backups  []backup
	stored   int // backups so far, including forgotten ones
	full     int // transfers into an empty location
	supplies supplies
	// hook is called before and after every agent call and update of the controller.
	hook func(ctx context.Context, point string) error
}

type disk struct {
	nodeID string
	data   int // a counter of writes; torn while a transfer is incomplete
	active bool
}

const torn = -1

func inWorld(t *testing.T, test func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		cluster := &state.Cluster{FeatureLevel: state.Level}
		cluster.ID = "cluster"
		password := statetest.Secret("pw", "password", 1)
		password.Spec.Data = []byte("hunter2\n")
		w := &world{Store: statetest.New(cluster, password), t: t, disks: map[string]*disk{}, off: map[string]bool{}, acked: map[string]int{}}
		for _, name := range []string{"a", "b", "c"} {
			w.Put(statetest.Node(name, func(n *state.Node) { n.Addr, n.Capabilities = name+":2377", []string{assignment.CapabilityVolumes} }),
				&state.NodeStorage{NodeID: name, Tools: []string{volumerpc.Rsync, volumerpc.Restic}, Allocatable: map[string]int64{"": 10 * gib}})
		}
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		wg.Go(func() { w.elect(ctx) })
		wg.Go(func() { w.reconcile(ctx) })
		synctest.Wait()
		test(w)
	})
}

// elapse lets virtual time pass.
func elapse(d time.Duration) { time.Sleep(d) }

// elect runs one new controller after the other.
func (w *world) elect(ctx context.Context) {
	for ctx.Err() == nil {
		c, _ := New(Config{
			Store: hookedStore{w}, Log: slog.New(slog.DiscardHandler),
			Agent: func(nodeID string) volumerpc.Agent { return agent{w: w, nodeID: nodeID} },
			Used:  func(string) (int64, bool) { return gib, true },
		})
		term, depose := context.WithCancel(ctx)
		failover := c.NewFailover(w.suspended.Load)
		w.locked(func() { w.c, w.failover, w.depose = c, failover, depose })
		var wg sync.WaitGroup
		wg.Go(func() { _ = failover.Run(term) })
		wg.Go(func() { c.RunPolicies(term) })
		wg.Go(func() { c.RunRepositories(term) })
		c.Run(term)
		wg.Wait()
		depose()
	}
}

type hookedStore struct{ *world }

func (s hookedStore) Update(ctx context.Context, plan func(*state.View) ([]state.Change, error)) error {
	if err := s.pass(ctx, "before update"); err != nil {
		return err
	}
	if err := s.Store.Update(ctx, plan); err != nil {
		return err
	}
	return s.pass(ctx, "after update")
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) setHook(hook func(context.Context, string) error) { w.locked(func() { w.hook = hook }) }

func (w *world) pass(ctx context.Context, point string) error {
	w.mu.Lock()
	w.write(w.View())
	hook := w.hook
	w.mu.Unlock()
	if hook != nil {
		if err := hook(ctx, point); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (w *world) write(v *state.View) {
	for t := range v.Tasks() {
		for _, tv := range t.Volumes {
			if d := w.disks[tv.LocationID]; d != nil && !w.off[t.NodeID] {
				d.data++
				w.acked[tv.Source] = d.data
			}
		}
	}
}

// power switches a node on or off.
func (w *world) power(nodeID string, on bool) {
	w.locked(func() { w.off[nodeID] = !on })
	w.editNode(nodeID, func(n *state.Node) {
		if n.Status.State = swarm.NodeStateDown; on {
			n.Status.State = swarm.NodeStateReady
		}
	})
}

func (w *world) editNode(nodeID string, edit func(*state.Node)) {
	w.Update(context.Background(), func(v *state.View) ([]state.Change, error) {
		n := *v.Node(nodeID)
		edit(&n)
		return []state.Change{state.Put(&n)}, nil
	})
}

func (w *world) reconcile(ctx context.Context) {
	for backoff.Pause(ctx, 100*time.Millisecond) == nil {
		changed := w.Changed()
		w.mu.Lock()
		w.Update(ctx, func(v *state.View) (changes []state.Change, _ error) {
			for s := range v.Services() {
				changes = append(changes, w.orchestrate(v, s)...)
			}
			for t := range v.Tasks() {
				if t.ServiceID != "" && v.Service(t.ServiceID) == nil {
					changes = append(changes, state.Delete(state.KindTask, t.ID))
				}
			}
			for p := range v.PersistentVolumes("") {
				changes = append(changes, w.lifecycle(p)...)
			}
			return changes, nil
		})
		w.mu.Unlock()
		backoff.Until(ctx, changed, time.Time{})
	}
}

func (w *world) orchestrate(v *state.View, s *state.Service) []state.Change {
	for t := range v.TasksOfService(s.ID) {
		moved := slices.ContainsFunc(t.Volumes, func(tv state.TaskVolume) bool { return v.PersistentVolume(tv.VolumeID).Location.ID != tv.LocationID })
		if binding.Evicted(v, t) && (!w.off[t.NodeID] || moved) {
			w.write(v)
			return []state.Change{state.Delete(state.KindTask, t.ID)}
		}
		return nil
	}
	if s.Stopped {
		return nil
	}
	t := statetest.Task(id.New(), s.ID, 1, "a")
	t.Status.At = time.Now()
	for _, m := range binding.Mounts(&s.Spec.TaskTemplate) {
		p := liveVolume(v, m.Source)
		if p == nil || p.Held || p.Inactive || p.Phase != volumespec.Ready {
			return nil
		}
		t.NodeID, t.Volumes = p.Location.NodeID, append(t.Volumes, state.TaskVolume{Source: m.Source, VolumeID: p.ID, LocationID: p.Location.ID})
	}
	if w.off[t.NodeID] || v.Node(t.NodeID).Spec.Availability != swarm.NodeAvailabilityActive {
		return nil
	}
	return []state.Change{state.Put(t)}
}

func (w *world) lifecycle(p *state.PersistentVolume) []state.Change {
	d, next := w.disks[p.Location.ID], *p
	switch {
	case w.off[p.Location.NodeID]:
		return nil
	case p.Phase == volumespec.Deleting && p.Inactive:
		if d != nil && d.active {
			w.t.Errorf("the active location of %s is discarded", p.Name)
		}
		delete(w.disks, p.Location.ID)
		return []state.Change{state.Delete(state.KindPersistentVolume, p.ID)}
	case d == nil && !p.Live() && !p.Inactive: // there is nothing to set aside
		return []state.Change{state.Delete(state.KindPersistentVolume, p.ID)}
	case d == nil || p.Inactive != p.Live():
		return nil
	case p.Live() && d.data == torn:
		w.t.Errorf("an incomplete copy of %s is activated", p.Name)
	}
	d.active, next.Inactive = p.Live(), !p.Live()
	return []state.Change{state.Put(&next)}
}

func liveVolume(v *state.View, name string) *state.PersistentVolume {
	for p := range v.VolumesNamed(name) {
		if p.Live() {
			return p
		}
	}
	return nil
}

func (w *world) volume(name string) *state.PersistentVolume { return liveVolume(w.View(), name) }

func (w *world) data(l volumespec.Location) (data int) {
	w.locked(func() { data = w.disks[l.ID].data })
	return data
}

// addVolume adds a claim whose volume is on node a and has had 100 writes.
func (w *world) addVolume(name string, edits ...func(*state.PersistentVolume, *volumespec.Claim)) {
	claim := &state.VolumeClaim{ID: id.New(), Spec: volumespec.Claim{Name: name, Class: volumespec.DefaultClass, Per: volumespec.PerService}}
	p := binding.NewVolume(w.View(), id.New(), claim, "")
	p.Phase, p.Location = volumespec.Ready, binding.NewLocation(id.New(), name, "a", volumespec.Storage{Driver: volumespec.Directory}, 0)
	for _, edit := range edits {
		edit(p, &claim.Spec)
	}
	w.locked(func() { w.disks[p.Location.ID], w.acked[name] = &disk{p.Location.NodeID, 100, true}, 100 })
	if w.Put(p); p.Claimed {
		w.Put(claim)
	}
}

func mounts(volumes ...string) func(*swarm.ServiceSpec) {
	return func(s *swarm.ServiceSpec) {
		for _, name := range volumes {
			s.TaskTemplate.ContainerSpec.Mounts = append(s.TaskTemplate.ContainerSpec.Mounts, mount.Mount{Type: mount.TypeVolume, Source: name, Target: "/" + name})
		}
	}
}

func (w *world) addService(name string, options ...func(*swarm.ServiceSpec)) {
	w.Put(statetest.Service(name, 1, options...))
	elapse(time.Second)
}

func (w *world) controller() (c *Controller) {
	w.locked(func() { c = w.c })
	return c
}

type request func(*Planner) (*state.VolumeOperation, error)

// submit commits a request as the API does.
func (w *world) submit(r request) (op *state.VolumeOperation, err error) {
	c := w.controller()
	err = w.Update(w.t.Context(), func(v *state.View) ([]state.Change, error) {
		pl := c.Planner(v, id.New(), time.Now())
		op, err = r(pl)
		return pl.Changes(), err
	})
	return op, err
}

func (w *world) start(r request) *state.VolumeOperation {
	w.t.Helper()
	op, err := w.submit(r)
	if err != nil {
		w.t.Fatal(err)
	}
	return op
}

func (w *world) wait(op *state.VolumeOperation) *state.VolumeOperation {
	w.t.Helper()
	if !w.controller().await(w.t.Context(), time.Now().Add(time.Hour), func(v *state.View) bool { return v.VolumeOperation(op.ID).Done }) {
		w.t.Fatalf("still not done: %+v", w.controller().Status(w.View(), w.View().VolumeOperation(op.ID)))
	}
	return w.View().VolumeOperation(op.ID)
}

func (w *world) run(r request) *state.VolumeOperation {
	w.t.Helper()
	op := w.wait(w.start(r))
	if op.Error != "" {
		w.t.Fatalf("%s failed: %s", op.Type, op.Error)
	}
	return op
}

// checkClean checks that every location on a node has one record and the reverse, and
// that no volume is left marked.
func (w *world) checkClean() {
	w.t.Helper()
	elapse(10 * time.Second)
	w.mu.Lock()
	defer w.mu.Unlock()
	var recorded, present []string
	for p := range w.View().PersistentVolumes("") {
		if p.Held || p.Operation != "" || p.Phase == volumespec.Deleting {
			w.t.Errorf("volume is left as %+v", p)
		}
		if p.Location.ID != "" {
			recorded = append(recorded, p.Location.ID)
		}
	}
	for s := range w.View().VolumeSnapshots("") {
		if recorded = append(recorded, s.Location.ID); !s.TakenAt.IsZero() && w.disks[s.Location.ID].data == torn {
			w.t.Errorf("snapshot %s is incomplete", s.Name)
		}
	}
	for locationID := range w.disks {
		present = append(present, locationID)
	}
	slices.Sort(recorded)
	if slices.Sort(present); !slices.Equal(recorded, present) {
		w.t.Errorf("recorded locations %v, but the nodes have %v", recorded, present)
	}
}

// checkServing checks that a volume is on a node, has every acknowledged write, and has a task.
func (w *world) checkServing(name, nodeID string) {
	w.t.Helper()
	p := w.volume(name)
	w.locked(func() {
		if d := w.disks[p.Location.ID]; p.Location.NodeID != nodeID || d.data != w.acked[name] || !d.active {
			w.t.Errorf("%s is %+v, want it active on %s with write %d", name, d, nodeID, w.acked[name])
		}
	})
	if n := len(slices.Collect(w.View().TasksOfVolume(p.ID))); n != 1 {
		w.t.Errorf("%s has %d tasks, want 1", name, n)
	}
}

func wantError(t *testing.T, got any, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("got error %q, want %q", fmt.Sprint(got), want)
	}
}
