//go:build docker

package upgrade

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/load"
	"shoal/internal/test/tiertest"
)

// rollingUpgrade is a cluster of three managers and a worker that starts on the last release.
type rollingUpgrade struct {
	*upgrade
	data   *statefulUpgrade
	vault  *vault
	routes *routedUpgrade
	team   *teamUpgrade
}

// TestRollingUpgrade replaces one daemon after the other under load, goes back on two nodes, and finalizes.
// It does not run in parallel: other labs can starve the load generator until its requests time out.
func TestRollingUpgrade(t *testing.T) {
	u := newRollingUpgrade(t)
	leader := u.Leader(t, u.Host(1))
	followers := harness.Others(u.managers, leader)
	first := followers[0]
	last := followers[1]
	// There, the task of the Git source runs with each version under a leader of the other.
	u.team.runReleased("service update -q --update-monitor 100ms --constraint-add node.hostname==%s shoal-git-shop", first.Name)

	u.underTraffic(func() {
		u.restart(first, u.current)
		u.restart(u.worker, u.current)
		u.checkPhase("old-leader", leader)

		u.restart(leader, u.current)
		for u.Leader(t, first) == last {
			u.restart(last, u.released)
		}
		u.checkPhase("new-leader", first)
		u.team.admin.Expect(t, "shoal cluster finalize", 1, "upgrade every manager")

		u.restart(first, u.released)
		u.restart(u.worker, u.released)
		u.checkWrites(first)
		if tiertest.Full() {
			u.checkPhase("downgraded", first)
		}

		for _, h := range []*lab.Host{u.worker, first, last} {
			u.restart(h, u.current)
		}
		for _, h := range u.Hosts() {
			h.Daemon().Favor() // without the kernel's WireGuard, it carries all traffic from now on
		}
		u.finalize()
		u.team.admin.Expect(t, "shoal status", 0, "all traffic between nodes is encrypted")
		u.checkPhase("finalized", last)
	})

	u.checkReleasedClientOnlyReads()
	u.checkOverlay()
	u.routes.checkChanges()
	u.team.checkChanges()
	u.vault.checkUpgrade()
	u.data.checkAutoscaler()
	u.data.checkRelease()
	u.data.checkProjectDirectory()
	u.data.checkOldCopies()
	u.data.checkFailover()
}

func newRollingUpgrade(t *testing.T) *rollingUpgrade {
	u := &rollingUpgrade{upgrade: newReleasedCluster(t, lastRelease, 4, 3, lab.HostConfig{Engine: "newest"})}
	u.createObjects()
	u.data = &statefulUpgrade{upgrade: u.upgrade, via: u.Host(1), data: map[string]string{}}
	u.vault = u.data.installVault()
	u.routes = newRoutedUpgrade(u.upgrade)
	u.team = newTeamUpgrade(u.upgrade)
	u.data.create()
	u.data.createProject()
	u.vault.record()
	t.Log("the release is running")
	return u
}

// restart replaces a host's daemon. Its tasks must keep their Docker socket and their DNS.
func (u *rollingUpgrade) restart(h *lab.Host, program string) {
	t := u.t
	u.swapDaemon(h, program)
	u.awaitHealthy(h)
	u.TaskNamespace(t, h, "web").Resolves(t, "web", u.VIP(t, "web", "front"))
	if h != u.worker {
		u.data.checkTaskSocket(h)
		u.checkObjects(h)
	}
	leader := u.Leader(t, u.Host(1))
	t.Logf("restarted %s (upgraded: %t); the leader is %s (upgraded: %t)", h.Name, u.upgraded[h], leader.Name, u.upgraded[leader])
}

// checkPhase uses all that the release has stored, and sends the common commands to one manager.
func (u *rollingUpgrade) checkPhase(phase string, via *lab.Host) {
	u.t.Log("checking:", phase)
	since := time.Now()
	for _, h := range u.managers {
		u.checkWrites(h)
	}
	u.checkObjects(via)
	u.checkCommands(via)
	u.routes.checkUnchanged()
	u.vault.checkUntouched()
	u.team.push()
	u.team.checkStored()
	u.data.checkRunning(phase, since)
}

func (u *rollingUpgrade) checkReleasedClientOnlyReads() {
	admin := u.team.admin
	released := u.released + " -H unix://" + admin.Host.ShoalSocket()
	admin.Expect(u.t, released+" service update -d --label-add by=released plain_app", 1, "upgrade the client")
	admin.Expect(u.t, released+" config rm write1", 1, "upgrade the client")
	admin.Expect(u.t, released+" service ls && "+released+" config ls", 0, "plain_app", "write1")
	admin.Expect(u.t, released+" service inspect -f {{.Spec.Labels}} plain_app | grep released", 1)
}

// lastingContainers omits those of the Git source and its stack, which the test changes, and those of jobs.
func (u *rollingUpgrade) lastingContainers() []string {
	changing := regexp.MustCompile(`^/(shoal-git-|shop_|data_report|once)`)
	return slices.DeleteFunc(u.startTimes(u.Hosts()), changing.MatchString)
}

// underTraffic runs steps, and fails if a request is lost or a container restarts.
func (u *rollingUpgrade) underTraffic(steps func()) {
	t := u.t
	before := u.lastingContainers()
	stops := map[string]func() load.Report{
		"the published port": u.StartLoad(t, 20),
		"the overlay":        u.overlayTraffic(),
		"the route":          u.routeTraffic(),
	}
	steps()
	for name, stop := range stops {
		report := stop()
		t.Logf("%s: %s", name, harness.DescribeLoad(report))
		if report.Failed > 0 || report.Sent == 0 {
			t.Errorf("%d of %d requests to %s failed", report.Failed, report.Sent, name)
		}
	}
	if after := u.lastingContainers(); !slices.Equal(before, after) {
		t.Errorf("containers changed from %v to %v", before, after)
	}
}

// overlayTraffic sends requests from the worker's task to the virtual IP and the standalone container.
func (u *rollingUpgrade) overlayTraffic() (stop func() load.Report) {
	from := u.TaskNamespace(u.t, u.worker, "web")
	byName, err := from.Resolve(u.t.Context(), "standalone")
	harness.Must(u.t, err)
	urls := []string{"http://" + harness.At(u.VIP(u.t, "web", "front"), 8080), "http://" + harness.At(byName[0], 8080)}
	return u.sendRequests(urls, func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
		err = from.Do(func() error {
			conn, err = new(net.Dialer).DialContext(ctx, network, addr)
			return err
		})
		return conn, err
	})
}

// routeTraffic sends requests through every proxy. The port in a URL is the number of a host.
func (u *rollingUpgrade) routeTraffic() (stop func() load.Report) {
	var urls []string
	for i := range u.Hosts() {
		urls = append(urls, fmt.Sprint("http://canary.test:", i+1))
	}
	return u.sendRequests(urls, func(ctx context.Context, network, addr string) (net.Conn, error) {
		h := u.ByName("h" + strings.TrimPrefix(addr, "canary.test:"))
		return new(net.Dialer).DialContext(ctx, network, harness.At(h.Addr, 80))
	})
}

func (u *rollingUpgrade) sendRequests(urls []string, dial func(context.Context, string, string) (net.Conn, error)) (stop func() load.Report) {
	cfg := harness.SteadyLoad(urls, 10)
	cfg.DialContext = dial
	ctx, cancel := context.WithCancel(u.t.Context())
	done := make(chan load.Report, 1)
	go func() {
		report, _ := load.Run(ctx, cfg) // an error shows as a report without requests
		done <- report
	}()
	return func() load.Report {
		cancel()
		return <-done
	}
}
