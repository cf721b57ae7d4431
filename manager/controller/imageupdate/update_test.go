package imageupdate

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"shoal/api"
	"shoal/api/imagespec"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/internal/id"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/deploy"
	"shoal/manager/remote/resolver"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const day = 24 * time.Hour

// cluster runs the controller alone, from a Saturday at midnight. Its stacks converge when the test says so.
type cluster struct {
	*statetest.Store
	t *testing.T

	mu            sync.Mutex
	version       string            // under the tag web:1; empty: the registry is down
	architectures map[string]string // by digest
	lookups       int
}

func inCluster(t *testing.T, test func(*cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		node := statetest.Node("n1")
		node.Description.Platform = swarm.Platform{OS: "linux", Architecture: "x86_64"}
		c := &cluster{t: t, version: "1", architectures: map[string]string{}, Store: statetest.New(&state.Cluster{FeatureLevel: state.Level}, node)}
		operations, err := operation.New(operation.Config{Store: c.Store})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() {
			if err := New(Config{Store: c.Store, Resolve: c.resolve, Volumes: operations.Planner}).Run(ctx); ctx.Err() == nil {
				t.Error(err)
			}
		})
		test(c)
	})
}

// resolve takes a version such as 1+s390x for the version 1 with a new image for another platform.
func (c *cluster) resolve(_ context.Context, q resolver.Query) (found imagespec.Resolution) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.version == "" {
		return imagespec.Resolution{Failure: &imagespec.Failure{Message: "registry is down"}}
	}
	c.lookups++
	_, asked, _ := strings.Cut(q.Image, "@")
	found.Descriptor.Digest = cmp.Or(digest.Digest(asked), digest.FromString(c.version))
	found.Platforms = []ocispec.Platform{{OS: "linux", Architecture: c.architectures[found.Descriptor.Digest.String()]}}
	own, _, _ := strings.Cut(c.version, "+")
	if same := digest.FromString(own).String(); slices.Contains(q.Running, same) {
		found.Equivalent = []string{same}
	}
	return found
}

func (c *cluster) push(version, architecture string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.version = version
	c.architectures[digest.FromString(version).String()] = architecture
}

func (c *cluster) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (c *cluster) commit(plan func(*state.View) (*deploy.StackPlan, error)) {
	c.t.Helper()
	err := c.Update(c.t.Context(), func(v *state.View) ([]state.Change, error) {
		p, err := plan(v)
		if err != nil {
			return nil, err
		}
		return p.Changes, nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

// deploy gives a stack the services web, with the policy, and worker.
func (c *cluster) deploy(stack, version string, policy *api.ImageUpdate) {
	c.t.Helper()
	var spec stackspec.Spec
	for _, name := range []string{"web", "worker"} {
		var s stackspec.Service
		s.Name = stack + "_" + name
		s.Labels = map[string]string{stackspec.Label: stack}
		s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: "web:1@" + digest.FromString(version).String()}
		if name == "web" {
			s.ImageUpdate = policy
			s.TaskTemplate.ContainerSpec.Healthcheck = &container.HealthConfig{Test: []string{"CMD", "true"}}
		}
		spec.Services = append(spec.Services, s)
	}
	c.commit(func(v *state.View) (*deploy.StackPlan, error) {
		if err := deploy.CheckStack(stack, &spec); err != nil {
			return nil, err
		}
		return deploy.PlanDeploy(v, stack, &stackspec.Deploy{Spec: spec}, nil, time.Now(), id.New)
	})
	c.converge(stack)
}

func (c *cluster) converge(name string) {
	stack := *c.View().Stack(name)
	stack.Phase = stackspec.Deployed
	revision := *c.View().StackRevision(name, stack.Revision)
	revision.Outcome = stackspec.Deployed
	c.Put(&stack, &revision)
	c.pass(5 * time.Second)
}

func (c *cluster) want(stack, version string) {
	c.t.Helper()
	for s := range c.View().ServicesOfStack(stack) {
		if image := s.Spec.TaskTemplate.ContainerSpec.Image; image != "web:1@"+digest.FromString(version).String() {
			c.t.Fatalf("at %s, %s does not run version %s", time.Now().UTC(), s.Spec.Name, version)
		}
	}
}

func (c *cluster) record() *state.FollowedTag {
	return c.View().FollowedTag(state.FollowedTagKey("shop", "web:1", false))
}

func (c *cluster) news() News { return NewsOf(c.View(), c.record(), time.Now()) }

func auto() *api.ImageUpdate { return &api.ImageUpdate{Mode: api.ImageUpdateAuto} }

func TestStacksAreUpdatedOneAtATime(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.deploy("blog", "1", auto())
		c.deploy("shop", "1", auto())
		c.deploy("wiki", "1", nil)
		writes := c.Updates()
		c.pass(3 * time.Hour)
		if c.Updates() != writes {
			c.t.Errorf("%d writes without a new image", c.Updates()-writes)
		}
		c.push("2", "amd64")
		for c.View().Stack("blog").Revision == 1 {
			c.pass(time.Minute)
		}
		c.want("blog", "2")
		c.want("shop", "1")
		c.converge("blog")
		c.want("shop", "2")
		if !c.news().UpdatedAt.IsZero() {
			c.t.Error("the update is announced before it has converged")
		}
		c.converge("shop")
		if stack := c.View().Stack("shop"); stack.Revision != 2 || !stack.Atomic || c.news().UpdatedAt.IsZero() {
			c.t.Errorf("stack %+v, news %+v", stack, c.news())
		}
		c.want("wiki", "1")
		c.deploy("shop", "2", nil)
		if c.record() != nil {
			c.t.Error("the record outlasts the policy")
		}
	})
}

func TestMinimumAgeAndSchedule(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.push("2", "amd64")
		c.deploy("shop", "1", &api.ImageUpdate{Mode: api.ImageUpdateAuto, MinAge: 2 * day, Schedule: "0 3 * * *", TimeZone: "Europe/Berlin"})
		c.pass(day)
		c.push("3", "amd64") // its age starts within an hour
		c.pass(2*day + 110*time.Minute)
		c.want("shop", "1")
		if !c.news().AvailableAt.IsZero() {
			c.t.Error("an update that is on time needs a user")
		}
		c.pass(11 * time.Minute)
		c.want("shop", "3")
	})
}

func TestARollbackStays(t *testing.T) {
	for name, take := range map[string]func(*cluster){
		"automatic update": func(c *cluster) {
			c.pass(checkEvery)
			c.converge("shop")
		},
		"deploy before any check": func(c *cluster) { c.deploy("shop", "2", auto()) },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				c.deploy("shop", "1", auto())
				c.push("2", "amd64")
				take(c)
				c.want("shop", "2")
				c.commit(func(v *state.View) (*deploy.StackPlan, error) {
					return deploy.PlanRollback(v, "shop", deploy.Rollback{To: 1}, time.Now(), id.New)
				})
				c.converge("shop")
				c.pass(3 * day)
				c.want("shop", "1")
				c.push("3", "amd64")
				c.pass(checkEvery)
				c.want("shop", "3")
			})
		})
	}
}

func TestWhatKeepsASharedImage(t *testing.T) {
	for name, change := range map[string]func(*state.Service){
		"off": func(s *state.Service) {
			if s.ImageUpdate == nil {
				s.ImageUpdate = &api.ImageUpdate{Mode: api.ImageUpdateOff}
			}
		},
		"no replicas": func(s *state.Service) { s.Spec.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64)} },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				c.deploy("shop", "1", auto())
				for s := range c.View().Services() {
					changed := *s
					change(&changed)
					c.Put(&changed)
				}
				c.push("2", "amd64")
				c.pass(day)
				c.want("shop", "1")
			})
		})
	}
}

func TestNotifyDeploysNothing(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.deploy("shop", "1", &api.ImageUpdate{Mode: api.ImageUpdateNotify})
		c.push("2", "amd64")
		c.pass(day)
		c.want("shop", "1")
		if news := c.news(); !news.AvailableAt.Equal(c.record().SeenAt) || len(news.Services) != 2 {
			c.t.Errorf("news: %+v", news)
		}
	})
}

func TestAnUpdateWaitsForAProblemButNotInSilence(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.deploy("shop", "1", auto())
		c.Put(&state.Problem{Problem: api.Problem{ID: "p", Stack: "shop", Severity: notify.Critical, Summary: "shop_db is down"}})
		c.push("2", "amd64")
		c.pass(day + checkEvery)
		c.want("shop", "1")
		if news := c.news(); news.AvailableAt.IsZero() || !strings.Contains(news.WaitsFor, "shop_db is down") {
			c.t.Errorf("news: %+v", news)
		}
		c.Apply(state.Delete(state.KindProblem, "p"))
		c.pass(5 * time.Second)
		c.want("shop", "2")
	})
}

func TestAnUpdateThatARestoreHasUndoneDoesNotWaitForTheCrashes(t *testing.T) {
	for pushedAfter, want := range map[time.Duration]string{0: "2", day: "1"} {
		inCluster(t, func(c *cluster) {
			c.deploy("shop", "1", auto())
			restored := *c.View().Cluster()
			restored.RestoredAt = time.Now()
			c.Put(&restored)
			c.pass(time.Minute)
			crash := &state.Problem{Problem: api.Problem{ID: "p", Stack: "shop", Severity: notify.Critical, Summary: "shop_web is crashing"}}
			c.Put(crash)
			c.pass(pushedAfter)
			c.push("2", "amd64")
			c.pass(checkEvery)
			c.want("shop", want)
		})
	}
}

func TestFailuresChangeNothing(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.deploy("shop", "1", auto())
		c.Put(statetest.Task("t1", c.View().ServiceByName("shop_web").ID, 1, "n1"))
		c.push("", "")
		c.pass(day)
		if failure := c.record().CheckFailure; time.Since(failure.Since) < day-checkEvery {
			c.t.Errorf("failure of the check: %+v", failure)
		}
		c.push("2", "arm64")
		writes := c.Updates()
		c.pass(day)
		c.want("shop", "1")
		if failure := c.record().UpdateFailure; !strings.Contains(failure.Error, "platform of node") || c.Updates()-writes > int(day/retryEvery)+5 {
			c.t.Errorf("failure of the update after %d writes: %+v", c.Updates()-writes, failure)
		}
		c.push("3", "amd64")
		c.pass(checkEvery)
		c.want("shop", "3")
	})
}

func TestAnUpdateIsRehearsedOnce(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.deploy("shop", "1", auto())
		revision := *c.View().StackRevision("shop", 1)
		revision.Spec.Rehearse = true
		c.Put(&revision)
		c.push("2", "amd64")
		c.pass(3 * time.Hour)
		started := slices.Collect(c.View().Rehearsals("shop"))
		if len(started) != 1 || !started[0].Request.Spec.Rehearse {
			c.t.Fatalf("the rehearsals are %+v", started)
		}
		failed := state.Rehearsal{Status: started[0].Status, BaseRevision: 1}
		failed.Status.Result = stackspec.RehearsalFailed
		failed.Status.EndedAt = time.Now()
		c.Put(&failed)
		c.pass(48 * time.Hour)
		c.want("shop", "1")
		if c.View().IsRehearsing("shop") || !c.news().UpdatedAt.IsZero() {
			c.t.Errorf("the image is tried again, or announced: %+v", c.news())
		}
	})
}
