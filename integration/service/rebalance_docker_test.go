//go:build docker

package service

import (
	"fmt"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// A host that is made active again gets a task of a service that is rebalanced,
// and no request is lost on the way.
func TestRebalancingDropsNothing(t *testing.T) {
	tiertest.FullOnly(t)
	s := harness.FormSite(t, 3, 1)
	via, idle := s.Host(1), s.Host(3)
	harness.Shoal(t, via, "network", "create", "front")
	id := s.NodeID(t, idle)
	harness.SetAvailability(t, s.API[via], id, swarm.NodeAvailabilityDrain)
	harness.Create(t, s.API[via], harness.WebSpec(t, s, lossless, 4, "front"))
	s.Converged(t, via, lossless, 4)
	harness.Shoal(t, via, "service", "update", "--detach", "--rebalance", "auto", lossless)
	end := s.StartLoad(t, 200)
	harness.SetAvailability(t, s.API[via], id, swarm.NodeAvailabilityActive)
	harness.WaitFor(t, "a task on "+idle.Name, func() (string, bool) {
		ids, err := s.Running(t, lossless, idle)
		return fmt.Sprint(ids, err), err == nil && len(ids) == 1
	})
	s.Converged(t, via, lossless, 4)
	r := end()
	t.Log(harness.DescribeLoad(r))
	harness.NoRequestFailed(t, s, r)
}
