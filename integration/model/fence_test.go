package model

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/worker/engine"
)

const (
	// sharedPath is the same directory on every host.
	sharedPath  = "/mnt/nas"
	fencedClaim = "x-claim: {class: nas, access: single-writer, failover: {after: 30s}}"
)

// addFence creates the class nas, unless it exists.
func (c *cluster) addFence() {
	if slices.ContainsFunc(c.seen.services, func(s swarm.Service) bool { return s.Spec.Name == "power" }) {
		return
	}
	c.shoal("service create --detach --no-resolve-image --name power --replicas 0 --network none " + image)
	c.shoal(fmt.Sprint("volume class create --driver shared --path ", sharedPath, " --fence run:power --trash-time ", trashTime, " nas"))
}

// hang ends the daemon and the guard, so that only a fence stops the containers.
func (c *cluster) hang(h *host) {
	c.kill(h)
	h.engine.guard.kill()
}

// runFences is the program of the service power.
func (c *cluster) runFences() {
	for _, h := range c.workers {
		for _, container := range h.engine.Containers() {
			spec, _ := h.engine.Spec(container.ID)
			if h.off || container.State != engine.Running || env(spec, "SHOAL_NODE") == "" {
				continue
			}
			target := c.host(env(spec, "SHOAL_NODE"))
			c.logf("%s on %s is to power off %s; broken: %t", spec.Name, h.name, target.name, c.isFenceBroken)
			if c.isFenceBroken {
				h.engine.Kill(container.ID, 1, false)
				continue
			}
			c.powerOff(target)
			h.engine.Kill(container.ID, 0, false)
		}
	}
}

// obeyCondition powers a host off before the user declares that it is.
func (c *cluster) obeyCondition(command string) {
	args := strings.Fields(command)
	if v, err := c.api.InspectVolume(c.ctx, args[1]); err == nil && slices.Contains(args, "--node-off") && c.host(v.Node) != nil {
		c.powerOff(c.host(v.Node))
	}
}

// allHealthySince is zero unless all workers are healthy.
func (c *cluster) allHealthySince() (since time.Time) {
	for _, h := range c.workers {
		if h.healthySince.IsZero() {
			return time.Time{}
		}
		if h.healthySince.After(since) {
			since = h.healthySince
		}
	}
	return since
}

func (c *cluster) expectHostsOff(args []string) {
	off := slices.DeleteFunc(slices.Clone(c.workers), func(h *host) bool { return !h.off })
	if fmt.Sprint(len(off)) != args[0] {
		c.failf(expected, "%d hosts are off, not %s", len(off), args[0])
	}
}

func (c *cluster) expectProblem(args []string) {
	if out, _ := c.shoal("problems"); !strings.Contains(out, strings.Join(args, " ")) {
		c.failf(expected, "no problem says %q", strings.Join(args, " "))
	}
}
