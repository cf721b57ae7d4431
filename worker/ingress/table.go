package ingress

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"shoal/api/ingress"
	"shoal/core/assignment"
	"shoal/overlay"
	"shoal/worker/ingress/proxy"
)

// SourceAddr returns the address from which a node connects to tasks, or the zero value if it has none yet.
func SourceAddr(k assignment.Known, nodeID string) (source netip.Addr) {
	for _, subnet := range k.Peers[nodeID].Mesh {
		if subnet.Addr().Is4() {
			_, _, source = overlay.MeshAddrs(subnet)
		}
	}
	return source
}

// buildTable returns equal tables for equal states. A service of the previous table, which may be nil, stays
// without its routes while it has tasks, so that they can finish their requests.
func buildTable(k assignment.Known, nodeID string, previous *proxy.Table) *proxy.Table {
	services := map[string]*proxy.Service{}
	for _, s := range cmp.Or(previous, &proxy.Table{}).Services {
		services[s.ID] = &proxy.Service{ID: s.ID, Name: s.Name}
	}
	for _, s := range k.Services {
		if ingress.AreServed(s.Routes) || len(s.Routes) == 0 && len(s.AuthPorts) > 0 {
			services[s.ID] = &proxy.Service{
				ID: s.ID, Name: s.Name, Stack: s.Stack, Routes: s.Routes, AuthPorts: s.AuthPorts,
				Wake: s.Wake, CanaryWeight: s.CanaryWeight, HoldTime: s.HoldTime, FormerPorts: s.FormerPorts,
			}
		}
	}
	for _, e := range k.Endpoints {
		if s := services[e.ServiceID]; s != nil {
			addEndpoint(s, e, &k, nodeID)
		}
	}
	t := &proxy.Table{Ingress: k.Ingress, Credentials: k.Credentials, Source: SourceAddr(k, nodeID)}
	for _, s := range services {
		if len(s.Routes)+len(s.AuthPorts)+len(s.Tasks) > 0 {
			slices.SortFunc(s.Tasks, func(a, b proxy.Task) int { return cmp.Compare(a.ID, b.ID) })
			t.Services = append(t.Services, *s)
		}
	}
	rank := func(s proxy.Service) int {
		if k.Services[s.ID].Leaving { // of two equal routes, the proxy serves the first
			return 0
		}
		return 1
	}
	slices.SortFunc(t.Services, func(a, b proxy.Service) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a.ID, b.ID)) })
	return t
}

func addEndpoint(s *proxy.Service, e assignment.Endpoint, k *assignment.Known, nodeID string) {
	task := proxy.Task{ID: e.ID, Revision: e.Revision, Unrouted: len(s.Routes)+len(s.AuthPorts) == 0}
	isAllowed := k.Allows(nodeID, &e)
	task.Excluded = !task.Unrouted && !isAllowed && e.Serving
	if !task.Unrouted && isAllowed {
		task.Serving = e.Serving
		task.Candidate = e.Candidate
		task.Distance = k.Distance(nodeID, &e)
		task.Local = e.NodeID == nodeID
		s.HoldTime = max(s.HoldTime, e.HoldTime) // also before the task has an address
	}
	if i := slices.IndexFunc(e.Mesh, netip.Addr.Is4); i >= 0 {
		task.Addr = e.Mesh[i]
		s.Tasks = append(s.Tasks, task)
	}
}

// reserveHosts keeps requests for the dashboard's hosts from all services, because browsers send cookies to every port.
func reserveHosts(t *proxy.Table, hosts []string) (problems []string) {
	var reserved []ingress.Route
	for _, host := range hosts {
		host = strings.ToLower(strings.TrimSuffix(host, "."))
		// A host with a route is not covered by wildcards. No resolved path matches this one, and it has no tasks.
		reserved = append(reserved, ingress.Route{Host: host, Path: "/.", Exact: true, TLS: ingress.TLSOff})
		matches := func(r ingress.Route) bool { return r.Host == host }
		for i, s := range t.Services {
			if slices.ContainsFunc(s.Routes, matches) {
				t.Services[i].Routes = slices.DeleteFunc(slices.Clone(s.Routes), matches)
				problems = append(problems, fmt.Sprintf(
					"route %s of service %s is not served, because the dashboard has that name: change the route or ui-host", host, s.Name))
			}
		}
	}
	if len(reserved) > 0 {
		t.Services = append(t.Services, proxy.Service{Routes: reserved})
	}
	return problems
}

// portsOf returns the HTTP and the HTTPS port, or none for a nil table.
func portsOf(t *proxy.Table) []uint16 {
	if t == nil {
		return nil
	}
	return []uint16{t.Settings.HTTPPort, t.Settings.HTTPSPort}
}

// taskNodes returns the IDs of the nodes whose tasks get the requests of a table.
func taskNodes(t *proxy.Table, k assignment.Known) map[string]bool {
	nodeIDs := map[string]bool{}
	for _, s := range t.Services {
		for _, task := range s.Tasks {
			if task.Serving || task.Candidate {
				nodeIDs[k.Endpoints[task.ID].NodeID] = true
			}
		}
	}
	return nodeIDs
}
