package release_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/gitspec"
	"shoal/api/rollout"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/api/stackspec"
	"shoal/api/usage"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

const shopWeb = "/shoal/v1/services/shop_web"

type servedKey struct {
	nodeID, serviceID string
	revision          uint64
}

// requests reports one more second of traffic. The image "flaky" fails 5% of its requests, and "hanging"
// never finishes its responses.
func (h *hosts) requests(_ context.Context, nodeID string) (report usage.Report, _ error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.site != nil && nodeID == "h1" {
		return h.site.report(h.store.View()), nil
	}
	for s := range h.store.View().ServicesRouted() {
		if !s.Rollout.Pending() || h.rate == 0 {
			continue
		}
		for revision, weight := range map[uint64]int{s.Revision: s.Rollout.Weight, s.PreviousRevision: 100 - s.Rollout.Weight} {
			key, flaky := servedKey{nodeID, s.ID, revision}, revision == s.Revision && s.Spec.TaskTemplate.ContainerSpec.Image == "flaky"
			total := usage.Counts{}.Plus(h.served[key])
			for range h.rate * weight / 100 {
				total.Observe(time.Millisecond, flaky && total.Requests%20 == 0)
			}
			total.Trial.Started = total.Requests
			var open usage.Ages
			if revision == s.Revision && s.Spec.TaskTemplate.ContainerSpec.Image == "hanging" {
				for i := range total.Requests {
					open = open.With(time.Since(s.Rollout.Since) * time.Duration(i) / time.Duration(total.Requests))
				}
			}
			h.served[key] = total
			report.Requests = append(report.Requests, usage.Requests{ServiceID: s.ID, Revision: revision, Total: total, Open: open})
		}
	}
	return report, nil
}

func (c *cluster) startTraffic() {
	c.locked(func() { c.rate, c.served = 100, map[servedKey]usage.Counts{} })
}

// gradual returns an atomic deploy of web and, with a second image, api. Each has four replicas and a route.
func (c *cluster) gradual(strategy string, images ...string) stackspec.Deploy {
	label := rollout.BlueGreenLabel
	if strings.Contains(strategy, "%") {
		label = rollout.CanaryLabel
	}
	parsed, err := rollout.FromLabels(map[string]string{label: strategy})
	c.ok(err)
	d := c.routed([]string{"web a.test:80", "api a.test/api:80"}[:len(images)]...)
	d.Atomic, d.Timeout = true, 2*time.Minute
	for i, image := range images {
		s := &d.Spec.Services[i]
		s.Strategy, s.TaskTemplate.ContainerSpec.Image, s.Mode.Replicated = &parsed, image, &swarm.ReplicatedService{Replicas: new(uint64(4))}
	}
	return d
}

// post sends a request, and lets its first effects happen.
func (c *cluster) post(path string, in any) {
	c.t.Helper()
	c.ok(c.request(http.MethodPost, path, in, nil))
	c.wait(20 * time.Second)
}

func (c *cluster) web() *state.Service { return c.store.View().ServiceByName("shop_web") }

func (c *cluster) editWeb(change func(*api.ServiceSpec)) {
	c.t.Helper()
	s := get[api.Service](c, "/services/shop_web")
	change(&s.Spec)
	c.post(fmt.Sprint("/services/shop_web/update?version=", s.Version.Index), s.Spec)
}

// runs checks the running tasks of all services, as sorted IMAGE=COUNT. An image that is not active is in parentheses.
func (c *cluster) runs(want string) {
	c.t.Helper()
	v, counts := c.store.View(), map[string]int{}
	for t := range v.Tasks() {
		if t.Status.State != taskstate.Running || v.NodeGone(t.NodeID) {
			continue
		}
		image := v.Revision(t.ServiceID, t.Revision).Spec.TaskTemplate.ContainerSpec.Image
		if v.Service(t.ServiceID).RoleOf(t) != rollout.Active {
			image = "(" + image + ")"
		}
		counts[image]++
	}
	var list []string
	for image, n := range counts {
		list = append(list, fmt.Sprint(image, "=", n))
	}
	slices.Sort(list)
	c.equal("tasks", strings.Join(list, " "), want)
}

func (c *cluster) stackIs(phase stackspec.Phase, message string) {
	c.t.Helper()
	s := get[stackspec.Stack](c, shopStack)
	c.equal(fmt.Sprintf("%+v", s), string(s.Phase), string(phase))
	c.contains(s.Message, message)
}

func TestHangingCanaryIsAbortedAcrossLeaders(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.startTraffic()
		c.changeStack("", c.gradual("50%", "v1"))
		c.post(shopStack, c.gradual("50%", "hanging"))
		for range 8 { // the hold passes, but no leader counts for long
			c.elect()
			c.wait(10 * time.Second)
		}
		c.wait(time.Minute)
		c.stackIs(stackspec.RolledBack, "are still open after 15s")
		c.runs("v1=4")
	})
}

func TestCanaryTakesItsSteps(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.startTraffic()
		c.changeStack("", c.gradual("5%,50%,manual", "v1"))
		c.post(shopStack, c.gradual("5%,50%,manual", "v2"))
		c.runs("(v2)=1 v1=4")
		c.contains(c.web().UpdateStatus.Message, "canary at 5% (step 1 of 3) is being measured")
		c.elect()
		c.wait(time.Minute)
		c.contains(c.web().UpdateStatus.Message, "canary at 50% (step 2 of 3)")
		c.wait(10 * time.Minute)
		c.runs("(v2)=2 v1=4")
		c.stackIs(stackspec.Deploying, "")
		c.contains(get[stackspec.Stack](c, shopStack).Services[0].Message, "waiting for promotion", "shoal service promote shop_web")
		c.starts()
		c.changeStack("/promote", nil)
		c.stackIs(stackspec.Deployed, "")
		c.runs("v2=4")
		c.equal("the canaries stay", c.starts(), "web=v2 web=v2")
		c.refused(shopStack+"/abort", nil, "shoal stack rollback shop")
		c.changeStack("/rollback", nil)
		c.runs("v1=4")
	})
}

func TestBadCanaryRollsTheStackBack(t *testing.T) {
	for image, reason := range map[string]string{"flaky": "requests failed, against 0.0%", "broken": "non-zero exit (3)"} {
		runWithMesh(t, func(c *cluster) {
			c.startTraffic()
			c.changeStack("", c.gradual("5%", "v1", "a1"))
			c.starts()
			c.post(shopStack, c.gradual("5%", image, "a2"))
			c.wait(40 * time.Second)
			c.stackIs(stackspec.RolledBack, reason)
			c.runs("a1=4 v1=4")
			if started := c.starts(); strings.Contains(started, "1") {
				t.Errorf("old tasks were replaced: %s", started)
			}
			c.changeStack("", c.gradual("5%", "v3", "a1"))
			c.runs("a1=4 v3=4")
		})
	}
}

func TestCanaryWithoutTrafficPauses(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.gradual("5%", "v1"))
		c.post(shopStack, c.gradual("5%", "v2"))
		c.wait(10 * time.Minute)
		c.contains(c.web().UpdateStatus.Message, "is paused: after 5m0s, only 0 requests")
		c.stackIs(stackspec.Deploying, "")
		c.startTraffic()
		c.post(shopWeb+"/resume", nil)
		c.wait(2 * time.Minute)
		c.runs("v2=4")
	})
}

// attribute makes the current revision of the stack look like one that an automatic update has created.
func (c *cluster) attribute(author string, isBaseUpdate bool) {
	v := c.store.View()
	r := *v.StackRevision("shop", v.Stack("shop").Revision)
	r.Author = author
	c.store.Put(&r)
	if author == "git" {
		deploy := gitspec.Deploy{Revision: r.Number, BaseUpdate: isBaseUpdate}
		c.store.Put(&state.GitSource{Spec: gitspec.Spec{Stack: "shop"}, Status: gitspec.Status{Deploy: deploy}})
	}
}

func TestAutomaticCanaryDoesNotPause(t *testing.T) {
	for name, tt := range map[string]struct {
		author       string
		isBaseUpdate bool
		canary       string
		phase        stackspec.Phase
		runs         string
	}{
		"new image":      {stackspec.Automatic, false, "5%,50%", stackspec.Deployed, "v2=4"},
		"new base image": {"git", true, "5%", stackspec.Deployed, "v2=4"},
		"min_requests":   {stackspec.Automatic, false, "5%,min_requests=10", stackspec.RolledBack, "v1=4"},
		"manual step":    {stackspec.Automatic, false, "5%,manual", stackspec.Deploying, "(v2)=1 v1=4"},
		"commit":         {"git", false, "5%", stackspec.Deploying, "(v2)=1 v1=4"},
	} {
		t.Run(name, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				c.changeStack("", c.gradual(tt.canary, "v1"))
				c.post(shopStack, c.gradual(tt.canary, "v2"))
				c.attribute(tt.author, tt.isBaseUpdate)
				c.wait(4 * time.Minute)
				c.runs("(v2)=1 v1=4")
				c.wait(8 * time.Minute)
				c.stackIs(tt.phase, "")
				c.runs(tt.runs)
			})
		})
	}
}

func TestCanaryThatCannotStartTimesOut(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.gradual("5%", "v1"))
		d := c.gradual("5%", "v2")
		d.Spec.Services[0].TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==none"}}
		c.post(shopStack, d)
		c.refused(shopWeb+"/promote", nil, "still starting")
		c.post(shopWeb+"/promote?full=true", nil)
		c.runs("v1=4")
		c.wait(2 * time.Minute)
		c.stackIs(stackspec.RolledBack, "0 of 1 tasks running")
		c.runs("v1=4")
	})
}

func TestCanaryMeetsScalingNodeLossAndAnotherUpdate(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.gradual("50%", "v1"))
		c.editWeb(func(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "v2" })
		for replicas := range uint64(13) { // more revisions than are kept
			c.editWeb(func(s *api.ServiceSpec) { s.Mode.Replicated.Replicas = &replicas })
		}
		c.runs("(v2)=6 v1=12")
		node := *c.store.View().Node("h1")
		node.Status.State = swarm.NodeStateDown
		c.store.Put(&node)
		c.wait(20 * time.Second)
		c.runs("(v2)=6 v1=12")
		c.editWeb(func(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "v3" })
		c.runs("(v3)=6 v1=12")
		c.starts()
		c.post(shopWeb+"/rollback", nil)
		c.runs("v1=12")
		c.equal("started", c.starts(), "")
		c.contains(c.web().UpdateStatus.Message, "rollback completed: canary update aborted: requested by the user")
		c.stackIs(stackspec.Deployed, "")
		c.editWeb(func(s *api.ServiceSpec) { s.TaskTemplate.ForceUpdate++ })
		c.equal("a restart", c.web().Rollout.String(), "")
	})
}

func TestAbortDuringTheFinalRollingUpdate(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.gradual("25%", "v1"))
		d := c.gradual("25%", "v2")
		d.Spec.Services[0].UpdateConfig = &swarm.UpdateConfig{Parallelism: 1, Delay: time.Hour}
		c.post(shopStack, d)
		c.post(shopStack+"/promote", nil)
		c.runs("v1=3 v2=1")
		c.changeStack("/abort", nil)
		c.stackIs(stackspec.RolledBack, "requested by the user")
		c.runs("v1=4")
	})
}

func TestCanaryOfARelease(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		release := func(image string) appspec.Deploy {
			content := chart(image)
			content.Spec = c.gradual("25%,manual,min_requests=0", image).Spec
			password("shop_key", "password of "+image)(&content)
			return c.deploy(content, func(d *appspec.Deploy) { d.Wait = appspec.WaitNever })
		}
		c.succeeds("", release("v1"))
		c.start("", release("v2"))
		c.wait(30 * time.Minute)
		c.runs("(v2)=1 v1=4")
		c.post(shopStack+"/promote", nil)
		c.equal("error", c.finish().Error, "")
		for _, stop := range []string{shopStack + "/abort", shop + "/cancel"} {
			c.start("", release("v3"))
			c.wait(time.Minute)
			c.starts()
			c.post(stop, nil)
			c.equal("rolled back", fmt.Sprint(c.finish().RolledBack), "true")
			c.runs("v2=4")
			c.equal("started", c.starts(), "")
		}
	})
}

func TestStrategyIsRefused(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.gradual("5%", "v1"))
		hostPort := &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 1, PublishMode: swarm.PortConfigPublishModeHost}}}
		for want, change := range map[string]func(*api.ServiceSpec){
			"Strategy.Canary: steps: 5% follows 9%": func(s *api.ServiceSpec) { s.Strategy.Canary.Steps = []rollout.Step{9, 5} },
			"the mode global": func(s *api.ServiceSpec) {
				s.Name, s.Mode = "shop_all", swarm.ServiceMode{Global: &swarm.GlobalService{}}
			},
			"stable identities":            func(s *api.ServiceSpec) { s.Run = &runspec.Spec{Identity: "web"} },
			"single-writer volume shop_db": func(s *api.ServiceSpec) { *s, s.Mode = mounting(*s, "shop_db"), swarm.ServiceMode{} },
			"ports in host mode":           func(s *api.ServiceSpec) { s.EndpointSpec = hostPort },
			"x-recreate":                   func(s *api.ServiceSpec) { s.Scheduling = &schedspec.Policy{Recreate: true} },
			"their route a.test":           func(s *api.ServiceSpec) { s.Routes[0].Port = 81 },
			"their network shop_default":   func(s *api.ServiceSpec) { s.TaskTemplate.Networks = nil },
			`unknown option "hld"`:         func(s *api.ServiceSpec) { s.Labels = map[string]string{rollout.CanaryLabel: "5%,hld=1m"} },
			"conflicts with":               func(s *api.ServiceSpec) { s.Labels = map[string]string{rollout.BlueGreenLabel: "auto"} },
		} {
			d := c.gradual("5%", "v2")
			change(&d.Spec.Services[0])
			c.refused(shopStack, d, want)
		}
	})
}
