package release_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/jobspec"
)

// Each step runs a job by hand, or lets time pass. A "!" makes orders fail in that step.
func TestAJobCombinesOnlyRunsOfOneRound(t *testing.T) {
	const never, early, late = "@yearly", "10 * * * *", "15 * * * *"
	for name, test := range map[string]struct {
		orders, prices string // schedules
		steps, want    string
	}{
		"manual rounds":            {never, never, "o p o! p o p o p", "o p r o p o p r o p r"},
		"retry within the round":   {never, never, "o! o p", "o o p r"},
		"retry of the last run":    {never, never, "p o! o", "p o o r"},
		"newest run has failed":    {never, never, "o o! p o p", "o o p o p r"},
		"the first one fails":      {early, late, "1h! 1h 1h", "o p o p r o p r"},
		"the last one fails":       {late, early, "1h! 1h 1h", "p o p o r p o r"},
		"far apart":                {early, "55 * * * *", "1h! 1h 1h", "o p o p r o p r"},
		"retry of a scheduled run": {early, late, "30m! o 1h", "o p o r o p r"},
		"extra run":                {late, early, "30m o 1h 1h", "p o r o p o r p o r"},
		"a more frequent job":      {"10,30,50 * * * *", late, "20m! 40m", "o p o r o"},
	} {
		t.Run(name, func(t *testing.T) {
			runWithMesh(t, func(c *cluster) {
				c.deployChain(test.orders, test.prices)
				for step := range strings.FieldsSeq(test.steps) {
					c.takeChainStep(step)
				}
				c.equal("runs", strings.NewReplacer("=o", "", "=p", "", "=r", "").Replace(c.starts()), test.want)
			})
		})
	}
}

func TestWhyNamesAFailedPredecessor(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.deployChain("@yearly", "@yearly")
		c.takeChainStep("p")
		c.takeChainStep("o!")
		c.contains(fmt.Sprint(get[api.Why](c, "/shoal/v1/why/shop_r")), "the last run of shop_o has failed", "shoal job run shop_o")
	})
}

// deployChain deploys the job r, which follows o and p with these schedules.
func (c *cluster) deployChain(orders, prices string) {
	d := c.routed()
	for job, schedule := range map[string]string{"o": orders, "p": prices, "r": ""} {
		s := service(job, job)
		s.Mode.ReplicatedJob = &swarm.ReplicatedJob{}
		s.Job = &jobspec.Policy{Cron: []string{schedule}}
		if schedule == "" {
			s.Job = &jobspec.Policy{After: []string{"shop_o", "shop_p"}}
		}
		d.Spec.Services = append(d.Spec.Services, s)
	}
	c.changeStack("", d)
}

func (c *cluster) takeChainStep(step string) {
	step, fails := strings.CutSuffix(step, "!")
	c.locked(func() {
		c.failing = nil
		if fails {
			c.failing = []string{"o"}
		}
	})
	if d, err := time.ParseDuration(step); err == nil {
		c.wait(d)
	} else {
		c.post("/shoal/v1/jobs/shop_"+step+"/runs", nil)
	}
}
