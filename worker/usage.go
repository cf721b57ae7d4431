package worker

import (
	"net/http"
	"path/filepath"

	apiusage "shoal/api/usage"
	"shoal/core/taskstate"
	"shoal/internal/net/wire"
	"shoal/worker/engine"
	"shoal/worker/usage"
)

func (w *Worker) newSampler() *usage.Sampler {
	cfg := usage.Config{Running: w.containers, Traffic: w.Traffic, Requests: w.requests, Dir: w.cfg.Dir, Log: w.log}
	cfg.Engine, _ = w.engine.(usage.Engine)
	if w.cfg.Engine == nil {
		cfg.Root = "/"
	}
	if docker, ok := w.engine.(*engine.Engine); ok {
		cfg.Dirs = func() []string { return []string{docker.LastDataRoot(), filepath.Dir(w.cfg.Dir)} }
	}
	return usage.New(cfg)
}

// ServeUsage serves the measurements of this node to a manager.
func (w *Worker) ServeUsage(rw http.ResponseWriter, r *http.Request) {
	if r.URL.Path == apiusage.SpacePath {
		wire.HandleJSON(w.measureSpace)(rw, r)
		return
	}
	w.sampler.ServeHTTP(rw, r)
}

// containers lists the containers to sample.
func (w *Worker) containers() []usage.Container {
	all := w.held.containers()
	for _, c := range all {
		for _, sidecar := range w.executor.Sidecars(c.TaskID) {
			c.ID, c.PID, c.Sidecar = sidecar.ID, sidecar.PID, true
			all = append(all, c)
		}
	}
	return all
}

// containers lists the running main containers, including those that are not healthy yet.
func (h *held) containers() []usage.Container {
	h.mu.Lock()
	defer h.mu.Unlock()
	var running []usage.Container
	for _, t := range h.known {
		if s := t.Status; s.ContainerID != "" && s.PID != 0 && s.State <= taskstate.Running {
			running = append(running, usage.Container{TaskID: t.ID, ServiceID: t.ServiceID, Slot: t.Slot, ID: s.ContainerID, PID: s.PID})
		}
	}
	return running
}
