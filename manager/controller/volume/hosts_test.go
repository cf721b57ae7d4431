package volume_test

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/backoff"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const gib = 1 << 30

// brokenImage is rejected by every host.
const brokenImage = "broken:1"

// address is where data is. Shared storage has no host.
type address struct{ host, name string }

type data struct {
	number int
	used   int64
}

type container struct {
	host, slot string
	data       []*data
	running    bool
	stopAt     time.Time
}

// hosts run tasks without the checks of a real worker, so that only the leader's
// decisions keep data safe. A host that is down keeps running its containers.
type hosts struct {
	test  *testing.T
	tasks *statetest.Store

	mu         sync.Mutex
	disk       map[address]*data
	created    int
	free       map[string]int64 // by host; 100 GiB if absent
	remote     []string
	found      map[string][]volumerpc.Found // by host
	copies     []volumerpc.Copy             // on h3
	setAside   map[string]*volumerpc.Label  // of the locations that are reported as such, by ID
	containers map[string]*container        // by task ID
	stopTime   time.Duration
	slow       time.Duration // delays each inventory
	broken     string        // a host that rejects tasks
	noShare    bool          // shared storage cannot be activated
	overlaps   int           // starts on the data of a task that has the same slot or is stopping

	unreachable string // the ID of a node whose inventories fail
}

func newHosts(t *testing.T, store *statetest.Store) *hosts {
	return &hosts{test: t, tasks: store, disk: map[address]*data{}, free: map[string]int64{}, containers: map[string]*container{}, stopTime: 3 * time.Second}
}

func (h *hosts) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

// put creates data, as the engine does for a missing volume.
func (h *hosts) put(at address) *data {
	if h.disk[at] == nil {
		h.created++
		h.disk[at] = &data{number: h.created}
	}
	return h.disk[at]
}

func active(host string, l volumespec.Location) address {
	if l.Driver == volumespec.Docker {
		return address{host, l.EngineName}
	}
	return aside(host, l)
}

func aside(host string, l volumespec.Location) address {
	if !l.Driver.Local() {
		host = ""
	}
	if l.External {
		return address{host, l.Path}
	}
	return address{host, "/" + l.ID}
}

func (h *hosts) work(ctx context.Context) error {
	for {
		changed, due := h.tasks.Changed(), time.Time{}
		err := h.tasks.Update(ctx, func(v *state.View) (changes []state.Change, _ error) {
			h.mu.Lock()
			defer h.mu.Unlock()
			for t := range v.Tasks() {
				if t.Status.State < taskstate.Assigned || t.Status.State.Terminal() || binding.Down(v.Node(t.NodeID)) {
					continue
				}
				next := *t
				if next.Status = h.step(v, t); next.Status.State != t.Status.State {
					changes = append(changes, state.Put(&next))
				} else if t.Desired > taskstate.Complete {
					due = time.Now().Add(time.Second)
				}
			}
			return changes, nil
		})
		if err = cmp.Or(err, backoff.Until(ctx, changed, due)); err != nil {
			return err
		}
	}
}

func (h *hosts) step(v *state.View, t *state.Task) taskstate.Status {
	status, c := t.Status, h.containers[t.ID]
	status.At, status.Err = time.Now(), ""
	switch {
	case t.Desired > taskstate.Complete && c != nil && c.running:
		if c.stopAt = cmp.Or(c.stopAt, time.Now().Add(h.stopTime)); !time.Now().Before(c.stopAt) {
			c.running, status.State = false, taskstate.Shutdown
		}
	case t.Desired > taskstate.Complete:
		status.State = taskstate.Shutdown
	case c == nil:
		status.State = taskstate.Rejected
		if c = h.prepare(v, t); c != nil {
			h.containers[t.ID], status.State, status.ContainerID = c, taskstate.Ready, t.ID
		}
	case t.Desired > taskstate.Ready && !c.running:
		for _, o := range h.containers {
			if o.running && (o.slot == c.slot || !o.stopAt.IsZero()) && o.data[0] == c.data[0] {
				h.overlaps++
			}
		}
		c.running, status.State = true, taskstate.Running
	}
	return status
}

func (h *hosts) prepare(v *state.View, t *state.Task) *container {
	spec := &v.Revision(t.ServiceID, t.Revision).Spec
	c := &container{host: v.Node(t.NodeID).Description.Hostname, slot: spec.Name + strconv.Itoa(t.Slot)}
	if c.host == h.broken || spec.TaskTemplate.ContainerSpec.Image == brokenImage {
		return nil
	}
	for _, tv := range t.Volumes {
		p := v.PersistentVolume(tv.VolumeID)
		at := active(c.host, p.Location)
		if h.disk[at] == nil && p.Phase != volumespec.Pending {
			return nil
		}
		c.data = append(c.data, h.put(at))
	}
	if len(t.Volumes) == 0 {
		c.data = append(c.data, h.put(address{c.host, spec.TaskTemplate.ContainerSpec.Mounts[0].Source}))
	}
	return c
}

// agent implements the calls that this package makes.
type agent struct {
	volumerpc.Agent
	*hosts
	nodeID string
}

func (a agent) host() string { return a.tasks.View().Node(a.nodeID).Description.Hostname }

func (a agent) inUse(d *data) bool {
	for _, c := range a.containers {
		if c.running && c.host == a.host() && slices.Contains(c.data, d) {
			return true
		}
	}
	return false
}

func (a agent) Inventory(ctx context.Context, r volumerpc.InventoryRequest) (volumerpc.Inventory, error) {
	var delay time.Duration
	var isUnreachable bool
	a.locked(func() {
		delay = a.slow
		isUnreachable = a.unreachable == a.nodeID
	})
	if err := backoff.Pause(ctx, delay); err != nil || isUnreachable || a.tasks.View().Node(a.nodeID) == nil {
		return volumerpc.Inventory{}, errdefs.ErrUnavailable
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	out := volumerpc.Inventory{
		Found:  a.found[a.host()],
		Remote: a.remote, Locations: map[string]volumerpc.Observation{},
		Space: map[string]volumerpc.Space{"": {Capacity: 100 * gib, Free: cmp.Or(a.free[a.host()], 100*gib)}},
	}
	if r.Copies && a.host() == "h3" {
		out.Copies = a.copies
	}
	for _, l := range r.Locations {
		seen := volumerpc.Observation{Exists: a.disk[aside(a.host(), l)] != nil}
		if d := a.disk[active(a.host(), l)]; d != nil {
			seen = volumerpc.Observation{Exists: true, InUse: a.inUse(d), Used: new(d.used)}
			if l.Driver == volumespec.Docker {
				seen.Identity = strconv.Itoa(d.number)
			}
		}
		seen.Label = a.setAside[l.ID]
		seen.SetAside = seen.Label != nil
		if slices.Contains(r.Dated, l.ID) {
			seen.WrittenAt = time.Unix(1, 0)
		}
		out.Locations[l.ID] = seen
	}
	for at, d := range a.disk {
		if at.host == a.host() && at.name[0] != '/' {
			out.Engine = append(out.Engine, volumerpc.EngineVolume{Name: at.name, Identity: strconv.Itoa(d.number)})
		}
	}
	return out, nil
}

func (a agent) rename(from, to address) (*data, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	d := cmp.Or(a.disk[from], a.disk[to])
	switch {
	case d == nil:
		return nil, errdefs.ErrNotFound
	case a.inUse(d):
		return nil, errdefs.ErrUnavailable
	case a.disk[to] != nil && a.disk[to] != d:
		return nil, errdefs.ErrConflict
	}
	delete(a.disk, from)
	a.disk[to] = d
	return d, nil
}

func (a agent) Activate(_ context.Context, l volumespec.Location) (string, error) {
	var noShare bool
	a.locked(func() { noShare = a.noShare })
	if noShare && !l.Driver.Local() {
		return "", errdefs.ErrUnavailable
	}
	a.locked(func() { delete(a.setAside, l.ID) })
	d, err := a.rename(aside(a.host(), l), active(a.host(), l))
	if err != nil || l.Driver != volumespec.Docker {
		return "", err
	}
	return strconv.Itoa(d.number), nil
}

func (a agent) SetAside(_ context.Context, l volumespec.Location) error {
	a.locked(func() { delete(a.found, a.host()) })
	_, err := a.rename(active(a.host(), l), aside(a.host(), l))
	return err
}

func (a agent) Delete(_ context.Context, l volumespec.Location) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if d := a.disk[active(a.host(), l)]; d != nil && strconv.Itoa(d.number) == l.Identity {
		delete(a.disk, active(a.host(), l))
	}
	delete(a.disk, aside(a.host(), l))
	return nil
}
