package worker

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"shoal/api"
	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/worker/engine"
)

// Traffic returns the connections and requests that this node balances for metered services.
// Each call takes a sample; call it every few seconds.
func (w *Worker) Traffic() []usage.Traffic {
	if w.plane == nil {
		return nil
	}
	if w.ingress != nil {
		return w.ingress.AddTraffic(w.plane.Traffic())
	}
	return w.plane.Traffic()
}

func (w *Worker) requests() []usage.Requests {
	if w.ingress == nil {
		return nil
	}
	return w.ingress.Requests()
}

func (w *Worker) recordRequests(b usage.Batch) { w.sampler.RecordRequests(b) }

// configure completes the networking of a task's running container. The executor
// calls it before it reports the task as running, so no node sends to it yet.
func (w *Worker) configure(t assignment.Task, c *engine.Container) ([]netip.Addr, error) {
	mesh, err := w.network.Configure(t, c)
	if err != nil || t.Status.State >= taskstate.Running {
		return mesh, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	addrs := slices.Concat(append(slices.Collect(maps.Values(c.Addrs)), mesh)...)
	if err := w.plane.TaskStarted(ctx, t, c.PID, addrs); err != nil {
		w.log.Warn("connections to the task may be refused until it listens", "task", t.ID, "error", err)
	}
	return mesh, nil
}

func (w *Worker) holdFindings() []api.Finding {
	if w.plane == nil {
		return nil
	}
	err := w.plane.HoldError()
	if err == nil {
		return nil
	}
	return []api.Finding{{
		Check: "sleeping services", Level: api.Warn,
		Detail: "this node refuses their connections instead of holding them: " + err.Error(),
		Remedy: "install the kernel modules nfnetlink_queue and nft_queue, then restart the daemon",
	}}
}
