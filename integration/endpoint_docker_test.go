//go:build docker

package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"shoal/internal/tiertest"
)

const inDefault = ".default.svc.cluster.local"

func TestEndpoints(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := formSite(t, 2, 1)
	h := s.Host(1)
	shoal(t, h, "network", "create", "--ipv6", "front")
	s.createService(t, "web", "--mode global --network front -e UDP_ADDR=:9000 --hostname web-{{.Node.Hostname}} "+
		"--endpoint site,port=http:80:8080,port=53:9000/udp")
	s.createService(t, "idle", sleepy+"--replicas 0 --network front --endpoint lazy,port=80:8080")
	s.converged(t, h, "web", 2)
	task := s.taskNamespace(t, h, "web")
	for _, part := range []struct {
		name string
		run  func(*testing.T, *site, namespace)
	}{
		{"ports", endpointPorts},
		{"headless", headlessEndpoint},
		{"wake", func(t *testing.T, s *site, task namespace) {
			s.awaitSleep(t, "idle")
			for _, vip := range task.addressesOf(t, "lazy") {
				task.served(t, at(vip, 80), "hello")
			}
		}},
		{"update", endpointUpdate},
		{"daemon stopped", func(t *testing.T, s *site, task namespace) {
			pass(t, time.Second) // for the standby process to get the last change
			ok(t, h.Daemon().Kill9())
			task.hasRecords(t, "_http._tcp.site"+inDefault, dns.TypeSRV, "0 1 81 site"+inDefault+".")
			task.hasRecords(t, "missing"+inDefault, dns.TypeA, "NXDOMAIN")
		}},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(t, s, task) })
	}
}

// records returns the sorted data of the answers of a resolver, or its error code.
func (ns namespace) records(resolver, name string, kind uint16) ([]string, error) {
	conn, err := ns.dial("udp", at(resolver, 53))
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

func (ns namespace) hasRecords(t *testing.T, name string, kind uint16, want ...string) {
	t.Helper()
	waitFor(t, fmt.Sprintf("%s to have the records %q", name, want), func() (string, bool) {
		got, err := ns.records("127.0.0.11", name, kind)
		return fmt.Sprint(got, err), err == nil && slices.Equal(got, want)
	})
}

// addressesOf returns the one IPv4 and the one IPv6 address of a name.
func (ns namespace) addressesOf(t *testing.T, name string) (addrs []string) {
	t.Helper()
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		found, err := ns.records("127.0.0.11", name, kind)
		if err != nil || len(found) != 1 {
			t.Fatalf("%s %s: %q, error %v", name, dns.TypeToString[kind], found, err)
		}
		addrs = append(addrs, found[0])
	}
	return addrs
}

// endpointPorts connects from a task of the service, so that it also reaches itself.
func endpointPorts(t *testing.T, s *site, task namespace) {
	for _, name := range []string{"site", "site.default", "site.default.svc", "site" + inDefault} {
		task.resolves(t, name, s.vip(t, "web", "front"))
	}
	for _, vip := range task.addressesOf(t, "site"+inDefault) {
		for _, host := range []string{"web-h1", "web-h2"} {
			task.reaches(t, at(vip, 80), host)
			task.reaches(t, at(vip, 8080), host)
			waitFor(t, "a datagram from "+host, func() (string, bool) {
				conn, err := task.dial("udp", at(vip, 53))
				ok(t, err)
				defer conn.Close()
				fmt.Fprint(conn, "ping")
				reply := make([]byte, 256)
				n, err := conn.Read(reply)
				return fmt.Sprint(string(reply[:n]), err), strings.Contains(string(reply), host)
			})
		}
		if task.accepts(at(vip, 53)) {
			t.Errorf("%s forwards TCP on a UDP port", vip)
		}
		reverse, _ := dns.ReverseAddr(vip)
		task.hasRecords(t, reverse, dns.TypePTR, "site"+inDefault+".")
	}
	task.hasRecords(t, "_http._tcp.site"+inDefault, dns.TypeSRV, "0 1 80 site"+inDefault+".")
	task.hasRecords(t, "site"+inDefault, dns.TypeTXT)
	task.hasRecords(t, "missing"+inDefault, dns.TypeA, "NXDOMAIN")
	resolver, err := task.resolve(t.Context(), "kube-dns.kube-system.svc.cluster.local")
	ok(t, err)
	if got, err := task.records(resolver[0], "site"+inDefault, dns.TypeA); !slices.Equal(got, []string{s.vip(t, "web", "front")}) {
		t.Errorf("kube-dns responds with %q, error %v", got, err)
	}
	if rules := onHost(t, s.Host(1), "nft list table inet shoal"); !strings.Contains(rules, "udp . 53 : 9000") {
		t.Errorf("nft does not show the port map:\n%s", rules)
	}
}

// headlessEndpoint uses tasks that never become ready.
func headlessEndpoint(t *testing.T, s *site, task namespace) {
	s.createService(t, "db", "--replicas 2 --identity db --network front --readiness-probe tcp=1 "+
		"--endpoint peers,headless,publish-not-ready,port=raft:7000 --endpoint ready,headless")
	peers := []string{"0 1 7000 db-0.peers" + inDefault + ".", "0 1 7000 db-1.peers" + inDefault + "."}
	task.hasRecords(t, "_raft._tcp.peers"+inDefault, dns.TypeSRV, peers...)
	task.hasRecords(t, "peers", dns.TypeSRV, peers...)
	for _, host := range []string{"db-0", "db-1"} {
		addr := task.addressesOf(t, host+".peers"+inDefault)[0]
		task.reaches(t, at(addr, 8080), "hello")
		task.resolves(t, host, addr)
		task.resolves(t, host+".db", addr)
	}
	task.hasRecords(t, "ready", dns.TypeA, "NXDOMAIN")
	task.hasRecords(t, "db-0.ready"+inDefault, dns.TypeA, "NXDOMAIN")
}

func endpointUpdate(t *testing.T, s *site, task namespace) {
	h, vip := s.Host(1), s.vip(t, "web", "front")
	before := s.containerOf(t, h, "web")
	shoal(t, h, "service", "update", "--endpoint-add", "site,port=http:81:8080", "web")
	task.reaches(t, at(vip, 81), "hello")
	if task.accepts(at(vip, 80)) || s.containerOf(t, h, "web") != before {
		t.Error("the old port is still forwarded, or the task was replaced")
	}
	awaitOutput(t, h, "service inspect --pretty web", "81/tcp -> 8080 (http)")
}
