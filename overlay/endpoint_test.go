package overlay

import (
	"fmt"
	"slices"
	"testing"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/overlay/dns"
	"shoal/overlay/filter"
)

const inShop = ".shop.svc.cluster.local"

func shopService(key, vip string, endpoints ...api.Endpoint) assignment.Service {
	return assignment.Service{ID: key, Name: "shop_" + key, Stack: "shop", Endpoints: endpoints, Networks: []assignment.ServiceNetwork{
		{NetworkID: "n1", VIPs: ips(vip), Aliases: []string{key}},
	}}
}

func replica(service string, ordinal int, addr string, ready bool) assignment.Endpoint {
	return with(task(service, ordinal+1, "here", "n1", addr), func(e *assignment.Endpoint) {
		e.Hostname, e.Identity, e.Serving = fmt.Sprint(service, "-", ordinal), true, ready
	})
}

func frontZone(n *namer, k assignment.Known) *dns.Zone {
	n.table(k, "here")
	return n.zones["n1"]
}

func knownOnFront(services []assignment.Service, tasks ...assignment.Endpoint) assignment.Known {
	network := front()
	network.Pools[0].Gateway = ips("10.0.1.1")[0]
	return knownOf([]assignment.Network{network}, services, tasks...)
}

// wantRecords compares the addresses and SRV records of names. "" is a name that z does not have.
func wantRecords(t *testing.T, z *dns.Zone, want map[string]string) {
	t.Helper()
	for name, records := range want {
		got := ""
		if addrs, ok := z.Names[name]; ok {
			got = fmt.Sprint(addrs)
		}
		if z.Absent[name] {
			got += "NXDOMAIN"
		}
		for _, r := range z.SRV[name] {
			got += fmt.Sprintf(" %s:%d", r.Target, r.Port)
		}
		if got != records {
			t.Errorf("%s: %q, want %q", name, got, records)
		}
	}
}

func TestEndpointNames(t *testing.T) {
	ports := []api.EndpointPort{{Name: "sql", Port: 80, TargetPort: 8080}}
	db := shopService("db", "10.0.1.2",
		api.Endpoint{Name: "sql", Namespace: "prod", Ports: ports},
		api.Endpoint{Name: "peers", Headless: true, PublishNotReady: true, Ports: ports},
		api.Endpoint{Name: "db", Headless: true})
	z := frontZone(new(namer), knownOnFront([]assignment.Service{db}, replica("db", 0, "10.0.1.5", true), replica("db", 1, "10.0.1.6", false)))
	const vip, inProd = "[10.0.1.2] sql", ".prod.svc.cluster.local"
	const peers = " db-0.peers" + inShop + ":8080 db-1.peers" + inShop + ":8080"
	wantRecords(t, z, map[string]string{
		"sql": vip + inProd + ":80", "sql.prod": vip + inProd + ":80", "sql" + inProd: vip + inProd + ":80",
		"sql.shop": vip + inShop + ":80", "sql.shop.svc": vip + inShop + ":80", "sql" + inShop: vip + inShop + ":80",
		"_sql._tcp.sql" + inShop: "[] sql" + inShop + ":80", "_tcp.sql" + inShop: "[]", "_sql._udp.sql": "", "db-0.sql": "",

		"peers": "[10.0.1.5 10.0.1.6]" + peers, "_sql._tcp.peers.shop": "[]" + peers,
		"db-1.peers": "[10.0.1.6]", "db-1.peers" + inShop: "[10.0.1.6]",

		// A headless endpoint replaces the alias, and hides the task that is not ready.
		"db": "[10.0.1.5] db-0.db" + inShop + ":0", "db-0.db": "[10.0.1.5]", "db-1.db": "NXDOMAIN", "db-1.db" + inShop: "NXDOMAIN",
		"shop_db": "[10.0.1.2]",

		"cluster.local": "[]", "svc.cluster.local": "[]", "prod.svc.cluster.local": "[]", "shop.svc": "[]",
		"kube-dns.kube-system.svc.cluster.local": "[10.0.1.1]",
	})
	for addr, want := range map[string]string{"10.0.1.2": "sql" + inProd, "10.0.1.5": "db-0.peers" + inShop, "10.0.1.6": "db-1.peers" + inShop} {
		if got := z.Reverse[ips(addr)[0]]; got != want {
			t.Errorf("PTR %s: %s, want %s", addr, got, want)
		}
	}
	if !slices.Contains(z.Domains, "cluster.local") {
		t.Errorf("domains %v lack cluster.local", z.Domains)
	}
}

func TestIdentitiesWithoutEndpoints(t *testing.T) {
	z := frontZone(new(namer), knownOnFront([]assignment.Service{shopService("db", "10.0.1.2")}, replica("db", 0, "10.0.1.5", false)))
	wantRecords(t, z, map[string]string{
		"db-0.db": "[10.0.1.5]", "db-0.shop_db": "[10.0.1.5]", "db-0.db.shop": "[10.0.1.5]", "db-0.db" + inShop: "[10.0.1.5]",
		"db" + inShop: "[10.0.1.2]", "cluster.local": "", "kube-dns.kube-system.svc.cluster.local": "",
	})
	if len(z.Hostnames["db-0"]) != 1 || len(z.Domains) > 0 {
		t.Errorf("hostnames %v, domains %v; want db-0 and no domain", z.Hostnames, z.Domains)
	}
}

func TestSharedEndpointFollowsReadyTasks(t *testing.T) {
	endpoints := []api.Endpoint{{Name: "site"}, {Name: "all", Headless: true}}
	blue, green := shopService("blue", "10.0.1.2", endpoints...), shopService("green", "10.0.1.3", endpoints...)
	n, k := new(namer), knownOnFront([]assignment.Service{blue, green}, replica("blue", 0, "10.0.1.5", false))
	wantRecords(t, frontZone(n, k), map[string]string{"site": "[10.0.1.2 10.0.1.3]", "all": "NXDOMAIN"})

	k = k.With(assignment.Fabric{Endpoints: []assignment.Endpoint{task("green", 1, "there", "n1", "10.0.1.6")}})
	const greenTask = " 10-0-1-6.all" + inShop + ":0"
	wantRecords(t, frontZone(n, k), map[string]string{"site": "[10.0.1.3]", "all": "[10.0.1.6]" + greenTask, "10-0-1-6.all" + inShop: "[10.0.1.6]"})

	k = k.With(assignment.Fabric{Endpoints: []assignment.Endpoint{replica("blue", 0, "10.0.1.5", true)}})
	wantRecords(t, frontZone(n, k), map[string]string{"site": "[10.0.1.2 10.0.1.3]", "all": "[10.0.1.5 10.0.1.6] blue-0.all" + inShop + ":0" + greenTask})

	green.Endpoints = nil
	wantRecords(t, frontZone(n, k.With(assignment.Fabric{Services: []assignment.Service{green}})), map[string]string{"site": "[10.0.1.2]"})
}

func TestEndpointCannotTakeTheNameOfAnotherStack(t *testing.T) {
	other := shopService("other", "10.0.1.3", api.Endpoint{Name: "db", Namespace: "shop"})
	other.Stack = "lab"
	z := frontZone(new(namer), knownOnFront([]assignment.Service{shopService("db", "10.0.1.2"), other}, task("db", 1, "here", "n1", "10.0.1.5")))
	wantRecords(t, z, map[string]string{"db.shop": "[10.0.1.2]", "db" + inShop: "[10.0.1.2]", "db.lab": "[10.0.1.3]"})
}

func TestPortMaps(t *testing.T) {
	mapped := []api.EndpointPort{{Port: 80, TargetPort: 8080}, {Protocol: "udp", Port: 53, TargetPort: 5353}, {Port: 443}}
	got := portMaps(shopService("web", "10.0.1.2",
		api.Endpoint{Name: "a", Ports: mapped}, api.Endpoint{Name: "b", Ports: mapped},
		api.Endpoint{Name: "c", Headless: true, Ports: []api.EndpointPort{{Port: 81, TargetPort: 8081}}}))
	if want := []filter.PortMap{{Protocol: "tcp", Port: 80, Target: 8080}, {Protocol: "udp", Port: 53, Target: 5353}}; !slices.Equal(got, want) {
		t.Errorf("port maps %v, want %v", got, want)
	}
}
