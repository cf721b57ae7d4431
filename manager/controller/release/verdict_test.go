package release_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/gitspec"
	"shoal/api/ingress"
	"shoal/api/notify"
	"shoal/api/rollout"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func runWithSite(t *testing.T, test func(*cluster)) {
	t.Helper()
	runWithMesh(t, func(c *cluster) {
		c.openSite(1)
		test(c)
	})
}

// webStack is the shortest file with a route.
func (c *cluster) webStack(image string, edits ...func(*api.ServiceSpec)) stackspec.Deploy {
	d := c.routed("web a.test:80,tls=off")
	d.Atomic = true
	d.Spec.Services[0].TaskTemplate.ContainerSpec.Image = image
	for _, edit := range edits {
		edit(&d.Spec.Services[0])
	}
	return d
}

func (c *cluster) webImage() string { return c.web().Spec.TaskTemplate.ContainerSpec.Image }

func (c *cluster) verdict() *api.Verdict { return get[api.Service](c, "/services/shop_web").Verdict }

func (c *cluster) verdictIs(want api.VerdictState, reason api.VerdictReason) {
	c.t.Helper()
	if got := c.verdict(); got == nil || got.State != want || got.Reason != reason {
		c.t.Fatalf("got the verdict %+v, want %s %s", got, want, reason)
	}
}

func (c *cluster) until(what string, isDone func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(time.Hour); !isDone(); c.wait(time.Second) {
		if time.Now().After(deadline) {
			c.t.Fatalf("still waiting for %s: %+v", what, get[stackspec.Stack](c, shopStack))
		}
	}
}

// problem returns the first one of a kind, or the zero value.
func (c *cluster) problem(kind notify.Kind) api.Problem {
	for p := range c.store.View().Problems() {
		if p.Problem.Kind == kind {
			return p.Problem
		}
	}
	return api.Problem{}
}

// updateImage sends the request of "service update", which the dashboard's Edit sends too.
func (c *cluster) updateImage(image string, edits ...func(*api.ServiceSpec)) bool {
	if c.web() == nil {
		return c.changeStack("", c.webStack(image)) == stackspec.Deployed
	}
	c.editWeb(func(s *api.ServiceSpec) {
		s.TaskTemplate.ContainerSpec.Image = image
		for _, edit := range edits {
			edit(s)
		}
	})
	c.until("the update", func() bool { return !update.Active(c.web()) && !c.verdict().Is(api.VerdictPending) })
	return c.web().UpdateStatus.State == swarm.UpdateStateCompleted
}

func blueGreen(s *api.ServiceSpec) { s.Strategy = &rollout.Strategy{BlueGreen: &rollout.BlueGreen{}} }

// entryPoints release an image, and report whether their user is told that it has succeeded.
func entryPoints() map[string]func(c *cluster, image string) bool {
	return map[string]func(*cluster, string) bool{
		"stack": func(c *cluster, image string) bool { return c.changeStack("", c.webStack(image)) == stackspec.Deployed },
		"blue-green": func(c *cluster, image string) bool {
			return c.changeStack("", c.webStack(image, blueGreen)) == stackspec.Deployed
		},
		"service": func(c *cluster, image string) bool {
			return c.updateImage(image)
		},
		"edit": func(c *cluster, image string) bool {
			return c.updateImage(image, policy(swarm.UpdateConfig{Parallelism: 1, FailureAction: swarm.UpdateFailureActionRollback}))
		},
		"chart": func(c *cluster, image string) bool {
			content := chart(image)
			content.Spec = c.webStack(image).Spec
			c.start("", c.deploy(content))
			return c.finish().Error == ""
		},
		"git": func(c *cluster, image string) bool {
			c.push(c.webStack(image))
			outcome := func() gitspec.Outcome { return c.store.View().GitSource("shop").Status.Deploy.Outcome }
			c.until("the commit", func() bool { return outcome() != gitspec.Deploying })
			return outcome() == gitspec.Deployed
		},
	}
}

func TestBadReleasesFailAtEveryEntryPoint(t *testing.T) {
	errors, hangs := always(http.StatusInternalServerError), always(assignment.NoResponse)
	for image, release := range map[string]struct {
		program program
		rate    float64
		reason  api.VerdictReason
	}{
		"broken":         {reason: api.VerdictTaskFailed},
		"unlistening":    {reason: api.VerdictPortClosed},
		"errors":         {program: errors, reason: api.VerdictServerErrors},
		"late-errors":    {program: changing(always(http.StatusOK), 2*time.Second, errors), reason: api.VerdictServerErrors},
		"truncates":      {program: always(assignment.TruncatedResponse), reason: api.VerdictServerErrors},
		"not-found":      {program: always(http.StatusNotFound), reason: api.VerdictServerErrors},
		"late-not-found": {program: changing(always(http.StatusOK), 2*time.Second, always(http.StatusNotFound)), reason: api.VerdictServerErrors},
		"forbidden":      {program: always(http.StatusForbidden), reason: api.VerdictServerErrors},
		"loops":          {program: always(assignment.RedirectLoop), reason: api.VerdictServerErrors},
		"never-warm":     {program: always(http.StatusServiceUnavailable), reason: api.VerdictServerErrors},
		"hangs":          {program: hangs, reason: api.VerdictNoResponse},
		"checkout-fails": {program: onPath("/checkout", errors), rate: 10, reason: api.VerdictServerErrors},
		"checkout-hangs": {program: onPath("/checkout", hangs), rate: 10, reason: api.VerdictNoResponse},
	} {
		for entry, deploy := range entryPoints() {
			t.Run(image+"/"+entry, func(t *testing.T) {
				runWithSite(t, func(c *cluster) {
					c.setProgram(image, release.program)
					c.setRate("/", 2*release.rate)
					c.setRate("/checkout", release.rate)
					c.equal("first release", fmt.Sprint(deploy(c, "web:1")), "true")
					c.wait(20 * time.Second)
					c.equal("bad release", fmt.Sprint(deploy(c, image)), "false")
					if release.rate > 0 {
						c.equal("the same again", fmt.Sprint(deploy(c, image)), "false")
					}
					c.wait(30 * time.Second)
					c.verdictIs(api.VerdictFailed, release.reason)
					c.contains(c.problem(notify.DeployFailed).Summary, "failed")
					if release.reason.OfResponses() {
						c.contains(c.problem(notify.DeployFailed).Cause, "port_check")
					}
					c.equal("image", c.webImage(), "web:1")
					c.equal("correction", fmt.Sprint(deploy(c, "web:2")), "true")
					c.verdictIs(api.VerdictPassed, "")
				})
			})
		}
	}
}

type goodRelease struct {
	old, updated program
	scans        bool // a scanner starts with the update
}

func goodReleases() map[string]goodRelease {
	works, errors := always(http.StatusOK), always(http.StatusInternalServerError)
	return map[string]goodRelease{
		"plain":             {},
		"adds a login":      {updated: always(http.StatusUnauthorized)},
		"has no home page":  {old: onPath("/", always(http.StatusNotFound)), updated: onPath("/", always(http.StatusNotFound))},
		"loads its pages":   {updated: changing(always(http.StatusNotFound), 20*time.Second, works)},
		"redirects":         {updated: always(http.StatusFound)},
		"gRPC":              {old: onPath("/", always(http.StatusUnsupportedMediaType)), updated: onPath("/", always(http.StatusUnsupportedMediaType))},
		"ignores GET":       {old: onPath("/", always(assignment.NoResponse)), updated: onPath("/", always(assignment.NoResponse))},
		"warms up":          {updated: changing(always(http.StatusServiceUnavailable), time.Minute, works)},
		"loads a model":     {updated: changing(always(assignment.NoResponse), time.Minute, works)},
		"has a cold cache":  {updated: onPath("/page", changing(errors, 8*time.Second, works))},
		"fails 5%":          {old: failingShare(0.05), updated: failingShare(0.05)},
		"fails 30%":         {old: failingShare(0.3), updated: failingShare(0.3)},
		"meets a scanner":   {old: onPath("/wp-admin", errors), updated: onPath("/wp-admin", errors), scans: true},
		"is the fix":        {old: errors},
		"is not the fix":    {old: errors, updated: errors},
		"follows an outage": {old: changing(works, 15*time.Second, errors), updated: errors},
	}
}

// passes releases with this many requests per second, after the old version has served for a while.
func (r goodRelease) passes(c *cluster, deploy func(*cluster, string) bool, rate float64) bool {
	c.setProgram("web:1", r.old)
	c.setProgram("web:2", r.updated)
	c.setRate("/page", rate)
	c.equal("first release", fmt.Sprint(deploy(c, "web:1")), "true")
	c.wait(15 * time.Second)
	if r.scans {
		c.setRate("/wp-admin", 30)
	}
	return deploy(c, "web:2") && c.verdict().Is(api.VerdictPassed)
}

func TestGoodReleasesPass(t *testing.T) {
	for name, release := range goodReleases() {
		for entry, rate := range map[string]float64{"stack": 0, "service": 2, "blue-green": 50} {
			t.Run(name+"/"+entry, func(t *testing.T) {
				runWithSite(t, func(c *cluster) {
					if !release.passes(c, entryPoints()[entry], rate) {
						c.t.Errorf("verdict: %+v", c.verdict())
					}
				})
			})
		}
	}
}

func TestAThousandGoodReleases(t *testing.T) {
	releases := goodReleases()
	names := slices.Sorted(maps.Keys(releases))
	rates := []float64{0, 0.3, 1, 3, 10, 30, 100} // their number is prime, so each release meets each rate
	var failures []string
	for i := range uint64(1000) {
		name, rate := names[i%uint64(len(names))], rates[i%uint64(len(rates))]
		runWithMesh(t, func(c *cluster) {
			c.openSite(i)
			if !releases[name].passes(c, entryPoints()["stack"], rate) {
				failures = append(failures, fmt.Sprintf("%s at %v/s: %+v", name, rate, c.verdict()))
			}
		})
	}
	t.Logf("rolled back: %d", len(failures))
	if len(failures) > 1 {
		t.Errorf("%q", failures)
	}
}

func policy(config swarm.UpdateConfig) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) { s.UpdateConfig = &config }
}

func portCheck(limit ingress.PortCheck) func(*api.ServiceSpec) {
	return func(s *api.ServiceSpec) { s.Routes[0].PortCheck = limit }
}

func readinessProbe(s *api.ServiceSpec) {
	s.Run = &runspec.Spec{}
	s.Run.Probes = &runspec.Probes{Readiness: &runspec.Probe{TCP: &runspec.TCPProbe{Port: 80}}}
}

func TestSettingsOfTheUserHold(t *testing.T) {
	works, errors := always(http.StatusOK), always(http.StatusInternalServerError)
	for name, test := range map[string]struct {
		setting func(*api.ServiceSpec)
		program program
		rate    float64
		want    swarm.UpdateState
		silent  bool
	}{
		"port_check off":      {portCheck(ingress.PortCheckOff), errors, 10, swarm.UpdateStateCompleted, true},
		"longer port_check":   {portCheck(ingress.PortCheck(time.Minute)), changing(errors, 40*time.Second, works), 0, swarm.UpdateStateCompleted, false},
		"probe":               {readinessProbe, errors, 0, swarm.UpdateStateCompleted, true},
		"probe misses errors": {readinessProbe, errors, 10, swarm.UpdateStateRollbackCompleted, true},
		"continue":            {policy(swarm.UpdateConfig{FailureAction: "continue"}), errors, 10, swarm.UpdateStateCompleted, false},
		"pause":               {policy(swarm.UpdateConfig{FailureAction: "pause"}), errors, 0, swarm.UpdateStatePaused, false},
		"long monitor period": {policy(swarm.UpdateConfig{FailureAction: "rollback", Monitor: time.Minute}), changing(works, 50*time.Second, errors), 0, swarm.UpdateStateRollbackCompleted, false},
	} {
		t.Run(name, func(t *testing.T) {
			runWithSite(t, func(c *cluster) {
				c.setProgram("web:2", test.program)
				c.setRate("/page", test.rate)
				c.changeStack("", c.webStack("web:1", test.setting))
				c.updateImage("web:2")
				c.equal("update", string(c.web().UpdateStatus.State), string(test.want))
				c.equal("warns", strconv.FormatBool(c.verdict().Warning != ""), strconv.FormatBool(name == "continue" || name == "port_check off"))
				c.locked(func() { c.equal("no request was sent", fmt.Sprint(c.site.asked == 0), fmt.Sprint(test.silent)) })
			})
		})
	}
}

func TestAFailedVersionThatIsLeftInPlace(t *testing.T) {
	for name, accept := range map[string]func(*cluster){
		"resume":         func(c *cluster) { c.post("/shoal/v1/services/shop_web/resume", nil) },
		"port_check off": func(c *cluster) { c.changeStack("", c.webStack("web:2", portCheck(ingress.PortCheckOff))) },
	} {
		t.Run(name, func(t *testing.T) {
			runWithSite(t, func(c *cluster) {
				c.setProgram("web:2", always(http.StatusInternalServerError))
				c.changeStack("", c.webStack("web:1"))
				bad := c.webStack("web:2")
				bad.Atomic = false
				for range 2 { // repeating the deploy must not make it pass
					c.changeStack("", bad)
					c.stackIs(stackspec.Failed, "GET a.test/ gets the status 500")
				}
				accept(c)
				c.stackIs(stackspec.Deployed, "")
				c.verdictIs(api.VerdictPassed, "")
			})
		})
	}
}

func TestAVerdictOutlastsChangesDuringTheUpdate(t *testing.T) {
	for name, change := range map[string]func(*cluster){
		"election": (*cluster).elect,
		"restart of the leader and its proxy": func(c *cluster) {
			c.locked(func() { c.site.isSilent = true })
			c.elect()
			c.wait(15 * time.Second)
			c.locked(func() { c.site.isSilent = false })
		},
		"drain":   func(c *cluster) { c.drain(query.LastTask(c.store.View(), c.web().ID, c.verdict().StartedAt).NodeID) },
		"scaling": func(c *cluster) { c.editWeb(scaleToTwo) },
	} {
		t.Run(name, func(t *testing.T) {
			runWithSite(t, func(c *cluster) {
				c.setProgram("web:2", onPath("/page", always(http.StatusInternalServerError)))
				c.setRate("/page", 10)
				c.changeStack("", c.webStack("web:1"))
				c.editWeb(func(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "web:2" })
				c.verdictIs(api.VerdictPending, api.VerdictServerErrors)
				change(c)
				c.wait(time.Minute)
				c.equal("image", c.webImage(), "web:1")
			})
		})
	}
}

func TestErrorsWhileTheDatabaseRestartsAreExcused(t *testing.T) {
	runWithSite(t, func(c *cluster) {
		c.setProgram("web:2", changing(always(http.StatusInternalServerError), 25*time.Second, always(http.StatusOK)))
		for _, tag := range []string{"1", "2"} {
			d := c.webStack("web:" + tag)
			d.Spec.Services = append(d.Spec.Services, service("db", "db:"+tag))
			c.changeStack("", d)
			c.stackIs(stackspec.Deployed, "")
		}
	})
}

func TestWarmUpIsAwaitedOnRoutesThatHaveWorked(t *testing.T) {
	runWithSite(t, func(c *cluster) {
		awaited := func() string { return fmt.Sprint(c.web().Expectation(c.store.View().Verdict(c.web().ID)).WarmUp) }
		c.post(shopStack, c.webStack("web:1", policy(swarm.UpdateConfig{Monitor: time.Minute})))
		c.equal("in the first deploy", awaited(), "[a.test]")
		c.wait(2 * time.Minute)
		c.equal("after it", awaited(), "[a.test]")
		c.setProgram("web:2", always(http.StatusServiceUnavailable))
		c.changeStack("", c.webStack("web:2"))
		c.equal("after a rollback", awaited(), "[a.test]")
		c.changeStack("", c.webStack("web:2", policy(swarm.UpdateConfig{FailureAction: swarm.UpdateFailureActionContinue})))
		c.equal("of a version that always responds with 503", awaited(), "[]")
	})
}

func TestAFirstVersionWithErrorsGetsAWarning(t *testing.T) {
	runWithSite(t, func(c *cluster) {
		c.setProgram("web:1", always(http.StatusInternalServerError))
		c.changeStack("", c.webStack("web:1"))
		c.stackIs(stackspec.Deployed, "")
		c.equal("warning", c.verdict().Warning, "GET a.test/ gets the status 500")
	})
}

func TestAReleaseThatGoesBadLaterIsNamed(t *testing.T) {
	for fault, spoil := range map[string]func(*cluster){
		"errors":  func(c *cluster) { c.setProgram("web:2", failingShare(0.3)) },
		"crashes": func(c *cluster) { c.locked(func() { c.failing = []string{"web:2"} }) },
	} {
		for entry, deploy := range entryPoints() {
			t.Run(fault+"/"+entry, func(t *testing.T) {
				runWithSite(t, func(c *cluster) {
					goodRelease{}.passes(c, deploy, 10)
					c.wait(2 * time.Minute)
					spoil(c)
					c.wait(time.Minute + 5*time.Second)
					problem := c.problem(notify.DeployRegressed)
					c.contains(problem.Summary, "revision 2 of service shop_web")
					c.equal("image", c.webImage(), "web:2")
					c.runFix(problem.Fix)
					c.equal("image after "+problem.Fix, c.webImage(), "web:1")
					c.equal("problem", c.problem(notify.DeployRegressed).Summary, "")
				})
			})
		}
		t.Run(fault+"/too late", func(t *testing.T) {
			runWithSite(t, func(c *cluster) {
				goodRelease{}.passes(c, entryPoints()["stack"], 10)
				c.wait(15 * time.Minute)
				spoil(c)
				c.wait(5 * time.Minute)
				c.verdictIs(api.VerdictPassed, "")
			})
		})
	}
}

func TestARollbackAfterARestartNamesTheEarlierVersion(t *testing.T) {
	runWithSite(t, func(c *cluster) {
		goodRelease{}.passes(c, entryPoints()["service"], 0)
		c.editWeb(func(s *api.ServiceSpec) { s.TaskTemplate.ForceUpdate++ })
		var restart, version api.UpdateResponse
		c.ok(c.request(http.MethodPost, "/shoal/v1/services/shop_web/rollback", nil, &restart))
		c.contains(restart.Warning, "undoes only a restart", "shoal service rollback --to 1 shop_web")
		c.ok(c.request(http.MethodPost, "/shoal/v1/services/shop_web/rollback?to=1", nil, &version))
		c.equal("warning", version.Warning, "")
		c.equal("image", c.webImage(), "web:1")
	})
}

func TestARejectedTaskNeverGetsVisitors(t *testing.T) {
	for _, order := range []string{swarm.UpdateOrderStartFirst, swarm.UpdateOrderStopFirst} {
		runWithSite(t, func(c *cluster) {
			c.setRate("/", 5)
			c.changeStack("", c.webStack("web:1", pausing(order)))
			for _, image := range []string{"web:2", "web:2", "web:3"} {
				c.setProgram(image, always(http.StatusInternalServerError))
				c.updateImage(image)
				c.verdictIs(api.VerdictFailed, api.VerdictServerErrors)
			}
			c.updateImage("unlistening", policy(swarm.UpdateConfig{Order: order, Parallelism: 1}))
			c.equal("image", c.webImage(), "web:1")
			c.locked(func() { c.equal("failed requests", strconv.Itoa(c.site.failed), "0") })
		})
	}
}

func pausing(order string) func(*api.ServiceSpec) {
	return policy(swarm.UpdateConfig{Order: order, Parallelism: 1, FailureAction: swarm.UpdateFailureActionPause})
}

func TestTheOldVersionIsReplacedDuringAPausedUpdate(t *testing.T) {
	for name, lose := range map[string]func(*cluster, state.Task){
		"node down": func(c *cluster, old state.Task) { c.editNode(old.NodeID, statetest.Down) },
		"drain":     func(c *cluster, old state.Task) { c.drain(old.NodeID) },
		"crash": func(c *cluster, old state.Task) {
			old.Status.State = taskstate.Failed
			c.store.Put(&old)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWithSite(t, func(c *cluster) {
				c.setProgram("web:2", always(http.StatusInternalServerError))
				c.changeStack("", c.webStack("web:1", pausing(swarm.UpdateOrderStartFirst)))
				old := slices.Collect(c.store.View().TasksOfService(c.web().ID))[0]
				c.updateImage("web:2")
				c.starts()
				lose(c, *old)
				c.wait(time.Minute)
				c.equal("started", c.starts(), "web=web:1")
				c.post("/shoal/v1/services/shop_web/resume", nil)
				c.equal("started after the resumption", c.starts(), "web=web:2")
			})
		})
	}
}

func TestAHealthCheckThatFailsAfterItsEarlySuccess(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.webStack("web:1"))
		c.post(shopStack, c.webStack("web:2", policy(swarm.UpdateConfig{Monitor: time.Minute})))
		relapsed := *query.LastTask(c.store.View(), c.web().ID, c.verdict().StartedAt)
		relapsed.Status.Provisional = true
		relapsed.Status.Reason = taskstate.ReasonUnhealthy
		relapsed.Status.NotReady = "the health check fails now"
		c.store.Put(&relapsed)
		c.wait(time.Minute)
		c.stackIs(stackspec.RolledBack, "the health check fails now")
	})
}

func TestATaskOnAnIsolatedNodeHasAWarning(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.changeStack("", c.webStack("web:1"))
		node := get[[]api.Task](c, "/tasks")[0].NodeID
		c.term.Stop() // it would end the problem
		c.store.Put(&state.Problem{Problem: api.Problem{ID: "path/" + node, Kind: notify.PathBroken, Object: api.ProblemObject{Name: node}}})
		c.contains(get[[]api.Task](c, "/tasks")[0].Warning, "runs on node "+node+", whose network")
	})
}
