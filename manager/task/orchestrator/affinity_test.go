package orchestrator_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
	"shoal/raftstore/state/statetest"
)

func affinity(terms ...schedspec.Affinity) edit { return policy(schedspec.Policy{Affinity: terms}) }

func nodeAffinity(terms ...schedspec.NodeTerm) edit {
	return policy(schedspec.Policy{NodeAffinity: terms})
}

func term(weight int, constraints ...string) schedspec.NodeTerm {
	return schedspec.NodeTerm{Weight: weight, Constraints: constraints}
}

func placed(constraints ...string) edit {
	return func(s *api.ServiceSpec) { s.TaskTemplate.Placement = &swarm.Placement{Constraints: constraints} }
}

func (f *fleet) zones() {
	for id, zone := range map[string]string{"n1": "a", "n2": "a", "n3": "b"} {
		f.node(id, statetest.Label("zone", zone))
	}
}

func TestNodeAffinity(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.zones()
		either := nodeAffinity(term(0, "node.labels.zone in (b, c)"), term(0, "node.labels.zone == a", "node.hostname != n2"))
		f.create("web", scaled(4), either)
		f.create("agent", everywhere, either)
		f.create("liked", nodeAffinity(term(10, "node.labels.zone == a"), term(20, "node.hostname == n2")), func(s *api.ServiceSpec) {
			s.TaskTemplate.Placement = &swarm.Placement{MaxReplicas: 2}
		})
		f.equal(f.nodes("web")+", "+f.nodes("agent")+", "+f.nodes("liked"), "n1 n1 n3 n3, n1 n3, n1 n2 n2")

		f.create("gpu", scaled(1), nodeAffinity(term(0, "node.labels.gpus >= 2")))
		f.explains("gpu", "node affinity not satisfied on 3 nodes", "--label-add gpus=2", "from the node affinity")
		f.update("gpu", policy(schedspec.Policy{}))
		f.equal(len(f.tasks("gpu")), 1)
	})
}

func TestAntiAffinityToItself(t *testing.T) {
	for _, order := range []string{swarm.UpdateOrderStartFirst, swarm.UpdateOrderStopFirst} {
		inFleet(t, func(f *fleet) {
			f.zones()
			f.create("web", affinity(schedspec.Affinity{Services: []string{"web"}, Apart: true}), updateOrder(order, 2), func(s *api.ServiceSpec) {
				if order == swarm.UpdateOrderStopFirst {
					s.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 80, PublishedPort: 80, PublishMode: "host"}}}
				}
			})
			f.update("web", runs("v2"))
			f.equal(f.images("web")+" "+f.nodes("web"), "v2 v2 v2 n1 n2 n3")

			f.create("zoned", affinity(schedspec.Affinity{Services: []string{"zoned"}, Apart: true, Scope: "node.labels.zone"}))
			f.equal(len(f.tasks("zoned")), 2)
			f.explains("zoned", "anti-affinity to zoned by node.labels.zone not satisfied on 3 nodes", "a weight in service zoned", "add a node")
		})
	}
}

func TestAffinityBetweenServices(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.zones()
		f.create("web", scaled(2), affinity(schedspec.Affinity{Services: []string{"cache"}, Scope: "node.labels.zone"}))
		f.explains("web", "create service cache")
		f.create("cache", scaled(1), placed("node.hostname==n1"))
		f.equal(f.nodes("web"), "n1 n2")

		f.create("loner", scaled(1), placed("node.hostname==n3"), affinity(schedspec.Affinity{Services: []string{"noisy"}, Apart: true}))
		f.create("noisy", scaled(1), placed("node.hostname==n3"))
		f.explains("noisy", "anti-affinity of loner not satisfied", "a weight in service loner")
		f.update("loner", placed("node.hostname==n2"))
		f.equal(f.nodes("noisy"), "n3")

		f.create("shy", scaled(2), affinity(schedspec.Affinity{Services: []string{"web"}, Apart: true, Weight: 1}))
		f.create("fan", scaled(2), affinity(schedspec.Affinity{Services: []string{"cache"}, Weight: 1}), func(s *api.ServiceSpec) { s.Rebalance = new("auto") })
		f.equal(f.nodes("shy")+", "+f.nodes("fan"), "n3 n3, n1 n1")
	})
}

func TestAffinityToItselfStartsAndLeavesTogether(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.create("group", affinity(schedspec.Affinity{Services: []string{"group"}}))
		from := f.tasks("group")[0].NodeID
		f.equal(strings.Count(f.nodes("group"), from), 3)
		f.node(from, drainedGently)
		f.settle()
		to := f.tasks("group")[0].NodeID
		f.equal(to != from && strings.Count(f.nodes("group"), to) == 3, true)
	})
}

func TestTaints(t *testing.T) {
	inFleet(t, func(f *fleet) {
		tolerant := policy(schedspec.Policy{Tolerations: []schedspec.Toleration{{Key: "gpu"}}})
		f.create("old")
		f.create("agent", everywhere)
		f.taint("n1", "gpu=a100:NoSchedule")
		f.taint("n2", "slow:prefer-no-schedule")
		n := f.View().Node("n1")
		f.ok(f.request(http.MethodPost, fmt.Sprint("/nodes/n1/update?version=", n.Version.Index), n.Spec, nil)) // as Docker's client does
		f.create("web")
		f.create("train", scaled(2), tolerant)
		f.create("late", everywhere)
		f.update("agent", runs("v2"))
		f.equal(fmt.Sprint(f.nodes("old"), ", ", f.nodes("web"), ", ", f.nodes("train"), ", ", f.nodes("late"), ", ", f.images("agent")),
			"n1 n2 n3, n3 n3 n3, n1 n3, n2 n3, v2 v2 v2")

		f.create("pinned", scaled(1), placed("node.hostname==n1"))
		f.explains("pinned", "untolerated taint gpu=a100:no-schedule", "--tolerate-add gpu=a100:no-schedule pinned", "shoal node taint n1 gpu=a100:no-schedule-")

		f.taint("n1", "gpu:no-execute")
		f.settle()
		f.equal(fmt.Sprint(f.nodes("old"), ", ", f.nodes("train"), ", ", f.nodes("agent")), "n2 n3 n3, n1 n3, n2 n3")
		f.taint("n1")
		f.settle()
		f.equal(f.nodes("pinned")+", "+f.nodes("late"), "n1, n1 n2 n3")
	})
}

func TestInvalidScheduling(t *testing.T) {
	inFleet(t, func(f *fleet) {
		for want, edits := range map[string][]edit{
			"only replicated services":            {identity, everywhere},
			"Run.Identity \"a.b\"":                {func(s *api.ServiceSpec) { s.Run = &runspec.Spec{Identity: "a.b"} }},
			"longer than 63":                      {func(s *api.ServiceSpec) { s.Run = &runspec.Spec{Identity: strings.Repeat("a", 62)} }},
			"Ordered: it requires stable":         {ordered},
			"Partition: it requires stable":       {policy(schedspec.Policy{Partition: 1})},
			"Partition -1":                        {identity, policy(schedspec.Policy{Partition: -1})},
			"either MaxUnavailable or":            {budget(schedspec.Budget{MaxUnavailable: "1", MinAvailable: "1"})},
			`"101%" must be`:                      {budget(schedspec.Budget{MinAvailable: "101%"})},
			"NodeAffinity[0].Constraints: specif": {nodeAffinity(term(0))},
			"NodeAffinity[0].Constraints[0]":      {nodeAffinity(term(0, "node.labels.a > b"))},
			"NodeAffinity[0].Weight 101":          {nodeAffinity(term(101, "node.labels.a exists"))},
			"Affinity[0].Services":                {affinity(schedspec.Affinity{})},
			"Affinity[0].Scope":                   {affinity(schedspec.Affinity{Services: []string{"a"}, Scope: "zone"})},
			"Tolerations[0]: unknown effect":      {policy(schedspec.Policy{Tolerations: []schedspec.Toleration{{Effect: "never"}}})},
		} {
			_, err := f.tryCreate("web", edits...)
			f.contains(fmt.Sprint(err), want)
		}
	})
}

func TestStackPlanFollowsThePolicy(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.taint("n1", "gpu:no-schedule")
		var d stackspec.Deploy
		for name, edits := range map[string][]edit{
			"app_db":    {identity, policy(schedspec.Policy{Ordered: true, Affinity: []schedspec.Affinity{{Services: []string{"app_db"}, Apart: true}}})},
			"app_agent": {everywhere, nodeAffinity(term(0, "node.hostname notin (n3)"))},
		} {
			s, _ := statetest.Service(name, 3)
			spec := api.ServiceSpec{ServiceSpec: s.Spec}
			for _, e := range edits {
				e(&spec)
			}
			d.Spec.Services = append(d.Spec.Services, spec)
		}
		d.Plan = true
		var plan stackspec.Plan
		f.ok(f.request(http.MethodPost, "/shoal/v1/stacks/app", d, &plan))
		var text string
		for _, a := range plan.Actions {
			text += fmt.Sprintln(a.Name, a.Nodes, a.Pending)
		}
		f.contains(text, "app_agent [n2]", "app_db [n2 n3] 1 unschedulable", "untolerated taint gpu:no-schedule on 1 node")
	})
}
