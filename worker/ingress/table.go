package ingress

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"shoal/api/assignment"
	"shoal/api/ingress"
	"shoal/overlay"
	"shoal/worker/ingress/proxy"
)

// buildTable returns equal tables for equal states.
func buildTable(k assignment.Known, nodeID string) *proxy.Table {
	t := &proxy.Table{Ingress: k.Ingress, Credentials: k.Credentials}
	for _, subnet := range k.Peers[nodeID].Mesh {
		if subnet.Addr().Is4() {
			_, _, t.Source = overlay.MeshAddrs(subnet)
		}
	}
	tasks := map[string][]proxy.Task{}
	for _, e := range k.Endpoints {
		if i := slices.IndexFunc(e.Mesh, netip.Addr.Is4); i >= 0 && len(k.Services[e.ServiceID].Routes) > 0 {
			tasks[e.ServiceID] = append(tasks[e.ServiceID], proxy.Task{
				ID: e.ID, Addr: e.Mesh[i], Serving: e.Serving, Candidate: e.Candidate, Revision: e.Revision,
			})
		}
	}
	for _, s := range k.Services {
		if len(s.Routes) > 0 {
			slices.SortFunc(tasks[s.ID], func(a, b proxy.Task) int { return cmp.Compare(a.ID, b.ID) })
			t.Services = append(t.Services, proxy.Service{
				ID: s.ID, Name: s.Name, Routes: s.Routes, Wake: s.Wake, Tasks: tasks[s.ID], CanaryWeight: s.CanaryWeight,
			})
		}
	}
	slices.SortFunc(t.Services, func(a, b proxy.Service) int { return cmp.Compare(a.ID, b.ID) })
	return t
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
