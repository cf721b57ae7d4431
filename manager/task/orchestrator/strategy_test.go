package orchestrator_test

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/schedspec"
)

func TestUpdateStrategies(t *testing.T) {
	for _, c := range []struct {
		policy      schedspec.Policy
		order, want string
	}{
		{schedspec.Policy{Recreate: true, Disruption: &schedspec.Budget{MinAvailable: "2"}}, swarm.UpdateOrderStartFirst, "---+++"},
		{schedspec.Policy{UpdatePercent: 70}, swarm.UpdateOrderStopFirst, "--++-+"},
		{schedspec.Policy{UpdatePercent: 70}, swarm.UpdateOrderStartFirst, "+++---"},
		{schedspec.Policy{UpdatePercent: 1}, swarm.UpdateOrderStopFirst, "-+-+-+"},
	} {
		inFleet(t, func(f *fleet) {
			f.create("web", policy(c.policy), updateOrder(c.order, 1))
			f.equal(strings.NewReplacer("1", "", "2", "", "3", "", " ", "").Replace(f.update("web", runs("v2"))), c.want)
			f.equal(f.images("web"), "v2 v2 v2")
		})
	}
}
