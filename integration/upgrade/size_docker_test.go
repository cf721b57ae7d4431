//go:build docker

package upgrade

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/sync/errgroup"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/load"
	"shoal/internal/test/tiertest"
)

// largeStack has a route, a published port and an overlay network. It takes the version and the number of replicas.
const largeStack = `services:
  web:
    image: ` + harness.Image + `
    environment: [VERSION=%d]
    ports: ["8080:8080"]
    x-route: shop.test:8080,tls=off
    deploy:
      replicas: %d
      update_config: {parallelism: 3, order: start-first, monitor: 1s}
`

// largeCluster has three managers, and starts on the last release.
type largeCluster struct {
	*upgrade
	replicas int
	lost     []*lab.Host // powered off
}

// TestThirtyHosts takes 30 hosts, or SHOAL_HOSTS, through an upgrade, an update, and the loss of the leader and of five workers.
func TestThirtyHosts(t *testing.T) {
	tiertest.FullOnly(t)
	const managers = 3
	hosts := harness.Setting(t, "SHOAL_HOSTS", 30)
	c := &largeCluster{upgrade: newReleasedCluster(t, lastRelease, hosts, managers, lab.HostConfig{Engine: "newest"}), replicas: hosts}
	for _, h := range c.managers {
		h.Daemon().Favor()
	}
	c.deploy(c.released, 1)
	tasks := harness.TaskIDs(c.converged())

	c.underRequests("the upgrade", c.upgradeAll)
	if after := harness.TaskIDs(c.converged()); !slices.Equal(tasks, after) {
		t.Errorf("the upgrade replaced tasks: %v became %v", tasks, after)
	}
	c.underRequests("doctor", c.checkDoctor)
	c.underRequests("the update", func() { c.deploy(c.current, 2) })
	c.checkNoneMarkedDown()

	c.lose(c.Leader(t, c.Host(1)))
	c.lose(c.Hosts()[managers : managers+5]...)
	c.checkNoneMarkedDown()
	c.checkCausesAreOneMessageEach()
}

func (c *largeCluster) running() []*lab.Host {
	return slices.DeleteFunc(slices.Clone(c.Hosts()), func(h *lab.Host) bool { return slices.Contains(c.lost, h) })
}

func (c *largeCluster) manager() *lab.Host { return c.running()[0] }

func (c *largeCluster) deploy(program string, version int) {
	c.cli(program, c.manager(), "stack deploy --resolve-image never -c - shop", fmt.Sprintf(largeStack, version, c.replicas))
	for _, h := range c.running() {
		c.awaitRoute(h, "shop.test", fmt.Sprint("version ", version))
	}
}

func (c *largeCluster) converged() []swarm.Task {
	c.t.Helper()
	containers := func() ([]string, error) { return c.Running(c.t, "shop_web", c.running()...) }
	return harness.Converged(c.t, c.API[c.manager()], "shop_web", c.replicas, containers)
}

// upgradeAll replaces one daemon after the other, the managers first.
func (c *largeCluster) upgradeAll() {
	for _, h := range c.Hosts() {
		c.swapDaemon(h, c.current)
		if slices.Contains(c.managers, h) {
			h.Daemon().Favor()
		}
		harness.WaitFor(c.t, h.Name+" to have a session", func() (string, bool) {
			out, err := h.Shoal(c.t.Context(), "status")
			return fmt.Sprint(out, err), err == nil
		})
	}
	c.AwaitReady(c.t, c.manager(), len(c.Hosts()))
	harness.Shoal(c.t, c.manager(), "update", "--encrypt", "none") // all hosts would encrypt in user space, on one machine
	c.finalize()
}

// underRequests runs a step while the route and the published port get requests through every running host.
func (c *largeCluster) underRequests(name string, step func()) {
	t := c.t
	t.Helper()
	var urls []string
	for _, h := range c.running() {
		urls = append(urls, "http://shop.test:"+strings.TrimPrefix(h.Name, "h"), "http://"+harness.At(h.Addr, 8080))
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var report load.Report
	var requests errgroup.Group
	requests.Go(func() (err error) {
		report, err = load.Run(ctx, load.Config{URLs: urls, Rate: 30, KeepAlive: 0.5, Timeout: 10 * time.Second, DialContext: c.dial})
		return err
	})
	step()
	stop()
	harness.Must(t, requests.Wait())
	t.Logf("during %s: %s", name, harness.DescribeLoad(report))
	if report.Failed > 0 || report.Sent == 0 {
		t.Errorf("%d of %d requests failed during %s", report.Failed, report.Sent, name)
	}
}

// dial takes the port in a URL of the route for the number of a host.
func (c *largeCluster) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if number, isRoute := strings.CutPrefix(addr, "shop.test:"); isRoute {
		addr = harness.At(c.ByName("h"+number).Addr, 80)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

func (c *largeCluster) checkDoctor() {
	const screenLines = 24
	before := c.countInLogs("msg=leading")
	out, code := harness.ExitCode(c.t, c.manager(), "doctor")
	c.t.Log(out)
	if code != 0 || strings.Count(out, "\n") > screenLines {
		c.t.Errorf("doctor exited with %d, or does not fit on a screen", code)
	}
	if c.countInLogs("msg=leading") != before {
		c.t.Error("doctor caused an election")
	}
}

// lose powers hosts off at once, and waits until the others run all replicas and serve without errors.
func (c *largeCluster) lose(hosts ...*lab.Host) {
	t := c.t
	t.Helper()
	before := c.converged()
	lostNodes := map[string]bool{}
	for _, h := range hosts {
		lostNodes[c.NodeID(t, h)] = true
	}
	var powerCuts errgroup.Group
	for _, h := range hosts {
		powerCuts.Go(h.PowerOff)
	}
	harness.Must(t, powerCuts.Wait())
	c.lost = append(c.lost, hosts...)
	for _, h := range hosts {
		c.AwaitDown(t, c.manager(), h)
	}
	after := harness.TaskIDs(c.converged())
	for _, task := range before {
		if !lostNodes[task.NodeID] && !slices.Contains(after, task.ID) {
			t.Errorf("task %s on a healthy node was replaced", task.ID)
		}
	}
	c.underRequests("the time after the loss", func() { harness.Hold(t, 10*time.Second) })
}

// checkNoneMarkedDown allows one entry in the managers' logs for each lost host.
func (c *largeCluster) checkNoneMarkedDown() {
	c.t.Helper()
	if marked := c.countInLogs(`msg="node down"`); marked != len(c.lost) {
		c.t.Errorf("nodes were marked down %d times, but %d are lost", marked, len(c.lost))
	}
}

// checkCausesAreOneMessageEach also closes a port just before, which the paths between doctor's groups must show.
func (c *largeCluster) checkCausesAreOneMessageEach() {
	others := len(c.running()) - 1
	closed := c.running()[others]
	harness.OnHost(c.t, closed, "iptables -I INPUT -p udp --dport 4789 -j DROP")
	out, code := harness.ExitCode(c.t, c.manager(), "doctor")
	c.t.Log(out)
	if code != 1 || strings.Count(out, "cannot reach") != 1 {
		c.t.Errorf("doctor exited with %d, want 1 and one line for all lost hosts", code)
	}
	harness.Contains(c.t, out, closed.Name+", paths: open port 4789/udp")
	harness.Contains(c.t, out, fmt.Sprintf("between %d pairs of nodes", others))
}

func (c *largeCluster) countInLogs(text string) (count int) {
	c.t.Helper()
	for _, h := range c.Hosts() {
		log, err := os.ReadFile(h.Daemon().LogPath())
		harness.Must(c.t, err)
		count += strings.Count(string(log), text)
	}
	return count
}
