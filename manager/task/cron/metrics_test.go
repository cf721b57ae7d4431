package cron

import (
	"maps"
	"testing"
	"time"
)

func TestFinishedRunsAreCountedOnce(t *testing.T) {
	c := newJob(t, "@hourly")
	check := func(want map[string]float64) {
		t.Helper()
		families, err := c.metrics.Gather()
		got := map[string]float64{}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if f.GetName() == "shoal_cron_runs_total" {
					got[m.GetLabel()[0].GetValue()] = m.GetCounter().GetValue()
				}
			}
		}
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("counted %v, error %v; want %v", got, err, want)
		}
	}
	c.pass(time.Hour)
	check(map[string]float64{"succeeded": 0, "failed": 0, "skipped": 0, "missed": 0})
	c.pass(time.Hour)
	c.exit(0)
	c.pass(3 * time.Hour)
	c.exit(1)
	c.pass(time.Hour)
	c.apply(PlanStop(c.view(), c.service(), "", c.now))
	c.settle()
	c.want("succeeded skipped missed missed failed stopped", 0)
	check(map[string]float64{"succeeded": 1, "failed": 1, "skipped": 1, "missed": 2})
}
