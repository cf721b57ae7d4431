package release_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/api/usage"
	"shoal/api/volumespec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/backoff"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/task/safeguard"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// hosts run tasks and store volumes. What a task does depends on its image: "broken" fails,
// "unready" never passes its probe, "unlistening" misses the port check of its route,
// "converting" fails before it is ready, "endless" never completes, and any other job completes after a second. A container
// takes a second to stop, and appends its image's tag to its volumes when it starts.
type hosts struct {
	volumerpc.Agent // calls that the tests do not make
	store           *statetest.Store

	mu         sync.Mutex
	data       map[string]string // by location ID
	started    []string          // SERVICE=IMAGE
	stopping   map[string]bool
	unwritable string   // copies of data that contains this text fail
	failing    []string // further images that fail
	logsHang   bool
	slowChecks bool // running tasks do not confirm the ports of new routes
	rate       int  // requests per second for each routed service, through each node
	served     map[servedKey]usage.Counts
	site       *site // optional
	copiesHang bool
	stopsHang  bool
	used       int64 // by each location, of 100 GiB
	lacksRsync bool
	copyTime   time.Duration // beyond a second
}

func (h *hosts) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (h *hosts) work(ctx context.Context) error {
	return controller.Loop(ctx, h.store, controller.Every(time.Second), func(ctx context.Context) (time.Time, error) {
		return time.Now(), h.store.Update(ctx, func(v *state.View) (changes []state.Change, _ error) {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.site.serveSecond(v)
			for old := range v.Tasks() {
				if status := h.site.checkStart(v, old); status != nil {
					changes = append(changes, withStatus(old, *status)...)
				} else if to := h.nextState(v, old); to != old.Status.State {
					t := *old
					t.Status = taskstate.Status{State: to, At: time.Now(), ContainerID: t.ID}
					if to == taskstate.Failed {
						t.Status.Err, t.Status.ExitCode = "task: non-zero exit (3)", 3
					}
					if to == taskstate.Starting {
						t.Status.Reason, t.Status.Message = startStatus(v, old)
					}
					changes = append(changes, state.Put(&t))
				} else if s := v.Service(old.ServiceID); h.confirmsRoutes(s, old) {
					t := *old
					t.Status.RouteGeneration = s.RouteGeneration
					changes = append(changes, state.Put(&t))
				}
			}
			return append(changes, safeguard.PlanStatuses(v, changes)...), nil
		})
	})
}

func withStatus(old *state.Task, status taskstate.Status) []state.Change {
	if old.Status.Message == status.Message {
		return nil
	}
	t := *old
	t.Status = status
	return []state.Change{state.Put(&t)}
}

func (h *hosts) confirmsRoutes(s *state.Service, t *state.Task) bool {
	return !h.slowChecks && s != nil && t.Status.Available() && t.Status.RouteGeneration != s.RouteGeneration
}

func startStatus(v *state.View, t *state.Task) (taskstate.Reason, string) {
	if v.Revision(t.ServiceID, t.Revision).Spec.TaskTemplate.ContainerSpec.Image == "unlistening" {
		return taskstate.ReasonPortTimeout, portResult
	}
	return taskstate.NoReason, probeResult
}

func (h *hosts) nextState(v *state.View, t *state.Task) taskstate.State {
	now := t.Status.State
	switch {
	case now < taskstate.Assigned || now.Terminal():
		return now
	case t.Desired > taskstate.Complete && (!h.stopping[t.ID] || h.stopsHang):
		h.stopping[t.ID] = true
		return now
	case t.Desired > taskstate.Complete:
		return taskstate.Shutdown
	case t.Desired < taskstate.Running || v.Revision(t.ServiceID, t.Revision) == nil:
		return max(now, taskstate.Ready)
	}
	spec := v.Revision(t.ServiceID, t.Revision).Spec
	image := spec.TaskTemplate.ContainerSpec.Image
	switch {
	case image == "unready", image == "unlistening":
		return taskstate.Starting
	case image == "converting" && now == taskstate.Starting:
		return taskstate.Failed
	case now < taskstate.Running:
		h.started = append(h.started, spec.Name+"="+image)
		for _, volume := range t.Volumes {
			h.data[volume.LocationID] += image[strings.LastIndex(image, ":")+1:] + ";"
		}
		if image == "converting" {
			return taskstate.Starting
		}
	case image == "broken", slices.Contains(h.failing, image):
		return taskstate.Failed
	case (query.IsJob(spec.Mode) || converge.RunsOnce(&spec)) && image != "endless":
		return taskstate.Complete
	}
	return taskstate.Running
}

// tail returns the task's environment as its output.
func (h *hosts) tail(ctx context.Context, t *state.Task, lines int) ([]string, error) {
	var hang bool
	h.locked(func() { hang = h.logsHang })
	if hang {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	env := h.store.View().Revision(t.ServiceID, t.Revision).Spec.TaskTemplate.ContainerSpec.Env
	return slices.Clone(env[max(0, len(env)-lines):]), nil
}

func (h *hosts) Inventory(_ context.Context, r volumerpc.InventoryRequest) (volumerpc.Inventory, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := volumerpc.Inventory{
		Tools: []string{volumerpc.Rsync}, Locations: map[string]volumerpc.Observation{},
		Space: map[string]volumerpc.Space{"": {Capacity: 100 << 30, Free: 100<<30 - h.used*int64(len(h.data))}},
	}
	if h.lacksRsync {
		out.Tools = nil
	}
	for _, l := range r.Locations {
		_, exists := h.data[l.ID]
		out.Locations[l.ID] = volumerpc.Observation{Exists: exists, Used: new(max(h.used, 1))}
	}
	return out, nil
}

func (h *hosts) Create(_ context.Context, l volumespec.Location) error {
	h.locked(func() { h.data[l.ID] = "" })
	return nil
}

func (h *hosts) Activate(context.Context, volumespec.Location) (string, error) { return "", nil }

func (h *hosts) SetAside(context.Context, volumespec.Location) error { return nil }

func (h *hosts) Resize(context.Context, volumespec.Location) error { return nil }

func (h *hosts) Delete(_ context.Context, l volumespec.Location) error {
	h.locked(func() { delete(h.data, l.ID) })
	return nil
}

func (h *hosts) Export(context.Context, volumerpc.ExportRequest) (string, error) { return "", nil }

func (h *hosts) Copy(ctx context.Context, r volumerpc.CopyRequest, _ volumerpc.Report) (volumerpc.Result, error) {
	return h.Snapshot(ctx, volumerpc.SnapshotRequest{Pairs: []volumerpc.Pair{{From: r.From, To: r.To}}}, nil)
}

func (h *hosts) Snapshot(ctx context.Context, r volumerpc.SnapshotRequest, _ volumerpc.Report) (volumerpc.Result, error) {
	takes := time.Second
	h.locked(func() {
		takes += h.copyTime
		if h.copiesHang {
			takes = 100 * time.Hour
		}
	})
	if err := backoff.Pause(ctx, takes); err != nil {
		return volumerpc.Result{}, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, pair := range r.Pairs {
		if h.unwritable != "" && strings.Contains(h.data[pair.From.ID], h.unwritable) {
			return volumerpc.Result{}, errors.New("no space left on device")
		}
		h.data[pair.To.ID] = h.data[pair.From.ID]
	}
	return volumerpc.Result{}, nil
}
