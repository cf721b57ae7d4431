//go:build docker

package network

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/miekg/dns"

	"shoal/api"
	"shoal/api/netpolicy"
	"shoal/integration/harness"
)

// policySite runs testdata/policy. Each service has a task on both hosts.
type policySite struct {
	*harness.Site
	user harness.User
}

func networkPolicy(t *testing.T, s *harness.Site, _ harness.Namespace) {
	p := policySite{s, harness.User{Host: s.Host(1), Dir: t.TempDir()}}
	harness.Must(t, os.CopyFS(p.user.Dir, os.DirFS("testdata/policy")))
	const deploy = "shoal stack deploy -q --resolve-image never -c "
	p.user.Expect(t, deploy+"guest.yaml guest", 1, "first deploy stack data")
	p.user.Expect(t, "ALLOWED="+s.Host(2).Addr+" "+deploy+"data.yaml data && "+deploy+"guest.yaml guest", 0)
	p.user.Expect(t, "shoal stack export data >export.yaml && "+deploy+"export.yaml data", 0, "no changes")
	t.Run("names", p.names)
	t.Run("matrix", p.matrix)
	t.Run("sources", p.sources)
	t.Run("affinity", p.affinity)
	t.Run("changes", p.changes)
}

func (p policySite) names(t *testing.T) {
	app, guest := p.TaskNamespace(t, p.Host(1), "data_app"), p.TaskNamespace(t, p.Host(1), "guest_db")
	db := p.VIP(t, "data_db", "data_default")
	app.Resolves(t, "db", db)
	guest.Resolves(t, "db", p.VIP(t, "guest_db", "guest_default"))
	for _, name := range []string{"db.data", "db.data.svc.cluster.local"} {
		guest.Resolves(t, name, db)
	}
	hasRecords(t, guest, "alias", dns.TypeA, db, "db.data.svc.cluster.local.")
	app.Resolves(t, "second", p.TaskNamespace(t, p.Host(2), "data_db").Addrs(t, "eth0")[0])
	app.Resolves(t, "agent", p.Host(2).Addr)
}

// paths returns the ways to a port of a service: its VIPs and the tasks on both hosts, in both families.
func (p policySite) paths(t *testing.T, key string, port int) (addrs []string) {
	app := p.TaskNamespace(t, p.Host(1), "data_app")
	for _, name := range []string{key, key + "-h1", key + "-h2"} {
		for _, addr := range addressesOf(t, app, name) {
			addrs = append(addrs, harness.At(addr, port))
		}
	}
	return addrs
}

func (p policySite) matrix(t *testing.T) {
	h1, h2 := p.Host(1), p.Host(2)
	app, db, guest := p.TaskNamespace(t, h1, "data_app"), p.TaskNamespace(t, h1, "data_db"), p.TaskNamespace(t, h1, "guest_db")
	published := func(port int) []string { return []string{harness.At(h1.Addr, port), harness.At(h2.Addr, port)} }
	var denials sync.WaitGroup // each takes a timeout
	defer denials.Wait()
	for _, c := range []struct {
		name    string
		from    harness.Namespace
		to      []string
		allowed bool
	}{
		{"a listed service", app, p.paths(t, "db", 8080), true},
		{"a forwarded port", app, p.paths(t, "db", 80)[:2], true},
		{"a service without ingress rules", guest, p.paths(t, "app", 8080), true},
		{"a listed subnet", harness.HostNamespace(h2), []string{harness.At(h1.Addr, 8091)}, true},
		{"the host without egress rules", guest, published(2377), true},
		{"an unlisted port", guest, p.paths(t, "db", 8080), false},
		{"another replica", db, p.paths(t, "db", 8080)[4:], false},
		{"the mesh from a task", guest, slices.Repeat(published(8090), 10), false},
		{"the mesh from a host", harness.HostNamespace(h1), slices.Repeat(published(8090), 10), false},
		{"a host-mode port from a task", guest, []string{harness.At(h1.Addr, 8091)}, false},
		{"egress to a service", app, p.paths(t, "app", 8080)[4:], false},
		{"egress to hosts", app, published(2377), false},
	} {
		for _, addr := range c.to {
			if c.allowed {
				harness.WaitFor(t, c.name, func() (string, bool) { return addr, c.from.Accepts(addr) })
				continue
			}
			denials.Go(func() {
				if page, _ := c.from.Get(addr); page != "" || strings.HasSuffix(addr, ":2377") && c.from.Accepts(addr) {
					t.Errorf("%s: connected to %s", c.name, addr)
				}
			})
		}
	}
	guest.StartUDP(t, p.paths(t, "db", 9000)[0]).Answered(t, "db-h")
}

func (p policySite) affinity(t *testing.T) {
	guest := p.TaskNamespace(t, p.Host(1), "guest_db")
	for _, vip := range p.paths(t, "app", 8080)[:2] {
		onFirst := map[bool]int{}
		harness.WaitFor(t, "20 responses", func() (string, bool) {
			page, err := guest.Get(vip)
			if strings.Contains(page, "app-h") {
				onFirst[strings.Contains(page, "app-h1")]++
			}
			return fmt.Sprint(page, err), onFirst[true]+onFirst[false] == 20
		})
		if len(onFirst) > 1 {
			t.Errorf("one client of %s reached both tasks: %v", vip, onFirst)
		}
	}
}

func (p policySite) changes(t *testing.T) {
	h := p.Host(1)
	p.user.Expect(t, "shoal run data_app get http://db:8080/", 0, "hello")
	p.user.Expect(t, "shoal why data_app --to data_db:80", 0, "allowed", "forwarded to port 8080", "ingress rule 1 of service data_db")
	p.user.Expect(t, "shoal why guest_db --to data_db:8080", 0, "denied", "{service: guest_db, ports: [8080/tcp]}")
	p.user.Expect(t, "shoal why guest_db --to "+harness.At(h.Addr, 8090), 0, "denied", "data_db publishes")
	p.user.Expect(t, "shoal why web --to data_db:8080", 0, "denied", "x-connect: [data]")
	p.user.Expect(t, "shoal service update --allow none data_agent", 1, "only on overlay networks")
	guest, db, before := p.TaskNamespace(t, h, "guest_db"), p.paths(t, "db", 8080), p.ContainerOf(t, h, "data_db")
	p.user.Expect(t, "shoal service update --allow stack=guest --allow port=8080,subnet="+h.Addr+"/24 data_db", 0)
	for _, task := range []string{"db-h1", "db-h2"} {
		guest.Reaches(t, db[1], task)
		for _, node := range p.Hosts() {
			harness.HostNamespace(h).Reaches(t, harness.At(node.Addr, 8090), task)
			guest.Reaches(t, harness.At(node.Addr, 8090), task)
		}
	}
	p.user.Expect(t, "shoal stack rollback -q data", 0)
	harness.WaitFor(t, "the rollback to restore the policy", func() (string, bool) { return "connected", !guest.Accepts(db[2]) })
	if p.ContainerOf(t, h, "data_db") != before {
		t.Error("a change of the policy replaced a task")
	}
	harness.Contains(t, harness.OnHost(t, h, "nft list table inet shoal"), "udp dport 9000 accept", "jhash")
}

// BenchmarkPolicyChange measures the time from the command until the tasks on three nodes accept a
// client, among 1,000 services with policies and no replicas.
func BenchmarkPolicyChange(b *testing.B) {
	s := harness.FormSite(b, 3, 1)
	h := s.Host(1)
	harness.Shoal(b, h, "network", "create", "--subnet", "10.90.0.0/20", "front")
	for i := range 1000 {
		spec := api.ServiceSpec{ServiceSpec: harness.Spec(fmt.Sprint("idle", i), 0)}
		spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "front"}}
		spec.NetworkPolicy = &netpolicy.Policy{Ingress: netpolicy.Rules{Restricted: true, Allow: []netpolicy.Rule{{Service: "client"}}}}
		harness.Post(b, s.API[h], "/services/create", spec)
	}
	s.CreateService(b, "db", "--mode global --network front")
	client := s.RunService(b, h, "client", "--network front")
	s.Converged(b, h, "db", 3)
	var tasks []string
	for _, host := range s.Hosts() {
		tasks = append(tasks, harness.At(s.TaskNamespace(b, host, "db").Addrs(b, "eth0")[0], 8080))
	}
	var times []time.Duration
	for b.Loop() {
		harness.Shoal(b, h, "service", "update", "--allow", "none", "db")
		harness.WaitFor(b, "all tasks to drop connections", func() (string, bool) { return "", !slices.ContainsFunc(tasks, client.Accepts) })
		began := time.Now()
		harness.Shoal(b, h, "service", "update", "--allow", "service=client", "db")
		for _, addr := range tasks {
			harness.Must(b, client.Do(func() error { return connectSoon(addr) }))
		}
		times = append(times, time.Since(began))
	}
	b.ReportMetric(harness.Milliseconds(harness.Median(times)), "median-ms")
	b.ReportMetric(harness.Milliseconds(slices.Max(times)), "max-ms")
}

// connectSoon retries faster than TCP retransmits.
func connectSoon(addr string) error {
	for range 3000 {
		if conn, err := net.DialTimeout("tcp", addr, 10*time.Millisecond); err == nil {
			return conn.Close()
		}
	}
	return fmt.Errorf("%s accepts no connection", addr)
}
