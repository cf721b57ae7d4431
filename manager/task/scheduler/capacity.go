package scheduler

import (
	"maps"
	"slices"
	"time"

	"shoal/raftstore/state"
)

// Capacity predicts how many more tasks the scheduler could place. Volumes are not
// considered. The zero value is ready, and is not safe for concurrent use.
type Capacity struct {
	nodes    nodeSet
	reserved []reservation
}

// Sync moves to a view and releases all reservations.
func (c *Capacity) Sync(v *state.View, now time.Time) {
	c.release(0)
	c.nodes.sync(v, now)
}

// Fit returns how many of n more tasks of s fit, and why no more do.
func (c *Capacity) Fit(s *state.Service, n int) (fit int, reason string) {
	defer c.release(len(c.reserved))
	return c.Reserve(s, n)
}

// Reserve is Fit, but keeps the room until the next Sync.
func (c *Capacity) Reserve(s *state.Service, n int) (fit int, reason string) {
	d := c.nodes.current(revisionKey{s.ID, s.Revision})
	if d == nil {
		return 0, unavailable
	}
	refusals := map[string]int{}
	for node := range c.nodes.view.Nodes() {
		info := c.nodes.nodes[node.ID]
		for ; fit < n; fit++ {
			if why := info.reject(d, s.ID); why != "" {
				if eligible(info, d) {
					refusals[why]++
				}
				break
			}
			c.reserved = append(c.reserved, info.reserve(d, s.ID))
		}
		if fit >= n {
			return fit, ""
		}
	}
	reason = "no eligible node"
	for _, why := range slices.Sorted(maps.Keys(refusals)) {
		if refusals[why] > refusals[reason] {
			reason = why
		}
	}
	return fit, reason
}

// eligible reports whether an empty node of this kind would be considered.
func eligible(n *nodeInfo, d *demand) bool {
	_, tainted := d.barredBy(n.node)
	return !tainted && refuseUnadvertised(n, d, "") == "" && refuseAvailability(n, d, "") == "" &&
		refuseConstraints(n, d, "") == "" && refusePlatform(n, d, "") == ""
}

func (c *Capacity) release(keep int) {
	for _, r := range c.reserved[keep:] {
		r.apply(-1)
	}
	c.reserved = slices.Delete(c.reserved, keep, len(c.reserved))
}
