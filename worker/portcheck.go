package worker

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"

	ingressapi "shoal/api/ingress"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/worker/ingress"
	"shoal/worker/probe"
	"shoal/worker/usage"
)

func changesServices(down assignment.Down) bool {
	return down.Fabric != nil && len(down.Fabric.Services) > 0
}

// withPortChecks fills in the ports of the tasks' routes. They come with the network state, because
// routes change without replacing a task.
func (w *Worker) withPortChecks(tasks []assignment.Task) []assignment.Task {
	k := w.network.Known()
	if k == nil {
		return tasks
	}
	checks := map[string][]assignment.PortCheck{}
	warmUps := map[string][]assignment.RouteRequest{}
	for i := range tasks {
		t := &tasks[i]
		s := k.Services[t.ServiceID]
		t.RouteGeneration = s.RouteGeneration
		if len(s.Routes) == 0 {
			continue
		}
		if _, isKnown := checks[s.ID]; !isKnown {
			checks[s.ID] = s.PortChecks()
			warmUps[s.ID] = s.WarmUpRequests()
		}
		t.PortChecks = checks[s.ID]
		t.WarmUp = warmUps[s.ID]
		t.Requests = s.ExpectedRequests(t.Revision)
		for _, p := range s.Ports {
			if p.Protocol == "tcp" {
				t.PublishedPorts = append(t.PublishedPorts, p.Target)
			}
		}
	}
	return tasks
}

// dialMesh connects to a task from the address of this node's proxy.
func (w *Worker) dialMesh(ctx context.Context, t assignment.Task, to netip.AddrPort) error {
	if err := w.network.AwaitPolicy(ctx, t, to.Addr()); err != nil {
		return err
	}
	conn, err := w.dialAsProxy(ctx, to)
	if err != nil {
		return err
	}
	return conn.Close()
}

func (w *Worker) dialAsProxy(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	var from netip.Addr
	if k := w.network.Known(); k != nil {
		from = ingress.SourceAddr(*k, w.cfg.NodeID)
	}
	conn, err := new(net.Dialer).DialTCP(ctx, "tcp4", netip.AddrPortFrom(from, 0), to)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

func (w *Worker) routeClient() probe.RouteClient {
	return probe.RouteClient{Dial: w.dialAsProxy, Routes: w.routesOf}
}

func (w *Worker) routesOf(host string) (routes []ingressapi.Route) {
	k := w.network.Known()
	if k == nil {
		return nil
	}
	for _, s := range k.Services {
		for _, r := range s.Routes {
			if r.Host == host && !r.Hidden {
				routes = append(routes, r)
			}
		}
	}
	return routes
}

// checkListeners returns whether a task listens on each port.
func (w *Worker) checkListeners(taskID string, ports []uint16) (responses []assignment.Response, _ error) {
	containers := w.held.containers()
	i := slices.IndexFunc(containers, func(c usage.Container) bool { return c.TaskID == taskID })
	if i < 0 {
		return nil, apierr.NotFound("task", taskID)
	}
	sockets := probe.ListenersOf(containers[i].PID)
	for _, port := range ports {
		response := assignment.NoResponse
		if probe.Listens(sockets, port) {
			response = assignment.Listening
		}
		responses = append(responses, response)
	}
	return responses, nil
}

// CheckRoutes tells a manager how a task of this node responds on the paths of its routes, or on its published ports.
func (w *Worker) CheckRoutes(_ http.ResponseWriter, r *http.Request) ([]assignment.Response, error) {
	const maxBytes = 1 << 20
	var check assignment.RouteCheck
	if err := json.NewDecoder(io.LimitReader(r.Body, maxBytes)).Decode(&check); err != nil {
		return nil, apierr.Invalid("route check: %v", err)
	}
	if len(check.Requests) > assignment.MaxRouteRequests {
		return nil, apierr.Invalid("route check: more than %d requests", assignment.MaxRouteRequests)
	}
	if len(check.Ports) > 0 {
		return w.checkListeners(check.TaskID, check.Ports)
	}
	var task assignment.Endpoint
	if k := w.network.Known(); k != nil {
		task = k.Endpoints[check.TaskID]
	}
	i := slices.IndexFunc(task.Mesh, netip.Addr.Is4)
	if i < 0 || task.NodeID != w.cfg.NodeID || w.plane == nil {
		return nil, apierr.NotFound("task", check.TaskID)
	}
	return w.routeClient().Sample(r.Context(), task.Mesh[i], check), nil
}
