package release_test

import (
	"cmp"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func (c *cluster) startRehearsal(d stackspec.Deploy) (status func() stackspec.Rehearsal) {
	c.t.Helper()
	var plan stackspec.Plan
	d.Rehearse = new(true)
	c.ok(c.request(http.MethodPost, shopStack, d, &plan))
	return func() stackspec.Rehearsal { return c.store.View().Rehearsal("shop", plan.Rehearsal).Status }
}

// awaitEnd also waits until nothing of the clone is left.
func (c *cluster) awaitEnd(status func() stackspec.Rehearsal) stackspec.Rehearsal {
	c.t.Helper()
	c.until("the rehearsal", func() bool { return !status().EndedAt.IsZero() })
	c.wait(5 * time.Minute)
	v := c.store.View()
	var left []string
	for s := range v.Services() {
		left = append(left, s.Spec.Name)
	}
	for n := range v.Networks() {
		left = append(left, n.Spec.Name)
	}
	for p := range v.PersistentVolumes("") {
		left = append(left, p.Name)
	}
	for claim := range v.VolumeClaims() {
		left = append(left, claim.Spec.Name)
	}
	if names := strings.Join(append(left, v.StackNames()...), " "); strings.Contains(names, status().Clone) || v.Clone(status().Clone) != nil {
		c.t.Errorf("something of the clone is left: %s", names)
	}
	return status()
}

func TestRehearsalResults(t *testing.T) {
	for name, test := range map[string]struct {
		parts              []part
		web                string
		isDryRun           bool
		result             stackspec.RehearsalResult
		text, images, data string
	}{
		"good":          {web: "web:2", parts: []part{migrating("migrate:m")}, result: "passed", text: "Job migrate completed", images: "web:2", data: "1;m;"},
		"dry run":       {web: "web:2", parts: []part{migrating("migrate:m")}, isDryRun: true, result: "passed", text: "a rollback is safe"},
		"bad migration": {web: "web:2", parts: []part{migrating("broken")}, result: "failed", text: "the new version fails on the data of shop"},
		"bad code":      {web: "broken", result: "failed", text: "service shop_web"},
		"bad test":      {web: "web:2", parts: []part{inProfile(stackspec.ProfileRehearsal, "broken")}, result: "failed", text: "a test of the new version"},
		"good test":     {web: "web:2", parts: []part{inProfile(stackspec.ProfileRehearsal, "test:t")}, result: "passed", text: "Job rehearsal completed", images: "web:2"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.deploys(stackspec.Deployed, stackOf("web:1"))
				d := stackOf(test.web, test.parts...)
				d.Plan = test.isDryRun
				r := c.awaitEnd(c.startRehearsal(d))
				c.equal("result of "+r.Message, string(r.Result), string(test.result))
				c.contains(strings.Join(r.Steps, "\n")+r.Message, test.text)
				c.equal("image", c.webImage(), cmp.Or(test.images, "web:1"))
				c.equal("data", c.volume("shop_db"), cmp.Or(test.data, "1;"))
				if isProblem := c.problem(notify.DeployFailed).Stack == "shop"; isProblem != (r.Result == stackspec.RehearsalFailed) {
					t.Errorf("the problem is %+v", c.problem(notify.DeployFailed))
				}
			})
		})
	}
}

func TestOldVersionMustSurviveTheMigration(t *testing.T) {
	for _, isAllowed := range []bool{false, true} {
		run(t, func(c *cluster) {
			c.deploys(stackspec.Deployed, stackOf("web:1"))
			d := stackOf("web:2", migrating("migrate:m"))
			d.AllowIncompatible = isAllowed
			status := c.startRehearsal(d)
			c.until("the new version", func() bool { return strings.HasPrefix(status().Activity, "Checking the old") })
			c.locked(func() { c.failing = []string{"web:1"} })
			r := c.awaitEnd(status)
			c.contains(strings.Join(r.Steps, "\n")+r.Message, "old version", "fails on the migrated data")
			if isDeployed := r.Revision != 0; isDeployed != isAllowed {
				t.Errorf("with AllowIncompatible %v: %+v", isAllowed, r)
			}
		})
	}
}

func TestStackAsksForRehearsals(t *testing.T) {
	run(t, func(c *cluster) {
		isRehearsed := func(d stackspec.Deploy) bool {
			var plan stackspec.Plan
			d.Spec.Rehearse = true
			c.ok(c.request(http.MethodPost, shopStack, d, &plan))
			c.wait(10 * time.Minute)
			return plan.Rehearsal != ""
		}
		if isRehearsed(stackOf("web:1")) || isRehearsed(stackOf("web:2")) {
			t.Error("a deploy that converts no data was rehearsed")
		}
		if !isRehearsed(stackOf("web:2", dbImage("db:2"))) || !isRehearsed(stackOf("web:2", dbImage("db:2"), migrating("migrate:m"))) {
			t.Error("a writer's new image or a new job was not rehearsed")
		}
		c.equal("data", c.volume("shop_db"), "1;2;m;")
	})
}

func TestRehearsalLeavesNothingAfterAFault(t *testing.T) {
	faults := map[string]struct {
		cause func(*cluster, stackspec.Rehearsal)
		want  stackspec.RehearsalResult
	}{
		"new leader": {func(c *cluster, _ stackspec.Rehearsal) { c.elect() }, stackspec.RehearsalPassed},
		"interrupt": {func(c *cluster, r stackspec.Rehearsal) {
			c.ok(c.request(http.MethodDelete, shopStack+"/rehearsals/"+r.ID, nil, nil))
		}, stackspec.RehearsalCancelled},
		"another deploy": {func(c *cluster, _ stackspec.Rehearsal) { c.post(shopStack, stackOf("web:3")) }, ""},
		"lost node":      {func(c *cluster, _ stackspec.Rehearsal) { c.loseDatabaseNode() }, stackspec.RehearsalInconclusive},
	}
	for name, fault := range faults {
		for _, step := range []string{"Cloning", "Starting", "Deploying", "Checking"} {
			t.Run(name+"/"+step, func(t *testing.T) {
				run(t, func(c *cluster) {
					c.deploys(stackspec.Deployed, stackOf("web:1"))
					c.locked(func() { c.copyTime = 5 * time.Second })
					status := c.startRehearsal(stackOf("web:2", migrating("migrate:m")))
					c.until(step, func() bool { return strings.HasPrefix(status().Activity, step) })
					fault.cause(c, status())
					r := c.awaitEnd(status)
					isDeployed := c.webImage() == "web:2"
					if fault.want != "" && r.Result != fault.want || isDeployed != (fault.want == stackspec.RehearsalPassed) {
						t.Errorf("the stack runs %s after %+v", c.webImage(), r)
					}
					if runs := strings.Count(c.volume("shop_db"), "m;"); isDeployed != (runs == 1) {
						t.Errorf("the migration has run %d times on the source", runs)
					}
				})
			})
		}
	}
}

// The result is known by then, so only the leader's work and the node's cleanup can be interrupted.
func TestRemovalOfARehearsalsCloneSurvivesAFault(t *testing.T) {
	for name, fault := range map[string]func(*cluster){"new leader": (*cluster).elect, "lost node": (*cluster).loseDatabaseNode} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.deploys(stackspec.Deployed, stackOf("web:1"))
				status := c.startRehearsal(stackOf("web:2", migrating("migrate:m")))
				c.until("the removal", func() bool { return strings.HasPrefix(status().Activity, "Removing") })
				fault(c)
				r := c.awaitEnd(status)
				c.equal("result of "+r.Message, string(r.Result), string(stackspec.RehearsalPassed))
				c.equal("image", c.webImage(), "web:2")
				if runs := strings.Count(c.volume("shop_db"), "m;"); runs != 1 {
					t.Errorf("the migration has run %d times on the source", runs)
				}
			})
		})
	}
}

// loseDatabaseNode takes it down for a minute.
func (c *cluster) loseDatabaseNode() {
	node := c.store.View().VolumesOfClaim("shop_db")[0].Location.NodeID
	c.editNode(node, func(n *state.Node) { n.Status.State = swarm.NodeStateDown })
	c.wait(time.Minute)
	c.editNode(node, func(n *state.Node) { n.Status.State = swarm.NodeStateReady })
}

func TestUnchangedServiceMustSurviveTheMigration(t *testing.T) {
	run(t, func(c *cluster) {
		withWorker := func(content *appspec.Content) {
			content.Spec.Services = append(content.Spec.Services, service("worker", "worker:1"))
		}
		c.deploys(stackspec.Deployed, stackOf("web:1", withWorker))
		status := c.startRehearsal(stackOf("web:1", withWorker, migrating("migrate:m")))
		c.until("the rollback", func() bool { return query.Deref(c.store.View().Stack(status().Clone)).Phase == stackspec.RolledBack })
		c.locked(func() { c.failing = []string{"worker:1"} })
		c.contains(c.awaitEnd(status).Message, "fails on the migrated data: service shop_worker")
	})
}

func TestChangedTestAloneIsRehearsed(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.contains(c.awaitEnd(c.startRehearsal(stackOf("web:1", inProfile(stackspec.ProfileRehearsal, "broken")))).Message, "a test of the new version")
		scaled := stackOf("web:1")
		twoReplicas(&scaled)
		c.equal("result", string(c.awaitEnd(c.startRehearsal(scaled)).Result), "passed")
	})
}
