package release_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/failure"
	"shoal/api/notify"
	"shoal/api/stackspec"
)

const (
	probeResult = "waiting for readiness probe: status 400"
	portResult  = "no connection to route port 8080 within 5m0s: connection refused"
	firstLine   = "CAUSE=this"
)

// withStackTrace makes the tasks of s log their cause, and then 198 long lines and a password.
func withStackTrace(s *api.ServiceSpec, image string) {
	c := s.TaskTemplate.ContainerSpec
	c.Image = image
	c.Env = []string{firstLine}
	for i := range 198 {
		c.Env = append(c.Env, fmt.Sprintf("FRAME%d=%120d", i, i))
	}
	c.Env = append(c.Env, "DB_PASSWORD=open-sesame")
}

// deployStack returns what a client of the deploy is shown.
func deployStack(c *cluster, image string) (message, logs string) {
	d := c.routed("web")
	d.Atomic = true
	d.Timeout = 2 * time.Minute
	withStackTrace(&d.Spec.Services[0], image)
	c.post(shopStack, d)
	c.wait(3 * time.Minute)
	s := get[stackspec.Stack](c, shopStack)
	if s.FailureLogs != nil {
		logs = s.FailureLogs.Text
	}
	return s.Message, logs
}

func deployChart(c *cluster, image string) (message, logs string) {
	content := chart(image)
	withStackTrace(&content.Spec.Services[0], image)
	c.start("", c.deploy(content, func(d *appspec.Deploy) { d.Timeout = 2 * time.Minute }))
	op := c.finish()
	c.wait(time.Minute)
	return op.Error, op.Steps[0].Logs
}

func TestFailedDeploysShowAndKeepTheirCause(t *testing.T) {
	for format, deploy := range map[string]func(*cluster, string) (string, string){"stack": deployStack, "chart": deployChart} {
		for image, cause := range map[string]string{"broken": "non-zero exit (3)", "unready": probeResult, "unlistening": portResult} {
			t.Run(format+"/"+image, func(t *testing.T) {
				runWithMesh(t, func(c *cluster) {
					fail := func(wantRecords int) {
						message, logs := deploy(c, image)
						c.contains(message+logs, cause, firstLine)
						records := get[failure.History](c, failure.Path+"?logs=true&service=shop_web").Failures
						records = slices.DeleteFunc(records, func(f failure.Failure) bool { return !f.OfStack() })
						c.equal("records", fmt.Sprint(len(records)), fmt.Sprint(wantRecords))
						c.contains(records[0].Message+records[0].Logs, cause, firstLine)
					}
					fail(1)
					message, logs := deploy(c, "web:1")
					c.equal("after a good deploy", message+logs, "")
					fail(2)
					c.elect()
					c.contains(fmt.Sprint(get[api.Why](c, "/shoal/v1/why/shop_web").Evidence), "the last deploy of stack shop failed", cause)
				})
			})
		}
	}
}

func TestUninstallEndsTheProblemOfAFailedDeploy(t *testing.T) {
	runWithSite(t, func(c *cluster) {
		deployChart(c, "broken")
		c.contains(c.problem(notify.DeployFailed).Summary, "stack shop")
		c.succeeds("/uninstall", appspec.Uninstall{KeepHistory: true})
		c.wait(5 * time.Minute)
		c.equal("problem", c.problem(notify.DeployFailed).Summary, "")
	})
}

func TestFailedServiceUpdatesShowTheirCause(t *testing.T) {
	for image, want := range map[string]string{"broken": "non-zero exit (3)", "unready": probeResult} {
		runWithMesh(t, func(c *cluster) {
			deployStack(c, "web:1")
			c.equal("task at fault in a healthy service", get[failure.Cause](c, shopWeb+"/failure").Task, "")
			c.editWeb(func(s *api.ServiceSpec) { withStackTrace(s, image) })
			cause := get[failure.Cause](c, shopWeb+"/failure")
			c.contains(cause.Message+cause.Logs, want, firstLine, "DB_PASSWORD=(hidden $DB_PASSWORD)")
			c.equal("task of a later change", get[failure.Cause](c, shopWeb+"/failure?since=2100-01-01T00:00:00Z").Task, "")
			c.contains(fmt.Sprint(c.request(http.MethodGet, shopWeb+"/failure?since=noon", nil, nil)), "invalid since")
		})
	}
}

func TestStartingCanaryReportsItsProbeOnce(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		canary := rollbackPath{strategy: "50%,manual"}
		for _, image := range []string{"v1", "unready"} {
			canary.send(c, image, func(*stackspec.Spec) {})
			c.wait(30 * time.Second)
		}
		progress := get[stackspec.Stack](c, shopStack).Services[0].Message
		if strings.Count(progress, probeResult) != 1 {
			c.t.Errorf("progress: %q", progress)
		}
	})
}
