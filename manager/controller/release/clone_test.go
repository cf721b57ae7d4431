package release_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/notify"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/timeline"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/manager/plan/query"
)

const testStack = "/shoal/v1/stacks/test"

// Advance lets a snapshot span nodes. TestClones checks on real engines that they show one instant.
func (h *hosts) Advance(context.Context, volumerpc.Advance) error { return nil }

// clone copies shop to test, and returns how that has ended.
func (c *cluster) clone(request stackspec.CloneRequest) *stackspec.Clone {
	c.t.Helper()
	request.Source = "shop"
	c.ok(c.request(http.MethodPost, testStack+"/clone", request, nil))
	c.until("the clone", func() bool { return c.store.View().Clone("test").Phase.IsFinal() })
	return get[stackspec.Stack](c, testStack).Clone
}

// inProfile adds a job that writes to the database's volume.
func inProfile(profile, image string) part {
	return func(c *appspec.Content) {
		job := mounting(service(profile, image), "shop_db")
		job.Labels = map[string]string{stackspec.ProfileLabel: profile}
		job.Mode.ReplicatedJob = &swarm.ReplicatedJob{}
		job.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
		job.DependsOn = []api.Dependency{{Service: "shop_db", Condition: api.Started}}
		c.Spec.Services = append(c.Spec.Services, job)
	}
}

func TestCloneHasTheDataAndRunsOnlyItsOwnJobs(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1", migrating("migrate:m"), inProfile(stackspec.ProfileClone, "mask:x")))
		c.equal("tasks of the source", c.starts(), "db=db:1 migrate=migrate:m web=web:1")
		c.equal("phase", string(c.clone(stackspec.CloneRequest{}).Phase), "ready")
		c.equal("tasks of the clone", c.starts(), "test_db=db:1 test_clone=mask:x test_web=web:1")
		c.equal("data of the clone", c.volume("test_db"), "1;m;1;x;")
		c.equal("data of the source", c.volume("shop_db"), "1;m;")

		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, "/shoal/v1/stacks/other/clone", stackspec.CloneRequest{Source: "shop", Plan: true}, &plan))
		if masks := slices.DeleteFunc(plan.Actions, func(a stackspec.Action) bool { return a.Name != "other_clone" }); len(masks) != 1 {
			t.Errorf("the plan has these actions for the job: %+v", masks)
		}

		c.clone(stackspec.CloneRequest{})
		c.equal("data after a refresh", c.volume("test_db"), "1;m;1;x;")
		c.equal("trash", c.trashedData(), "1;m;1;x;")
		for _, stack := range []string{"shop", "test"} {
			c.contains(fmt.Sprint(get[timeline.Timeline](c, "/shoal/v1/history?stack="+stack)), "stack "+stack)
		}
	})
}

func TestCloneOfAChart(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1", password("password", "secret"))))
		c.equal("phase", string(c.clone(stackspec.CloneRequest{}).Phase), "ready")
		c.equal("data", c.volume("test_db"), "1;1;")
		c.equal("secret", string(c.store.View().SecretByName("test_password").Spec.Data), "secret")
	})
}

func TestFailedMaskOpensNoRoute(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1", routedWeb, inProfile(stackspec.ProfileClone, "broken")))
		var request stackspec.CloneRequest
		_, err := request.AddHosts([]string{"copy.test"})
		c.ok(err)
		c.equal("phase", string(c.clone(request).Phase), "failed")
		c.post(testStack, renamed(stackOf("web:2", routedWeb)))
		c.wait(time.Minute)
		c.equal("problem", c.problem(notify.DeployFailed).Summary, "stack shop could not be cloned as test")
		if served := slices.Collect(c.store.View().ServicesOfHost("copy.test")); len(served) > 0 {
			t.Errorf("service %s serves the data that was not masked", served[0].Spec.Name)
		}
		c.refused(testStack+"/open", nil, "has not been prepared")

		c.deploys(stackspec.Deployed, stackOf("web:1", routedWeb, inProfile(stackspec.ProfileClone, "mask:x")))
		c.equal("phase", string(c.clone(request).Phase), "ready")
		c.wait(10 * time.Minute)
		c.equal("problem", c.problem(notify.DeployFailed).Summary, "")
	})
}

// renamed returns a deploy as it is loaded for the stack test.
func renamed(d stackspec.Deploy) (out stackspec.Deploy) {
	data, _ := json.Marshal(d) // it has no odd values
	_ = json.Unmarshal([]byte(strings.ReplaceAll(string(data), "shop_", "test_")), &out)
	return out
}

func TestCloneRefusals(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.post(testStack, renamed(stackOf("web:1")))
		fromShop := stackspec.CloneRequest{Source: "shop"}
		c.refused(testStack+"/clone", fromShop, "is not a clone of shop")
		c.refused(shopStack+"/clone", fromShop, "choose another")
		c.refused("/shoal/v1/stacks/shop_test/clone", fromShop, "choose another")
		c.refused("/shoal/v1/stacks/"+strings.Repeat("x", 61)+"/clone", fromShop, "shorter name")
		c.refused("/shoal/v1/stacks/other/clone", stackspec.CloneRequest{Source: "missing"}, "not found")
		c.refused("/shoal/v1/stacks/other/clone", stackspec.CloneRequest{Source: "shop", Backup: "abc"}, "shoal volume backups")
		c.refused(shopStack+"/open", nil, "is not a clone")
	})
}

func TestCloneNeedsRoom(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.locked(func() { c.used = 60 << 30 })
		c.wait(10 * time.Minute)
		c.refused(testStack+"/clone", stackspec.CloneRequest{Source: "shop"}, "cannot hold a copy of volume shop_db")
	})
}

func TestCloneStaysConfined(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.clone(stackspec.CloneRequest{})
		d := renamed(stackOf("web:2"))
		web := &d.Spec.Services[0]
		web.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 80, PublishedPort: 8080}}}
		web.TaskTemplate.Networks = append(web.TaskTemplate.Networks, swarm.NetworkAttachmentConfig{Target: "shop_default"})
		web.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{
			{Type: mount.TypeBind, Source: "/var/run/docker.sock", Target: "/socket"},
			{Type: mount.TypeBind, Source: "/srv/files", Target: "/files"},
			{Type: mount.TypeVolume, Source: "shop_db", Target: "/original"},
		}
		agent := service("agent", "agent:1")
		agent.Name = "test_agent"
		agent.Run = &runspec.Spec{Privileged: true}
		d.Spec.Services = append(d.Spec.Services, agent)
		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, testStack, d, &plan))
		c.contains(strings.Join(plan.LeftOut, "\n"), "publishes no ports", "docker.sock is not mounted", "/srv/files is read-only", "test_agent: not started")

		v := c.store.View()
		stored := v.ServiceByName("test_web")
		var mounts []string
		for _, m := range stored.Spec.TaskTemplate.ContainerSpec.Mounts {
			mounts = append(mounts, fmt.Sprint(m.Source, " ", m.ReadOnly))
		}
		c.equal("mounts", strings.Join(mounts, ", "), "/srv/files true, test_db false")
		networks := stored.Spec.TaskTemplate.Networks
		if n := v.Network(networks[0].Target); len(networks) != 1 || !n.Spec.Internal || n.Spec.Name != "test_default" {
			t.Errorf("the networks are %v", networks)
		}
		if len(stored.Spec.EndpointSpec.Ports) > 0 || !stored.NetworkPolicy.Egress.Restricted || v.ServiceByName("test_agent") != nil {
			t.Errorf("the clone is not confined: %+v", stored)
		}
	})
}

func TestCloneWaitsForTheFirstFilesOfADirectory(t *testing.T) {
	run(t, func(c *cluster) {
		c.post(shopStack, storing("shop_app", hostDirectory("/srv/data")))
		c.ok(c.request(http.MethodPost, testStack+"/clone", stackspec.CloneRequest{Source: "shop"}, nil))
		c.wait(taskstate.StoragePeriod - time.Second)
		c.reportMount("shop_app", taskstate.DataMount{HostPath: "/srv/data"})
		c.wait(time.Minute)
		if copied := c.store.View().Clone("test"); len(copied.Volumes) != 1 {
			t.Errorf("the directory was not copied: %+v", copied)
		}
	})
}

func TestRefreshRunsTheJobsThatItsVariablesChange(t *testing.T) {
	for image, want := range map[string]string{"migrate:m": "1;m;1;", "migrate:n": "1;m;1;n;"} {
		run(t, func(c *cluster) {
			c.deploys(stackspec.Deployed, stackOf("web:1", migrating("migrate:m")))
			own := stackOf("web:1", migrating(image))
			own.Inputs = &stackspec.Inputs{}
			c.clone(stackspec.CloneRequest{Deploy: &own})
			c.equal("data", c.volume("test_db"), want)
		})
	}
}

func TestCloneWithoutItsJobsStaysClosed(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1", inProfile(stackspec.ProfileClone, "mask:x")))
		c.equal("phase", string(c.clone(stackspec.CloneRequest{SkipsJobs: true}).Phase), "ready")
		c.equal("data", c.volume("test_db"), "1;1;")
		c.refused(testStack+"/open", nil, "has not been prepared")
	})
}

func withVariable(name, value string, origin stackspec.Origin) stackspec.Deploy {
	d := stackOf("web:v2.0")
	d.Spec.Services[0].TaskTemplate.ContainerSpec.Env = []string{name + "=" + value}
	d.Inputs = &stackspec.Inputs{Variables: []stackspec.Variable{{Name: name, Value: value, Origin: origin, UpdatedAt: time.Now()}}}
	return d
}

func TestValueOfTheSourceDoesNotBecomeTheClonesOwn(t *testing.T) {
	run(t, func(c *cluster) {
		own := func() string { return strings.Join(get[stackspec.Stack](c, testStack).Clone.OwnVariables, " ") }
		c.deploys(stackspec.Deployed, withVariable("KEY", "first", stackspec.FromShell))
		c.clone(stackspec.CloneRequest{})
		c.deploys(stackspec.Deployed, withVariable("KEY", "second", stackspec.FromShell))
		c.post(testStack, renamed(withVariable("KEY", "second", stackspec.FromShell)))
		c.equal("own variables", own(), "")
		c.post(testStack, renamed(withVariable("KEY", "sandbox", stackspec.FromShell)))
		c.equal("own variables", own(), "KEY")
	})
}

func TestOpenCloneGetsNoFurtherVariableOfItsSource(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, withVariable("KEY", "live", stackspec.FromShell))
		c.clone(stackspec.CloneRequest{})
		cloned := c.store.View().Stack("test").Revision
		c.post(testStack, renamed(withVariable("KEY", "sandbox", stackspec.FromShell)))
		c.post(testStack+"/open", nil)

		const remedy = "shoal env set test KEY"
		c.refused(testStack, renamed(withVariable("KEY", "live", stackspec.FromShell)), remedy)
		c.refused(fmt.Sprint(testStack, "/rollback?to=", cloned), nil, remedy)
		c.post(testStack, renamed(withVariable("KEY", "live", stackspec.FromSet)))

		c.deploys(stackspec.Deployed, withVariable("VERSION", "v2.0", stackspec.FromShell))
		c.post(testStack, renamed(withVariable("VERSION", "v2.0", stackspec.FromShell)))
		c.deploys(stackspec.Deployed, withVariable("IMAGE", "web:v2.0", stackspec.FromShell))
		c.post(testStack, renamed(withVariable("IMAGE", "web:v2.0", stackspec.FromShell)))
		c.deploys(stackspec.Deployed, withVariable("PASSWORD", "web", stackspec.FromShell))
		c.refused(testStack, renamed(withVariable("PASSWORD", "web", stackspec.FromShell)), "shoal env set test PASSWORD")
	})
}

func TestOpenCloneGetsNoFurtherSecretOfItsSource(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1", password("shop_key", "first")))
		c.clone(stackspec.CloneRequest{})
		c.post(testStack+"/open", nil)
		c.post(testStack, renamed(stackOf("web:2", password("shop_key", "first"))))

		c.deploys(stackspec.Deployed, stackOf("web:1", password("shop_key", "second")))
		rotated := renamed(stackOf("web:2", password("shop_key", "second")))
		c.refused(testStack, rotated, "shoal secret set test_key FILE")
		c.post("/shoal/v1/secrets/test_key/set", api.ValueSetRequest{Data: []byte("second")})
		c.post(testStack, rotated)

		c.deploys(stackspec.Deployed, stackOf("web:1", password("shop_mail", "live")))
		extended := renamed(stackOf("web:2", password("shop_mail", "live")))
		c.refused(testStack, extended, "shoal secret create --label com.docker.stack.namespace=test test_mail FILE")
		c.post("/secrets/create", swarm.SecretSpec{Name: "test_mail", Labels: map[string]string{stackspec.Label: "test"}, Data: []byte("live")})
		c.post(testStack, extended)
	})
}

func TestRollbackDoesNotOpenAClone(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.clone(stackspec.CloneRequest{})
		c.post(testStack+"/open", nil)
		opened := c.store.View().Stack("test").Revision
		c.deploys(stackspec.Deployed, stackOf("web:2"))
		c.clone(stackspec.CloneRequest{})

		c.post(fmt.Sprint(testStack, "/rollback?to=", opened), nil)
		web := c.store.View().ServiceByName("test_web")
		c.equal("image", web.Spec.TaskTemplate.ContainerSpec.Image, "web:1")
		if len(web.Spec.TaskTemplate.Networks) != 1 || !query.Deref(web.NetworkPolicy).Egress.Restricted {
			t.Errorf("the clone reaches the outside: %+v", web)
		}
	})
}
