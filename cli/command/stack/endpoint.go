package stack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	shoalapi "shoal/api"
	"shoal/api/client"
	"shoal/api/runspec"
	"shoal/cli/command"
	"shoal/cli/workflow/outside"
	"shoal/core/assignment"
)

// endpoint is where a published port can be reached.
type endpoint struct {
	Service, Host    string
	Port, TargetPort uint32
	Protocol         swarm.PortConfigProtocol
	// AllNodes means that the routing mesh also serves the port on the other nodes.
	AllNodes bool
	// conflicts names the nodes on which another program keeps the port.
	conflicts string
}

// describe returns a sentence such as "web is reachable at 192.0.2.1:80/tcp".
func (e endpoint) describe(state string) string {
	line := fmt.Sprintf("%s is %s at %s/%s", e.Service, state, net.JoinHostPort(e.Host, fmt.Sprint(e.Port)), e.Protocol)
	if e.AllNodes {
		line += ", and at this port of every node"
	}
	return line
}

// describeFromOutside connects to the port, at the public address of its node if there is one.
func (e endpoint) describeFromOutside(ctx context.Context, nodes []shoalapi.Node, connects func(context.Context, netip.AddrPort) bool) string {
	i := slices.IndexFunc(nodes, func(n shoalapi.Node) bool { return n.Status.Addr == e.Host })
	isTestable := i >= 0 && e.Protocol == swarm.PortConfigProtocolTCP
	if !isTestable {
		return e.describe("published")
	}
	for _, addr := range outside.TargetOf(ctx, nodes[i]).Addrs {
		if connects(ctx, netip.AddrPortFrom(addr, uint16(e.Port))) {
			e.Host = addr.String()
			return e.describe("reachable")
		}
	}
	return e.describe("published") + ", but this computer cannot connect to it"
}

// checkConflicts fails if a published port does not lead to its service on some node.
func checkConflicts(all []endpoint) error {
	var faults []error
	for _, e := range all {
		if e.conflicts != "" && len(faults) < maxLines {
			faults = append(faults, fmt.Errorf(
				"%s is not reachable at port %d/%s of %s, where another program uses that port: stop that program, or publish another port",
				e.Service, e.Port, e.Protocol, e.conflicts))
		}
	}
	return errors.Join(faults...)
}

func printEndpoints(ctx context.Context, s *command.Shell, api *client.Client, stack string, all []endpoint) {
	lines := make([]string, min(len(all), maxLines))
	nodes := sync.OnceValue(func() []shoalapi.Node {
		found, _ := api.ListNodes(ctx, swarm.NodeListOptions{}) // without them, no port is tested
		return found
	})
	isFromOutside := outside.IsRemote(s, api) && !s.Structured()
	var probes sync.WaitGroup
	for i, e := range all[:len(lines)] {
		if isFromOutside {
			probes.Go(func() { lines[i] = e.describeFromOutside(ctx, nodes(), outside.Connects) })
		} else {
			lines[i] = e.describe("reachable")
		}
	}
	probes.Wait()
	for _, line := range lines {
		fmt.Fprintln(s.Out, line)
	}
	if len(all) > maxLines {
		fmt.Fprintf(s.Out, "%d more ports are published; see 'shoal stack services %s' and 'shoal ps %[2]s'\n", len(all)-maxLines, stack)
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
	conflicts := portConflicts(nodes)
	names := map[string]string{}
	for _, s := range services {
		names[s.ID] = s.Spec.Name
		for _, p := range s.Endpoint.Ports {
			if p.PublishMode != swarm.PortConfigPublishModeHost {
				found = append(found, endpoint{
					Service: s.Spec.Name, Host: anyNode, Port: p.PublishedPort, TargetPort: p.TargetPort, Protocol: p.Protocol,
					AllNodes: true, conflicts: nodeNames(conflicts.Nodes(p)),
				})
			}
		}
	}
	for _, t := range tasks {
		if t.Status.State != swarm.TaskStateRunning || addrs[t.NodeID] == "" {
			continue
		}
		for _, p := range t.Status.PortStatus.Ports {
			host := cmp.Or(boundAddress(t.Spec.Run, p), addrs[t.NodeID])
			found = append(found, endpoint{Service: names[t.ServiceID], Host: host, Port: p.PublishedPort, TargetPort: p.TargetPort, Protocol: p.Protocol})
		}
	}
	slices.SortFunc(found, func(a, b endpoint) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Port, b.Port), cmp.Compare(a.Host, b.Host))
	})
	return slices.Compact(found), nil
}

func portConflicts(nodes []swarm.Node) assignment.PortConflicts {
	conflicts := assignment.PortConflicts{}
	for _, n := range nodes {
		conflicts.Add(n.Description.Hostname, &n.Description, n.Status.State)
	}
	return conflicts
}

// nodeNames counts the nodes if they are too many to name.
func nodeNames(names []string) string {
	if len(names) > maxLines {
		return fmt.Sprintf("%d nodes", len(names))
	}
	return strings.Join(names, ", ")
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
