package problem_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"shoal/api/notify"
	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func (c *cluster) paths(_ context.Context, n *state.Node) (assignment.PathReport, error) {
	now := c.current()
	if now.isSilent {
		return assignment.PathReport{}, errSilent
	}
	return assignment.PathReport{NoVXLAN: now.unheard[n.ID], NoFullSize: now.noFullSize[n.ID]}, nil
}

func pathScenarios() []scenario {
	return []scenario{{
		name: "path", kind: notify.PathBroken, check: "nodes", audience: "all", delay: 45 * time.Second, needsLevel4: true,
		raise: func(c *cluster) {
			c.Put(statetest.Node("n1"), statetest.Node("n2"))
			c.report(func(r *reports) { r.unheard = map[string][]string{"n2": {"n1"}} })
		},
		obscure: silenceNodes, repair: resetReports,
	}}
}

func TestOneClosedPortIsOneProblem(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.Put(statetest.Node("n1"), statetest.Node("n2"), statetest.Node("n3"))
		c.report(func(r *reports) {
			r.unheard = map[string][]string{"n1": {"n3"}, "n2": {"n3"}, "n3": {"n1", "n2"}}
		})
		c.pass(2 * time.Minute)
		listed := c.leader.List(nil)
		if len(listed) != 1 || !strings.Contains(listed[0].Summary, "node n3 and n1, n2") || !strings.Contains(listed[0].Fix, "allow port 4789/udp between") {
			c.t.Errorf("%+v, want one problem of n3 that names the port", listed)
		}
	})
}

func TestLostLargePacketsAreAProblemIfBothEndsMissThem(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.Put(statetest.Node("n1"), statetest.Node("n2"), statetest.Node("n3"))
		c.report(func(r *reports) { r.noFullSize = map[string][]string{"n1": {"n3"}, "n2": {"n3"}} })
		c.pass(2 * time.Minute)
		if listed := c.leader.List(nil); len(listed) > 0 {
			c.t.Errorf("a node with a smaller MTU: %+v", listed)
		}
		c.report(func(r *reports) { r.noFullSize = map[string][]string{"n1": {"n3"}, "n2": {"n3"}, "n3": {"n1", "n2"}} })
		c.pass(2 * time.Minute)
		listed := c.leader.List(nil)
		if len(listed) != 1 || !strings.Contains(listed[0].Summary, "large packets between node n3 and n1, n2") || listed[0].Fix != "shoal update --mtu 1400" {
			c.t.Errorf("%+v, want one problem of n3 that suggests an MTU", listed)
		}
	})
}
