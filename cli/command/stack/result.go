package stack

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/internal/served"
	"shoal/cli/progress"
)

// maxLines limits the ports, and the routes, that a deploy prints.
const maxLines = 20

// result is the document of a deploy or a rollback.
type result struct {
	stackspec.Plan
	Converged bool   // false with --detach
	Error     string `json:",omitempty"`
	Endpoints []endpoint
}

// endpoint is where a published port can be reached.
type endpoint struct {
	Service, Host    string
	Port, TargetPort uint32
	Protocol         swarm.PortConfigProtocol
	// AllNodes means that the routing mesh also serves the port on the other nodes.
	AllNodes bool
}

// finish waits for an accepted plan, and reports the result.
func finish(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, name string, plan stackspec.Plan, began time.Time) error {
	r := &result{Plan: plan, Endpoints: []endpoint{}}
	s.Report(r)
	var err error
	if plan.Changed {
		format.WriteDone(s.Out, plan)
		if !w.Quiet {
			printRestarts(s.Err, plan)
		}
		err = waitStack(ctx, s, api, w, name, plan.Revision, began)
	} else {
		err = unchanged(ctx, s, api, w, name)
	}
	if err != nil {
		r.Error = err.Error()
		return err
	}
	r.Converged = !w.Detach
	if w.Detach {
		return nil
	}
	routed, warnings := served.Check(ctx, api, name)
	s.Warn(warnings)
	if !s.Structured() && (w.Quiet || !plan.Changed) {
		return nil
	}
	found, err := endpoints(ctx, api, name)
	if err != nil {
		fmt.Fprintf(s.Err, "cannot list the published ports: %v\n", err)
	}
	r.Endpoints = append(r.Endpoints, found...)
	printEndpoints(s.Out, name, found)
	if err == nil && !s.Structured() {
		printRoutes(ctx, s, api, routed)
	}
	return nil
}

func printEndpoints(w io.Writer, stack string, all []endpoint) {
	for _, e := range all[:min(len(all), maxLines)] {
		line := fmt.Sprintf("%s is reachable at %s/%s", e.Service, net.JoinHostPort(e.Host, fmt.Sprint(e.Port)), e.Protocol)
		if e.AllNodes {
			line += ", and at this port of every node"
		}
		fmt.Fprintln(w, line)
	}
	if len(all) > maxLines {
		fmt.Fprintf(w, "%d more ports are published; see 'shoal stack services %s' and 'shoal ps %[2]s'\n", len(all)-maxLines, stack)
	}
}

// endpoints lists the ports of the routing mesh once, and those in host mode for each running task.
func endpoints(ctx context.Context, api *client.Client, stack string) (found []endpoint, err error) {
	own := filters.NewArgs(filters.Arg("label", inStack(stack)))
	services, err := api.ServiceList(ctx, swarm.ServiceListOptions{Filters: own})
	if err != nil {
		return nil, err
	}
	tasks, err := api.ListTasks(ctx, swarm.TaskListOptions{Filters: own})
	if err != nil {
		return nil, err
	}
	nodes, err := api.NodeList(ctx, swarm.NodeListOptions{})
	if err != nil {
		return nil, err
	}
	addrs, anyNode := readyAddrs(nodes)
	names := map[string]string{}
	for _, s := range services {
		names[s.ID] = s.Spec.Name
		for _, p := range s.Endpoint.Ports {
			if p.PublishMode != swarm.PortConfigPublishModeHost {
				found = append(found, endpoint{s.Spec.Name, anyNode, p.PublishedPort, p.TargetPort, p.Protocol, true})
			}
		}
	}
	for _, t := range tasks {
		if t.Status.State != swarm.TaskStateRunning || addrs[t.NodeID] == "" {
			continue
		}
		for _, p := range t.Status.PortStatus.Ports {
			host := cmp.Or(boundAddress(t.Spec.Run, p), addrs[t.NodeID])
			found = append(found, endpoint{names[t.ServiceID], host, p.PublishedPort, p.TargetPort, p.Protocol, false})
		}
	}
	slices.SortFunc(found, func(a, b endpoint) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Port, b.Port), cmp.Compare(a.Host, b.Host))
	})
	return slices.Compact(found), nil
}

// readyAddrs returns the addresses of the ready nodes by ID, and the one to show for the routing mesh.
func readyAddrs(nodes []swarm.Node) (addrs map[string]string, anyNode string) {
	addrs = map[string]string{}
	for _, n := range nodes {
		if n.Status.State != swarm.NodeStateReady {
			continue
		}
		addrs[n.ID] = n.Status.Addr
		if anyNode == "" || n.Spec.Role == swarm.NodeRoleManager { // a worker may be behind NAT
			anyNode = n.Status.Addr
		}
	}
	return addrs, anyNode
}

// boundAddress returns the only address on which a task publishes a port, or "".
func boundAddress(run *runspec.Spec, p swarm.PortConfig) string {
	for _, b := range run.BoundPorts() {
		if b.TargetPort == p.TargetPort && cmp.Or(b.PublishedPort, p.PublishedPort) == p.PublishedPort && !b.HostIP.IsUnspecified() {
			return b.HostIP.String()
		}
	}
	return ""
}
