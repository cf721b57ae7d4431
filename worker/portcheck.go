package worker

import (
	"context"
	"net"
	"net/netip"

	"shoal/api/assignment"
	"shoal/worker/ingress"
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
	for i := range tasks {
		t := &tasks[i]
		s := k.Services[t.ServiceID]
		t.RouteGeneration = s.RouteGeneration
		if len(s.Routes) == 0 {
			continue
		}
		if _, isKnown := checks[s.ID]; !isKnown {
			checks[s.ID] = s.PortChecks()
		}
		t.PortChecks = checks[s.ID]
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
	var from netip.Addr
	if k := w.network.Known(); k != nil {
		from = ingress.SourceAddr(*k, w.cfg.NodeID)
	}
	conn, err := new(net.Dialer).DialTCP(ctx, "tcp4", netip.AddrPortFrom(from, 0), to)
	if err != nil {
		return err
	}
	return conn.Close()
}
