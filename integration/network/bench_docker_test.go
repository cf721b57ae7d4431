//go:build docker

package network

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// Ports of the service that these benchmarks talk to. What is compared goes to
// a port of its own: to the same one, connections by two ways may have the same
// addresses at the backend, and conntrack would have to tell them apart.
const (
	byVIPPort    = 7000
	directPort   = 7001
	byMeshPort   = 7002
	onHostPort   = 7003
	sinkPort     = 7100
	streamTime   = 15 * time.Second // of each way, all rounds together
	knockingTime = time.Minute      // more than TIME-WAIT, so that ports come round again
)

// networkSite has hosts with a container each of service client on network
// front, and the one of service server on h2.
func networkSite(b *testing.B, hosts int) *harness.Site {
	b.Helper()
	s := harness.FormSite(b, hosts, 1)
	via := s.Host(1)
	harness.Shoal(b, via, "network", "create", "front")
	front, err := s.API[via].NetworkInspect(b.Context(), "front", harness.InspectSwarm)
	harness.Must(b, err)
	on := []swarm.NetworkAttachmentConfig{{Target: front.ID}}

	client := harness.Spec("client", 0, "/bin/sleep", "1000000")
	client.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
	client.TaskTemplate.Networks = on
	// A client that closes first and has one server needs its ports back before
	// a minute is over. By default, only those of loopback are.
	client.TaskTemplate.ContainerSpec.Sysctls = map[string]string{"net.ipv4.tcp_tw_reuse": "1"}
	harness.Create(b, s.API[via], client)

	server := harness.Spec("server", 1, "/bin/web", "serve")
	server.TaskTemplate.Networks = on
	server.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname == h2"}}
	server.TaskTemplate.ContainerSpec.Env = []string{
		fmt.Sprintf("ECHO_ADDR=:%d :%d :%d :%d", byVIPPort, directPort, byMeshPort, onHostPort), fmt.Sprintf("SINK_ADDR=:%d", sinkPort),
	}
	server.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{
		{Protocol: "tcp", TargetPort: byMeshPort, PublishedPort: byMeshPort},
		{Protocol: "tcp", TargetPort: onHostPort, PublishedPort: onHostPort, PublishMode: swarm.PortConfigPublishModeHost},
	}}
	harness.Create(b, s.API[via], server)
	s.Converged(b, via, "client", hosts)
	s.Converged(b, via, "server", 1)
	return s
}

// backendAddr is the address of the server's task on front.
func backendAddr(b *testing.B, s *harness.Site) string {
	b.Helper()
	var addr string
	harness.WaitFor(b, "the address of server's task", func() (string, bool) {
		found := lookup(b, s, s.Host(1), "client", "tasks.server")
		if len(found) == 1 {
			addr = found[0]
		}
		return fmt.Sprint(found), addr != ""
	})
	return addr
}

// answers waits until an echo is reached from the client on h1.
func answers(b *testing.B, s *harness.Site, addr string) {
	b.Helper()
	harness.WaitFor(b, addr+" to answer", func() (string, bool) {
		out, err := s.Exec(b, s.Host(1), "client", "knock", addr, "0.01")
		return fmt.Sprint(out, err), strings.Contains(out, " failed 0 ")
	})
}

// streamWay is a way from the client on h1 to a sink, measured in bytes a second.
func streamWay(b *testing.B, s *harness.Site, name, addr string) harness.Way {
	b.Helper()
	return harness.Way{Name: name, Measure: func(seconds string) float64 {
		out, err := s.Exec(b, s.Host(1), "client", "send", harness.At(addr, sinkPort), seconds)
		harness.Must(b, err)
		rate, err := strconv.ParseFloat(out, 64)
		harness.Must(b, err)
		return rate
	}}
}

// gigabit is one in bytes.
const gigabit = 1e9 / 8

// BenchmarkOverlayThroughput streams from a container on h1 to one on h2: over
// a network of the cluster, over a VXLAN made by hand with a bridge and pairs
// of links as any container has them, and over a VXLAN device right inside of
// both containers. All three are on eth0 of the hosts and have the same MTU.
func BenchmarkOverlayThroughput(b *testing.B) {
	s := networkSite(b, 2)
	backend := backendAddr(b, s)
	answers(b, s, harness.At(backend, directPort))
	plumb(b, s, "client", "server")
	answers(b, s, harness.At(alike.addr(2), directPort))
	answers(b, s, harness.At(bare.addr(2), directPort))
	rates := harness.Interleave(b, streamTime, streamWay(b, s, "overlay", backend), streamWay(b, s, "alike", alike.addr(2)), streamWay(b, s, "bare", bare.addr(2)))
	rates.Report(b, gigabit, "Gbit/s")
	b.ReportMetric(rates.Ratio("overlay", "alike"), "ratio")
	b.ReportMetric(rates.Ratio("overlay", "bare"), "ratio-bare")
}

// BenchmarkVIPThroughput streams to a service's address and to its task's.
func BenchmarkVIPThroughput(b *testing.B) {
	s := networkSite(b, 2)
	backend, vip := backendAddr(b, s), s.VIP(b, "server", "front")
	answers(b, s, harness.At(vip, byVIPPort))
	answers(b, s, harness.At(backend, directPort))
	rates := harness.Interleave(b, streamTime, streamWay(b, s, "vip", vip), streamWay(b, s, "direct", backend))
	rates.Report(b, gigabit, "Gbit/s")
	b.ReportMetric(rates.Ratio("vip", "direct"), "ratio")
}

// byHand is a network that the benchmark makes itself.
type byHand struct{ vni, port, net int }

// The hand-made networks. Their ports are not the cluster's, and not each
// other's, so that no socket is shared.
var (
	alike = byHand{vni: 4001, port: 4801, net: 1}
	bare  = byHand{vni: 4002, port: 4802, net: 2}
)

func (n byHand) addr(host int) string { return fmt.Sprintf("192.168.%d.%d", 200+n.net, host) }

// plumb joins a container on h1 and one on h2 by hand, in two ways.
func plumb(b *testing.B, s *harness.Site, first, second string) {
	b.Helper()
	for i, service := range []string{first, second} {
		here, there := s.Host(1+i), s.Host(2-i)
		pid := taskPID(b, s, here, service)
		mtu := strings.TrimSpace(run(b, here, "", "nsenter", "-t", pid, "-n", "cat", "/sys/class/net/eth0/mtu"))
		vxlan := func(name string, n byHand) string {
			// noudpcsum: as shoal makes its own
			return fmt.Sprintf("link add %s mtu %s type vxlan id %d local %s remote %s dev eth0 dstport %d noudpcsum\n", name, mtu, n.vni, here.Addr, there.Addr, n.port)
		}
		// The engine has all bridges' frames pass its filter of packets; shoal asks
		// for that for its own bridges, one by one, so these do without.
		run(b, here, "", "sysctl", "-qw", "net.bridge.bridge-nf-call-iptables=0")
		run(b, here, vxlan("handx", alike)+vxlan("bare0", bare)+
			"link add handb mtu "+mtu+" type bridge\nlink add handv mtu "+mtu+" type veth peer name hand0 mtu "+mtu+" netns "+pid+"\n"+
			"link set handv master handb\nlink set handx master handb\nlink set handv up\nlink set handx up\nlink set handb up\n"+
			"link set bare0 netns "+pid+"\n", "ip", "-batch", "-")
		run(b, here, fmt.Sprintf("addr add %s/24 dev hand0\naddr add %s/24 dev bare0\nlink set hand0 up\nlink set bare0 up\n", alike.addr(1+i), bare.addr(1+i)),
			"nsenter", "-t", pid, "-n", "ip", "-batch", "-")
	}
}

// taskPID is the first process of a service's container, as its host numbers it.
func taskPID(b *testing.B, s *harness.Site, h *lab.Host, service string) string {
	b.Helper()
	c, err := s.Engines[h].ContainerInspect(b.Context(), s.ContainerOf(b, h, service))
	harness.Must(b, err)
	return strconv.Itoa(c.State.Pid)
}

// run runs argv on h, which must not fail.
func run(b *testing.B, h *lab.Host, stdin string, argv ...string) string {
	b.Helper()
	out, err := h.RunInput(b.Context(), stdin, argv...)
	harness.Must(b, err)
	return out
}

// knocked adds up what knock said on all rounds of a way.
type knocked struct{ ok, failed, slow int }

// knocking is a way of connections, measured in those answered a second.
func knocking(b *testing.B, name string, sum *knocked, knock func(seconds string) (string, error)) harness.Way {
	b.Helper()
	return harness.Way{Name: name, Measure: func(seconds string) float64 {
		out, err := knock(seconds)
		harness.Must(b, err)
		var k knocked
		var took float64
		if _, err := fmt.Sscanf(out, "ok %d failed %d slow %d seconds %g", &k.ok, &k.failed, &k.slow, &took); err != nil {
			b.Fatalf("knock said %q: %v", out, err)
		}
		if k.failed > 0 {
			b.Errorf("%s: %s", name, out)
		}
		sum.ok, sum.failed, sum.slow = sum.ok+k.ok, sum.failed+k.failed, sum.slow+k.slow
		return float64(k.ok) / took
	}}
}

func (k knocked) report(b *testing.B) {
	b.Helper()
	b.ReportMetric(float64(k.ok), "answered")
	b.ReportMetric(float64(k.failed), "failed")
	b.ReportMetric(float64(k.slow), "slow")
}

// BenchmarkNewConnections opens connections one after the other, by the cluster
// and straight to the backend, which is on another node than the client.
func BenchmarkNewConnections(b *testing.B) {
	b.Run("vip", func(b *testing.B) {
		s := networkSite(b, 2)
		backend, vip := backendAddr(b, s), s.VIP(b, "server", "front")
		answers(b, s, harness.At(vip, byVIPPort))
		answers(b, s, harness.At(backend, directPort))
		var sum knocked
		to := func(name, addr string) harness.Way {
			return knocking(b, name, &sum, func(seconds string) (string, error) {
				return s.Exec(b, s.Host(1), "client", "knock", addr, seconds)
			})
		}
		rates := harness.Interleave(b, knockingTime, to("vip", harness.At(vip, byVIPPort)), to("direct", harness.At(backend, directPort)))
		rates.Report(b, 1, "conn/s")
		sum.report(b)
		b.ReportMetric(rates.Ratio("vip", "direct"), "ratio")
	})
	b.Run("mesh", meshConnections)
}

// meshConnections compares two clients of a published port whose task is on h2.
//
// One is h1 itself: by its own published port, and straight to the container's
// address behind the mesh. Both go through the same VXLAN to the same place, so
// the ratio is what shoal's translation and its way back cost.
//
// The other, h3, has no part in it, as a client in the world: by h1, and by a
// port that h2's engine publishes on h2 alone. Here the mesh has a hop and a
// VXLAN more, which is what it is for; this ratio is what users pay for it.
func meshConnections(b *testing.B) {
	s := networkSite(b, 3)
	web := harness.WebBin(b)
	behind := s.TaskNamespace(b, s.Host(2), "server").Addrs(b, "ingress0")[0]
	var sum knocked
	var ways []harness.Way
	for _, c := range []struct {
		name string
		from *lab.Host
		addr string
	}{
		{"mesh", s.Host(1), harness.At(s.Host(1).Addr, byMeshPort)},
		{"direct", s.Host(1), harness.At(behind, directPort)},
		{"mesh-world", s.Host(3), harness.At(s.Host(1).Addr, byMeshPort)},
		{"host-mode", s.Host(3), harness.At(s.Host(2).Addr, onHostPort)},
	} {
		run(b, c.from, "", "sysctl", "-qw", "net.ipv4.tcp_tw_reuse=1")
		harness.WaitFor(b, c.addr+" to answer", func() (string, bool) {
			out, err := c.from.Run(b.Context(), web, "knock", c.addr, "0.01")
			return fmt.Sprint(out, err), strings.Contains(out, " failed 0 ")
		})
		ways = append(ways, knocking(b, c.name, &sum, func(seconds string) (string, error) {
			return c.from.Run(b.Context(), web, "knock", c.addr, seconds)
		}))
	}
	rates := harness.Interleave(b, knockingTime, ways...)
	rates.Report(b, 1, "conn/s")
	sum.report(b)
	b.ReportMetric(rates.Ratio("mesh", "direct"), "ratio")
	b.ReportMetric(rates.Ratio("mesh-world", "host-mode"), "ratio-world")
}

// sightings are the files in which watches on all hosts write who has come into
// the answers, by the kind of answer.
type sightings map[string][]string

// admitRounds is how many times BenchmarkAdmit scales up by one.
const admitRounds = 10

// BenchmarkAdmit takes the time from when a task runs, which with a health check
// is when it is healthy, as its status says, until each of five nodes has it in
// its names, behind the VIP and behind the published port.
func BenchmarkAdmit(b *testing.B) {
	s := harness.FormSite(b, 5, 3)
	via := s.Host(1)
	harness.Shoal(b, via, "network", "create", "front")
	web := harness.WebSpec(b, s, "web", 1, "front")
	web.EndpointSpec.Ports = append(web.EndpointSpec.Ports, swarm.PortConfig{Protocol: "tcp", TargetPort: 7000, PublishedPort: 7000})
	harness.Create(b, s.API[via], web)
	client := harness.Spec("client", 0, "/bin/sleep", "1000000")
	client.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
	client.TaskTemplate.Networks = web.TaskTemplate.Networks
	harness.Create(b, s.API[via], client)
	old := s.Converged(b, via, "web", 1)
	s.Converged(b, via, "client", 5)
	watched := watchPaths(b, s, harness.At(s.VIP(b, "web", "front"), 7000), 7000)
	watched.await(b, old[0], time.Time{})

	times := map[string][]time.Duration{}
	for range admitRounds {
		before := harness.TaskIDs(old)
		harness.Scale(b, s.API[via], "web", 2)
		tasks := s.Converged(b, via, "web", 2)
		added := tasks[slices.IndexFunc(tasks, func(t swarm.Task) bool { return !slices.Contains(before, t.ID) })]
		all := time.Duration(0)
		for kind, last := range watched.await(b, added, added.Status.Timestamp) {
			took := last.Sub(added.Status.Timestamp)
			times[kind] = append(times[kind], took)
			all = max(all, took)
		}
		times["all"] = append(times["all"], all)
		harness.Scale(b, s.API[via], "web", 1)
		old = s.Converged(b, via, "web", 1)
	}
	b.ReportMetric(0, "ns/op") // says nothing here
	for kind, list := range times {
		b.Logf("%s: %v", kind, list)
		b.ReportMetric(harness.Milliseconds(harness.Median(list)), "p50-ms-"+kind)
		b.ReportMetric(harness.Milliseconds(slices.Max(list)), "max-ms-"+kind)
	}
}

// watchPaths starts watches on all hosts: names and VIP from the client there, and
// the published port of the next host from the host itself.
func watchPaths(b *testing.B, s *harness.Site, vip string, published int) sightings {
	b.Helper()
	program := harness.WebBin(b)
	watched := sightings{}
	for i, h := range s.Hosts() {
		next := s.Hosts()[(i+1)%len(s.Hosts())]
		inside := []string{"docker", "-H", "unix://" + h.DockerSocket(), "exec", s.ContainerOf(b, h, "client"), "/bin/web", "watch"}
		for kind, argv := range map[string][]string{
			"names": append(slices.Clone(inside), "name", "tasks.web"),
			"vip":   append(slices.Clone(inside), "echo", vip),
			"port":  {program, "watch", "echo", harness.At(next.Addr, published)},
		} {
			p, err := h.Start(b.Context(), "watch-"+kind, argv...)
			harness.Must(b, err)
			watched[kind] = append(watched[kind], p.LogPath())
		}
	}
	return watched
}

// await waits until all watches have seen a task after a time, and gives for
// each kind when the last one did.
func (w sightings) await(b *testing.B, task swarm.Task, after time.Time) map[string]time.Time {
	b.Helper()
	// an echo calls itself by its container's name, a name means addresses
	who := map[string]string{"vip": task.Status.ContainerStatus.ContainerID[:12], "port": task.Status.ContainerStatus.ContainerID[:12]}
	for _, a := range task.NetworksAttachments {
		if a.Network.Spec.Name == "front" {
			who["names"], _, _ = strings.Cut(a.Addresses[0], "/")
		}
	}
	last := map[string]time.Time{}
	harness.WaitFor(b, "all nodes to know "+task.ID, func() (string, bool) {
		clear(last)
		for kind, paths := range w {
			for _, path := range paths {
				at := seen(path, who[kind], after)
				if at.IsZero() {
					return fmt.Sprint(path, " does not tell of ", who[kind]), false
				}
				last[kind] = slices.MaxFunc([]time.Time{last[kind], at}, time.Time.Compare)
			}
		}
		return "", true
	})
	return last
}

// seen is when a watch told of somebody first after a time, zero if not yet.
func seen(path, who string, after time.Time) time.Time {
	text, err := os.ReadFile(path)
	if err != nil {
		return time.Time{}
	}
	for line := range strings.Lines(string(text)) {
		var name string
		var nanos int64
		if n, _ := fmt.Sscan(line, &name, &nanos); n == 2 && name == who && nanos > after.UnixNano() {
			return time.Unix(0, nanos)
		}
	}
	return time.Time{}
}
