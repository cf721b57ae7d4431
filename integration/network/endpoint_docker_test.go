//go:build docker

package network

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"shoal/integration/harness"
)

const inDefault = ".default.svc.cluster.local"

func namedEndpoints(t *testing.T, s *harness.Site) {
	h := s.Host(1)
	harness.Shoal(t, h, "network", "create", "--ipv6", "front")
	s.CreateService(t, "web", "--mode global --network front -e UDP_ADDR=:9000 --hostname web-{{.Node.Hostname}} "+
		"--endpoint site,port=http:80:8080,port=53:9000/udp")
	s.CreateService(t, "idle", harness.Sleepy+"--replicas 0 --network front --endpoint lazy,port=80:8080")
	s.Converged(t, h, "web", 2)
	task := s.TaskNamespace(t, h, "web")
	for _, part := range []struct {
		name string
		run  func(*testing.T, *harness.Site, harness.Namespace)
	}{
		{"ports", endpointPorts},
		{"headless", headlessEndpoint},
		{"wake", func(t *testing.T, s *harness.Site, task harness.Namespace) {
			s.AwaitSleep(t, "idle")
			for _, vip := range addressesOf(t, task, "lazy") {
				task.Served(t, harness.At(vip, 80), "hello")
			}
		}},
		{"policy", networkPolicy},
		{"update", endpointUpdate},
		{"daemon stopped", func(t *testing.T, s *harness.Site, task harness.Namespace) {
			harness.Hold(t, time.Second) // for the standby process to get the last change
			harness.Must(t, h.Daemon().Kill9())
			hasRecords(t, task, "_http._tcp.site"+inDefault, dns.TypeSRV, "0 1 81 site"+inDefault+".")
			hasRecords(t, task, "missing"+inDefault, dns.TypeA, "NXDOMAIN")
			harness.StartDaemon(t, h)
		}},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(t, s, task) })
	}
}

// queryRecords returns the sorted data of the answers of a resolver, or its error code.
func queryRecords(ns harness.Namespace, resolver, name string, kind uint16) ([]string, error) {
	conn, err := ns.Dial("udp", harness.At(resolver, 53))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	reply, _, err := new(dns.Client).ExchangeWithConn(new(dns.Msg).SetQuestion(dns.Fqdn(name), kind), &dns.Conn{Conn: conn})
	if err != nil {
		return nil, err
	}
	if reply.Rcode != dns.RcodeSuccess {
		return []string{dns.RcodeToString[reply.Rcode]}, nil
	}
	var found []string
	for _, record := range reply.Answer {
		found = append(found, strings.TrimPrefix(record.String(), record.Header().String()))
	}
	slices.Sort(found)
	return found, nil
}

func hasRecords(t *testing.T, ns harness.Namespace, name string, kind uint16, want ...string) {
	t.Helper()
	harness.WaitFor(t, fmt.Sprintf("%s to have the records %q", name, want), func() (string, bool) {
		got, err := queryRecords(ns, "127.0.0.11", name, kind)
		return fmt.Sprint(got, err), err == nil && slices.Equal(got, want)
	})
}

// addressesOf returns the one IPv4 and the one IPv6 address of a name.
func addressesOf(t *testing.T, ns harness.Namespace, name string) (addrs []string) {
	t.Helper()
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		found, err := queryRecords(ns, "127.0.0.11", name, kind)
		if err != nil || len(found) != 1 {
			t.Fatalf("%s %s: %q, error %v", name, dns.TypeToString[kind], found, err)
		}
		addrs = append(addrs, found[0])
	}
	return addrs
}

// endpointPorts connects from a task of the service, so that it also reaches itself.
func endpointPorts(t *testing.T, s *harness.Site, task harness.Namespace) {
	for _, name := range []string{"site", "site.default", "site.default.svc", "site" + inDefault} {
		task.Resolves(t, name, s.VIP(t, "web", "front"))
	}
	for _, vip := range addressesOf(t, task, "site"+inDefault) {
		for _, host := range []string{"web-h1", "web-h2"} {
			task.Reaches(t, harness.At(vip, 80), host)
			task.Reaches(t, harness.At(vip, 8080), host)
			harness.WaitFor(t, "a datagram from "+host, func() (string, bool) {
				conn, err := task.Dial("udp", harness.At(vip, 53))
				harness.Must(t, err)
				defer conn.Close()
				fmt.Fprint(conn, "ping")
				reply := make([]byte, 256)
				n, err := conn.Read(reply)
				return fmt.Sprint(string(reply[:n]), err), strings.Contains(string(reply), host)
			})
		}
		if task.Accepts(harness.At(vip, 53)) {
			t.Errorf("%s forwards TCP on a UDP port", vip)
		}
		reverse, _ := dns.ReverseAddr(vip)
		hasRecords(t, task, reverse, dns.TypePTR, "site"+inDefault+".")
	}
	hasRecords(t, task, "_http._tcp.site"+inDefault, dns.TypeSRV, "0 1 80 site"+inDefault+".")
	hasRecords(t, task, "site"+inDefault, dns.TypeTXT)
	hasRecords(t, task, "missing"+inDefault, dns.TypeA, "NXDOMAIN")
	resolver, err := task.Resolve(t.Context(), "kube-dns.kube-system.svc.cluster.local")
	harness.Must(t, err)
	if got, err := queryRecords(task, resolver[0], "site"+inDefault, dns.TypeA); !slices.Equal(got, []string{s.VIP(t, "web", "front")}) {
		t.Errorf("kube-dns responds with %q, error %v", got, err)
	}
	if rules := harness.OnHost(t, s.Host(1), "nft list table inet shoal"); !strings.Contains(rules, "udp . 53 : 9000") {
		t.Errorf("nft does not show the port map:\n%s", rules)
	}
}

// headlessEndpoint uses tasks that never become ready.
func headlessEndpoint(t *testing.T, s *harness.Site, task harness.Namespace) {
	s.CreateService(t, "db", "--replicas 2 --identity db --network front --readiness-probe tcp=1 "+
		"--endpoint peers,headless,publish-not-ready,port=raft:7000 --endpoint ready,headless")
	peers := []string{"0 1 7000 db-0.peers" + inDefault + ".", "0 1 7000 db-1.peers" + inDefault + "."}
	hasRecords(t, task, "_raft._tcp.peers"+inDefault, dns.TypeSRV, peers...)
	hasRecords(t, task, "peers", dns.TypeSRV, peers...)
	for _, host := range []string{"db-0", "db-1"} {
		addr := addressesOf(t, task, host+".peers"+inDefault)[0]
		task.Reaches(t, harness.At(addr, 8080), "hello")
		task.Resolves(t, host, addr)
		task.Resolves(t, host+".db", addr)
	}
	hasRecords(t, task, "ready", dns.TypeA, "NXDOMAIN")
	hasRecords(t, task, "db-0.ready"+inDefault, dns.TypeA, "NXDOMAIN")
}

func endpointUpdate(t *testing.T, s *harness.Site, task harness.Namespace) {
	h, vip := s.Host(1), s.VIP(t, "web", "front")
	before := s.ContainerOf(t, h, "web")
	harness.Shoal(t, h, "service", "update", "--endpoint-add", "site,port=http:81:8080", "web")
	task.Reaches(t, harness.At(vip, 81), "hello")
	if task.Accepts(harness.At(vip, 80)) || s.ContainerOf(t, h, "web") != before {
		t.Error("the old port is still forwarded, or the task was replaced")
	}
	harness.AwaitOutput(t, h, "service inspect --pretty web", "81/tcp -> 8080 (http)")
}
