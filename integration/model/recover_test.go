package model

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"
)

// repairHosts brings back every host with its disks, as an active node of the cluster.
func (c *cluster) repairHosts() {
	for _, h := range c.workers {
		c.mount(h)
		c.start(h)
		if !slices.ContainsFunc(c.seen.nodes, func(n swarm.Node) bool { return n.ID == h.nodeID() }) {
			c.join(h)
		}
	}
	for _, n := range c.seen.nodes {
		switch {
		case !slices.ContainsFunc(c.hosts(), func(h *host) bool { return n.ID == h.nodeID() }):
			c.shoal("node rm --force " + n.ID) // a cluster restore has brought it back
		case n.ManagerStatus == nil && n.Spec.Availability != swarm.NodeAvailabilityActive:
			c.shoal("node update --availability active " + n.ID)
		}
	}
}

// waiting returns the services with a volume that lack a running task.
func (v *view) waiting() (names []string) {
	for _, s := range v.services {
		running := 0
		for _, t := range v.slots(s.ID) {
			if t.Status.State == swarm.TaskStateRunning {
				running++
			}
		}
		pending := slices.ContainsFunc(v.tasks, func(t swarm.Task) bool {
			return t.ServiceID == s.ID && t.DesiredState == swarm.TaskStateComplete && t.Status.State == swarm.TaskStatePending
		})
		if s.Spec.Name != "app_check" && (running < replicasOf(s) || pending) {
			names = append(names, s.Spec.Name)
		}
	}
	return names
}

// followAdvice runs, for each waiting service, the first command that `why` suggests and that needs
// no more input. The user does not start empty while a host still has the data.
func (c *cluster) followAdvice() (explanations string) {
	placeholder := regexp.MustCompile(`\b(NODE|URL)\b`)
	for _, name := range c.seen.waiting() {
		why, err := c.api.Why(c.ctx, name)
		c.must(err)
		explanations += fmt.Sprintf("\n%s: %s; evidence: %q; fixes: %q", name, why.Cause, why.Evidence, why.Fixes)
		for _, fix := range why.Fixes {
			command, _, _ := strings.Cut(fix, " #")
			command, ok := strings.CutPrefix(command, "shoal volume ")
			if ok && !placeholder.MatchString(command) && !c.abandonsData(command) {
				c.obeyCondition(command)
				c.shoal("volume " + command)
				break
			}
		}
	}
	return explanations
}

func (c *cluster) abandonsData(command string) bool {
	args := strings.Fields(command)
	if !slices.Contains(args, "--empty") {
		return false
	}
	v, err := c.api.InspectVolume(c.ctx, args[1])
	needed := anything
	c.ledger.update(datasetOf(v), func(d *dataset) {
		if !d.accepts(nil) && c.ledger.branches[d.writer.last] != nil {
			needed = d.writer.last
		}
	})
	return err == nil && needed != anything
}

// checkRecovery ends a run. Its last wait gives every invariant with a time limit the chance to fail.
func (c *cluster) checkRecovery() {
	c.logf("--- recovery")
	c.breakFence(false)
	c.repairDriver(nil)
	c.cloud.locked(func() { c.cloud.interruption.victim = "" })
	c.repairHosts()
	c.wait(10 * time.Second)
	for name, w := range workloads() {
		if w.job {
			c.runJob([]string{name})
		}
	}
	c.wait(settleTime + settleTime/3)
	for round := 1; len(c.seen.waiting()) > 0 && c.failed() == nil; round++ {
		c.repairHosts() // a drain may have completed since
		explanations := c.followAdvice()
		if round == 8 {
			c.failf(recovers, "services do not run:%s", explanations)
		}
		c.wait(30 * time.Second)
	}
	c.settleDisks(0)
}
