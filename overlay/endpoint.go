package overlay

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/overlay/dns"
	"shoal/overlay/filter"
)

// The domains of Kubernetes' service discovery.
const (
	clusterDomain = "cluster.local"
	serviceDomain = "svc." + clusterDomain
	// resolverName is what the resolver lines of nginx name in charts.
	resolverName = "kube-dns.kube-system." + serviceDomain
)

// portMaps returns the ports of a service's virtual IPs that lead to another port.
func portMaps(s assignment.Service) (list []filter.PortMap) {
	for _, e := range s.Endpoints {
		for _, p := range e.Ports {
			m := filter.PortMap{Protocol: string(p.WithDefaults().Protocol), Port: p.Port, Target: p.TargetPort}
			if !e.Headless && p.Translated() && !slices.Contains(list, m) {
				list = append(list, m)
			}
		}
	}
	return list
}

func hasAffinity(s assignment.Service) bool {
	return slices.ContainsFunc(s.Endpoints, func(e api.Endpoint) bool { return e.SessionAffinity })
}

// stackName returns KEY.STACK, or "" for a service without a stack.
func stackName(s *assignment.Service) string {
	if s.Stack == "" {
		return ""
	}
	return strings.TrimPrefix(s.Name, s.Stack+"_") + "." + s.Stack
}

// ownNames returns the names that a service has without aliases and endpoints.
func ownNames(s *assignment.Service) []string {
	names := []string{s.Name, s.Name + "." + Suffix}
	if name := stackName(s); name != "" {
		names = append(names, name, name+"."+Suffix, name+"."+serviceDomain)
	}
	return names
}

// tasksByService groups the tasks of the services that name their tasks, in a fixed order.
func (m *members) tasksByService() map[string][]endpointOn {
	tasks := map[string][]endpointOn{}
	for _, s := range m.services {
		if len(s.service.Endpoints)+len(s.service.OtherEndpoints) > 0 {
			tasks[s.service.ID] = nil
		}
	}
	for _, e := range m.endpoints {
		if list, ok := tasks[e.endpoint.ServiceID]; !e.endpoint.Inactive && (ok || e.endpoint.Identity) {
			tasks[e.endpoint.ServiceID] = append(list, e)
		}
	}
	for _, list := range tasks {
		slices.SortFunc(list, func(a, b endpointOn) int { return cmp.Compare(a.endpoint.ID, b.endpoint.ID) })
	}
	return tasks
}

// nameIdentities adds HOSTNAME.SERVICE for tasks with a stable identity, ready or not.
func (m *members) nameIdentities(names nameSet, tasks map[string][]endpointOn) {
	for _, s := range m.services {
		for _, t := range tasks[s.service.ID] {
			if !t.endpoint.Identity {
				continue
			}
			for _, domain := range slices.Concat(ownNames(s.service), s.on.Aliases) {
				names.join(t.endpoint.Hostname+"."+domain, t.on.Addrs)
			}
		}
	}
}

// provider is one service's part of an endpoint name.
type provider struct {
	serviceOn
	*api.Endpoint
	fqdn    string       // of the endpoint, for SRV targets
	tasks   []endpointOn // ready or not
	serving bool         // a task is ready
}

func (p provider) headless() bool { return p.Headless || p.service.DNSRR }

func (p provider) publishes(t endpointOn) bool {
	return (p.PublishNotReady || t.endpoint.Serving) && (p.Hostname == "" || strings.EqualFold(p.Hostname, t.endpoint.Hostname))
}

// namespaces returns the values of NS for an endpoint. The first is used in PTR records.
func namespaces(s *assignment.Service, e *api.Endpoint) []string {
	stack := strings.ToLower(cmp.Or(s.Stack, "default"))
	return slices.Compact([]string{cmp.Or(e.Namespace, stack), stack})
}

// nameEndpoints adds the records of named endpoints. They take precedence over aliases and over
// the names of services in the same stack, but cannot take the name of another stack's service.
func (m *members) nameEndpoints(z *dns.Zone, network assignment.Network, tasks map[string][]endpointOn) {
	domains := map[string][]provider{}
	for _, s := range m.services {
		for _, e := range slices.Concat(s.service.Endpoints, s.service.OtherEndpoints) {
			p := provider{serviceOn: s, Endpoint: &e, tasks: tasks[s.service.ID], serving: len(m.tasks[s.service.ID]) > 0}
			p.addDomains(z, domains)
		}
	}
	if len(domains) == 0 {
		return
	}
	m.preferOwner(network, domains)
	z.SRV, z.Absent, z.CNAME = map[string][]dns.SRV{}, map[string]bool{}, map[string]string{}
	slices.Sort(z.Domains)
	z.Domains = append(slices.Compact(z.Domains), clusterDomain)
	names := nameSet(z.Names)
	if len(network.Pools) > 0 {
		names.put(resolverName, []netip.Addr{network.Pools[0].Gateway})
	}
	for _, name := range []string{clusterDomain, serviceDomain, "kube-system." + serviceDomain} {
		names.exists(name)
	}
	for _, s := range m.services {
		protect(s.service, domains)
		if s.service.Stack != "" {
			names.exists(s.service.Stack + "." + serviceDomain)
		}
	}
	records := nameSet{}
	for domain, providers := range domains {
		nameDomain(z, records, domain, providers)
	}
	for name := range z.Absent {
		delete(names, name)
	}
	for name, addrs := range records {
		names[name] = addrs
		delete(z.Absent, name)
	}
}

// protect removes the endpoints of other stacks from the names of s.
func protect(s *assignment.Service, domains map[string][]provider) {
	for _, name := range ownNames(s) {
		name = strings.ToLower(name)
		if domains[name] = slices.DeleteFunc(domains[name], func(p provider) bool { return p.service.Stack != s.Stack }); len(domains[name]) == 0 {
			delete(domains, name)
		}
	}
}

// addDomains adds p to each name of its endpoint, and adds its namespaces and PTR records to z.
func (p provider) addDomains(z *dns.Zone, domains map[string][]provider) {
	for i, namespace := range namespaces(p.service, p.Endpoint) {
		name := p.Name + "." + namespace
		p.fqdn = name + "." + serviceDomain
		if i == 0 {
			domains[p.Name] = append(domains[p.Name], p)
			p.nameAddrs(z.Reverse)
		}
		for _, domain := range []string{name, name + ".svc", p.fqdn} {
			domains[domain] = append(domains[domain], p)
		}
		z.Domains = append(z.Domains, namespace+".svc")
		nameSet(z.Names).exists(namespace + ".svc")
		nameSet(z.Names).exists(namespace + "." + serviceDomain)
	}
}

// nameAddrs sets PTR records, unless an earlier endpoint has.
func (p provider) nameAddrs(reverse map[netip.Addr]string) {
	set := func(name string, addrs []netip.Addr) {
		if len(addrs) > 0 && !strings.HasSuffix(reverse[addrs[0]], serviceDomain) {
			nameAddrs(reverse, name, addrs)
		}
	}
	if p.ExternalName != "" {
		return
	}
	if !p.headless() {
		set(p.fqdn, p.on.VIPs)
		return
	}
	for _, t := range p.tasks {
		if p.publishes(t) {
			set(taskLabel(t)+"."+p.fqdn, t.on.Addrs)
		}
	}
}

// nameDomain adds the records at and below one name of an endpoint. If some of its services have
// ready tasks, the virtual IPs of the others are left out.
func nameDomain(z *dns.Zone, records nameSet, domain string, providers []provider) {
	anyServing := slices.ContainsFunc(providers, func(p provider) bool { return p.serving })
	var addrs []netip.Addr
	srv := srvSet{domain: domain, records: z.SRV, seen: map[srvKey]bool{}}
	for _, p := range providers {
		switch {
		case p.ExternalName != "":
			z.CNAME[domain] = strings.ToLower(strings.TrimSuffix(p.ExternalName, "."))
			records.exists(domain)
			return
		case p.headless():
			addrs = append(addrs, p.nameTasks(z, records, srv)...)
		case p.serving || !anyServing:
			addrs = append(addrs, p.on.VIPs...)
			srv.add(p, p.fqdn)
		}
	}
	if len(addrs) == 0 { // NXDOMAIN, as the Kubernetes DNS specification requires
		z.Absent[domain] = true
		return
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	records.join(domain, slices.Compact(addrs))
	for key := range srv.seen {
		records.exists(key.name)
		if key.name != domain {
			_, parent, _ := strings.Cut(key.name, ".")
			records.exists(parent)
		}
	}
}

// nameTasks adds the records of the tasks of a headless endpoint, and returns their addresses.
func (p provider) nameTasks(z *dns.Zone, records nameSet, srv srvSet) (addrs []netip.Addr) {
	for _, t := range p.tasks {
		label := taskLabel(t)
		switch {
		case label == "":
		case p.publishes(t) && t.avoided && !p.PublishNotReady && p.Hostname == "":
			records.join(label+"."+srv.domain, t.on.Addrs)
		case p.publishes(t):
			addrs = append(addrs, t.on.Addrs...)
			records.join(label+"."+srv.domain, t.on.Addrs)
			srv.add(p, label+"."+p.fqdn)
		default:
			z.Absent[label+"."+srv.domain] = true
		}
	}
	return addrs
}

// taskLabel returns a task's name within a headless endpoint: its hostname if that is a DNS label,
// or else its address with dashes.
func taskLabel(t endpointOn) string {
	const maxLabel = 63
	name := strings.ToLower(t.endpoint.Hostname)
	switch {
	case len(t.on.Addrs) == 0:
		return ""
	case name != "" && len(name) <= maxLabel && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_") == "":
		return name
	}
	return strings.ReplaceAll(t.on.Addrs[0].String(), ".", "-") // IPv4 comes first
}

// srvSet collects the SRV records of one name of an endpoint, without duplicates.
type srvSet struct {
	domain  string
	records map[string][]dns.SRV
	seen    map[srvKey]bool
}

type srvKey struct {
	name   string
	record dns.SRV
}

// add adds a record for each port of p to the endpoint's name, and to that of the port if it has one.
func (s srvSet) add(p provider, target string) {
	if len(p.Ports) == 0 && p.headless() { // peers discover each other by the targets alone
		s.put(s.domain, dns.SRV{Target: target})
	}
	for _, port := range p.Ports {
		port = port.WithDefaults()
		record := dns.SRV{Target: target, Port: port.Port}
		if p.headless() {
			record.Port = port.TargetPort
		}
		s.put(s.domain, record)
		if port.Name != "" {
			s.put("_"+port.Name+"._"+string(port.Protocol)+"."+s.domain, record)
		}
	}
}

func (s srvSet) put(name string, record dns.SRV) {
	if key := (srvKey{name, record}); !s.seen[key] {
		s.seen[key] = true
		s.records[name] = append(s.records[name], record)
	}
}
