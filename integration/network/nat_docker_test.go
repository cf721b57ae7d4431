//go:build docker

package network

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/load"
	"shoal/internal/test/tiertest"
)

const everywhere = `services:
  web:
    image: web:1
    hostname: "w-{{.Node.Hostname}}"
    ports: ["8080:8080"]
    deploy: {mode: global}
`

// clearPayload is in every request of harness.Namespace.Get.
const clearPayload = "xxxxxxxxxxxxxxxx"

// natSite has a public host, one behind 1:1 NAT, and two behind masquerading routers. No host gets an address flag.
type natSite struct {
	*harness.Site
	public, cloud, home, mobile *lab.Host
}

func TestAcrossNAT(t *testing.T) {
	t.Parallel()
	site := harness.NewSite(t, 4, lab.HostConfig{NoAddressFlags: true}, lab.HostConfig{NAT: lab.OneToOne},
		lab.HostConfig{NAT: lab.Masquerade}, lab.HostConfig{NAT: lab.RandomPorts})
	s := natSite{Site: site, public: site.Host(1), cloud: site.Host(2), home: site.Host(3), mobile: site.Host(4)}
	for _, h := range s.Hosts() {
		harness.StartDaemon(t, h)
	}
	steps := []struct {
		name string
		run  func(*testing.T)
	}{
		{"OneToOne", s.formInClearText},
		{"Switch", s.switchUnderLoad},
		{"NoInboundPort", s.addHomeWorkers},
		{"Streams", s.reachHomeWorkers},
		{"Outages", s.surviveOutages},
		{"Restore", s.restoreElsewhere},
	}
	for _, step := range steps {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

func (s natSite) join(t *testing.T, h *lab.Host, role string) (output string, exitCode int) {
	t.Helper()
	token := harness.Shoal(t, s.cloud, "join-token", "-q", role)
	return harness.ExitCode(t, h, "join", "--token", strings.TrimSpace(token), s.cloud.Addr)
}

func (s natSite) mustJoin(t *testing.T, h *lab.Host) {
	t.Helper()
	if out, code := s.join(t, h, "worker"); code != 0 {
		t.Fatalf("%s cannot join: %s", h.Name, out)
	}
}

func (s natSite) wantRefusal(t *testing.T, h *lab.Host, role string, want ...string) {
	t.Helper()
	out, code := s.join(t, h, role)
	if code == 0 {
		t.Fatalf("%s has joined as a %s: %s", h.Name, role, out)
	}
	harness.Contains(t, out, want...)
}

// formInClearText makes the host behind 1:1 NAT the manager, which cannot reach its own public address.
func (s natSite) formInClearText(t *testing.T) {
	harness.Shoal(t, s.cloud, "init", "--advertise-addr", s.cloud.Addr, "--encrypt", "none")
	harness.OnHost(t, s.public, "iptables -I INPUT -i eth0 -p udp --dport 4789 -j DROP")
	s.wantRefusal(t, s.public, "worker", "4789/udp", "firewalls")
	harness.OnHost(t, s.public, "iptables -D INPUT -i eth0 -p udp --dport 4789 -j DROP")
	if tiertest.Full() {
		harness.OnHost(t, s.cloud, "iptables -I INPUT -i eth0 -p udp --dport 4789 -j DROP")
		s.wantRefusal(t, s.public, "worker", "no manager responds on port 4789/udp")
		harness.OnHost(t, s.cloud, "iptables -D INPUT -i eth0 -p udp --dport 4789 -j DROP")
	}
	s.mustJoin(t, s.public)
	s.wantRefusal(t, s.home, "worker", "2377/tcp", "shoal update --encrypt all")
	s.AwaitReady(t, s.cloud, 2)
	s.deployEverywhere(t)
	if readable := s.reachAll(t, s.public, s.cloud); readable == 0 {
		t.Error("the capture cannot read clear text, so it would prove nothing later")
	}
}

func (s natSite) deployEverywhere(t *testing.T) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "compose.yaml")
	harness.Must(t, os.WriteFile(file, []byte(everywhere), 0o600))
	harness.Shoal(t, s.cloud, "stack", "deploy", "--resolve-image", "never", "-c", file, "g")
}

// reachAll has each host reach the task of each, through its published port and the overlay.
// It returns how many packets between the hosts showed the requests.
func (s natSite) reachAll(t *testing.T, hosts ...*lab.Host) (readable int64) {
	t.Helper()
	stop := harness.Capture(t, s.Hosts(), "eth0", clearPayload)
	for _, from := range hosts {
		task := s.TaskNamespace(t, from, "g_web")
		for _, to := range hosts {
			harness.HostNamespace(from).Reaches(t, "127.0.0.1:8080", "w-"+to.Name)
			task.Reaches(t, harness.At(s.TaskNamespace(t, to, "g_web").Addrs(t, "eth0")[0], 8080), "w-"+to.Name)
		}
	}
	packets, readable := stop()
	if packets == 0 {
		t.Fatal("the capture has no packets")
	}
	return readable
}

func (s natSite) switchUnderLoad(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	reports := make(chan load.Report, 1)
	go func() {
		urls := []string{"http://" + harness.At(s.public.Addr, 8080), "http://" + harness.At(s.cloud.Addr, 8080)}
		report, err := load.Run(ctx, harness.SteadyLoad(urls, 100))
		if err != nil {
			t.Error(err)
		}
		reports <- report
	}()
	switches := []string{"all"}
	if tiertest.Full() {
		switches = []string{"all", "none", "all"}
	}
	for _, encrypt := range switches {
		harness.Shoal(t, s.cloud, "update", "--encrypt", encrypt)
		if readable := s.reachAll(t, s.public, s.cloud); (readable == 0) != (encrypt == "all") {
			t.Errorf("with --encrypt %s, %d packets show the requests", encrypt, readable)
		}
	}
	stop()
	report := <-reports
	t.Log(harness.DescribeLoad(report))
	harness.NoRequestFailed(t, s.Site, report)
}

func (s natSite) addHomeWorkers(t *testing.T) {
	if tiertest.Full() {
		s.wantRefusal(t, s.home, "manager", "2377/tcp")
		harness.OnHost(t, s.cloud, "iptables -I INPUT -i eth0 -p udp --dport 7947 -s %s -j DROP", s.home.Addr)
		s.wantRefusal(t, s.home, "worker", "7947/udp", "firewalls")
		harness.OnHost(t, s.cloud, "iptables -D INPUT -i eth0 -p udp --dport 7947 -s %s -j DROP", s.home.Addr)
	}
	s.mustJoin(t, s.home)
	s.mustJoin(t, s.mobile)
	s.Converged(t, s.cloud, "g_web", 4)
	if readable := s.reachAll(t, s.Hosts()...); readable > 0 {
		t.Errorf("%d packets between the hosts show the requests", readable)
	}
	for want, command := range map[string][]string{
		"cannot be a manager":     {"node", "promote", s.home.Name},
		"only the tunnel reaches": {"update", "--encrypt", "none"},
	} {
		out, _ := harness.ExitCode(t, s.cloud, command...)
		harness.Contains(t, out, want)
	}
}

// reachHomeWorkers uses what needs a connection to a worker: logs, exec, and a volume's move between the two.
func (s natSite) reachHomeWorkers(t *testing.T) {
	harness.Shoal(t, s.cloud, "service", "create", "--quiet", "--no-resolve-image", "--name", "db", "--mount", "src=data,dst=/d",
		"--constraint", "node.hostname!="+s.public.Name, "--constraint", "node.hostname!="+s.cloud.Name, harness.Image, "web", "talk", "20", "1")
	tasks := s.Converged(t, s.cloud, "db", 1)
	from, to := s.home, s.mobile
	if tasks[0].NodeID == s.NodeID(t, to) {
		from, to = to, from
	}
	harness.AwaitOutput(t, s.cloud, "service logs db", "0000000000")
	s.InRootOf(t, from, "db", "echo precious >d/row")
	harness.Shoal(t, s.cloud, "volume", "move", "data", "--to", to.Name)
	s.Converged(t, s.cloud, "db", 1)
	harness.Contains(t, harness.Shoal(t, s.cloud, "exec", "db", "web", "cat", "/d/row"), "precious")
	s.ContainerOf(t, to, "db")
}

func (s natSite) surviveOutages(t *testing.T) {
	tiertest.FullOnly(t)
	t.Log(harness.Shoal(t, s.cloud, "doctor"))
	for _, h := range []*lab.Host{s.cloud, s.mobile} {
		harness.Must(t, h.Daemon().Stop(t.Context()))
		harness.StartDaemon(t, h)
		s.AwaitReady(t, s.cloud, 4)
		s.Converged(t, s.cloud, "g_web", 4)
		s.reachAll(t, s.Hosts()...)
	}

	// Two workers that lose their direct path turn to the manager.
	harness.Must(t, s.CutBetween(s.public, s.home))
	s.reachAll(t, s.public, s.home)
	harness.Must(t, s.HealAll())

	harness.OnHost(t, s.mobile, "iptables -I INPUT -i eth0 -p udp -m length --length 1401:65535 -j DROP")
	awaitProblems(t, s.cloud, "large packets between node "+s.mobile.Name, "shoal update --mtu 1400")
	harness.Shoal(t, s.cloud, "update", "--tunnel-port", "51820", "--mtu", "1400")
	harness.WaitFor(t, "a smaller MTU in a running task", func() (string, bool) {
		pid := harness.EngineDocker(t, s.home, "inspect", "-f", "{{.State.Pid}}", s.ContainerOf(t, s.home, "g_web"))
		link := harness.OnHost(t, s.home, "nsenter -t %s -n ip link show eth0", pid)
		return link, strings.Contains(link, fmt.Sprint("mtu ", 1400-130))
	})
	s.reachAll(t, s.Hosts()...)

	const closePort = "iptables %s INPUT -i eth0 -p udp --dport 51820 -j DROP"
	harness.OnHost(t, s.public, closePort, "-I")
	awaitProblems(t, s.cloud, "network.broken", "51820/udp", "node "+s.public.Name)
	s.avoidsBrokenNode(t)
	harness.OnHost(t, s.public, closePort, "-D")
	awaitProblems(t, s.cloud, "[]")
}

// avoidsBrokenNode expects that the paths of the public host are a problem.
func (s natSite) avoidsBrokenNode(t *testing.T) {
	harness.Contains(t, harness.Shoal(t, s.cloud, "why", "g_web"), "container traffic between node "+s.public.Name)
	harness.Contains(t, harness.Shoal(t, s.public, "status"), "container traffic between this node and the managers is lost")
	harness.Shoal(t, s.cloud, "service", "create", "--quiet", "--no-resolve-image", "--name", "late", "--replicas", "4", harness.Image)
	for _, task := range s.Converged(t, s.cloud, "late", 4) {
		if task.NodeID == s.NodeID(t, s.public) {
			t.Errorf("task %s is on the node that others cannot reach", task.ID)
		}
	}
	harness.Shoal(t, s.cloud, "service", "rm", "late")
}

// restoreElsewhere replaces the lost manager with the public host, which cannot call the workers behind routers.
func (s natSite) restoreElsewhere(t *testing.T) {
	tiertest.FullOnly(t)
	dir := t.TempDir()
	harness.User{Host: s.cloud, Dir: dir}.Expect(t, "shoal backup --show-key >key && shoal backup b", 0)
	formerNodes := []string{s.NodeID(t, s.cloud), s.NodeID(t, s.public)}
	harness.Must(t, s.cloud.Daemon().Kill9())
	harness.EngineDocker(t, s.cloud, "rm", "--force", s.ContainerOf(t, s.cloud, "g_web"))
	harness.Must(t, s.cloud.Cut())
	harness.User{Host: s.public, Dir: dir}.Expect(t, "shoal leave --force && shoal restore --key-file key --advertise-addr "+s.public.Addr+" b", 0)
	for _, h := range []*lab.Host{s.home, s.mobile} {
		onWorker := harness.User{Host: h, Dir: dir}
		onWorker.Expect(t, "shoal status", 1, "shoal node update --manager-addr")
		onWorker.Expect(t, "shoal node update --manager-addr "+s.public.Addr+" self", 0)
	}
	harness.Shoal(t, s.public, "node", "rm", "--force", formerNodes[0], formerNodes[1])
	s.AwaitReady(t, s.public, 3)
	s.Converged(t, s.public, "g_web", 3)
	if readable := s.reachAll(t, s.public, s.home, s.mobile); readable > 0 {
		t.Errorf("%d packets between the hosts show the requests", readable)
	}
}

func awaitProblems(t *testing.T, via *lab.Host, want ...string) {
	t.Helper()
	harness.WaitFor(t, fmt.Sprint("problems with ", want), func() (string, bool) {
		out, _ := harness.ExitCode(t, via, "problems", "-o", "json")
		for _, text := range want {
			if !strings.Contains(out, text) {
				return out, false
			}
		}
		return out, true
	})
}
