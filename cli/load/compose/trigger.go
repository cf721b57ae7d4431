package compose

import (
	"cmp"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api/jobspec"
)

// addJobs adds the top-level jobs to the services of the project, so that one conversion applies to both.
func (c *converter) addJobs() {
	jobs := c.p.AllJobs()
	services := c.p.AllServices()
	for key, job := range jobs {
		p := at(jobsKey, key)
		_, isService := services[key]
		switch {
		case c.in.rendered != nil:
			c.fail(p, "not supported in a chart: use a service with x-schedule")
		case isService:
			c.fail(p, "a service has the same name: rename one")
			delete(c.p.Jobs, key)
		case c.isJob(key):
			put(&c.p.Services, key, jobAsService(key, job))
		default:
			put(&c.p.DisabledServices, key, jobAsService(key, job))
		}
	}
}

func jobAsService(key string, job types.JobConfig) types.ServiceConfig {
	return types.ServiceConfig{
		Name: key, Profiles: job.Profiles, Deploy: &types.DeployConfig{Mode: "replicated-job"},
		ContainerSpec: job.ContainerSpec, WorkloadSpec: job.WorkloadSpec, Extensions: job.Extensions,
	}
}

// checkJobReferences refuses what would have to run a job at another time than its triggers say, or beside one.
func (c *converter) checkJobReferences() {
	for key, s := range c.p.Services {
		p := c.pathOf(key)
		for name := range c.dependsOn(s) {
			switch {
			case !c.isJob(name):
			case c.isJob(key):
				c.fail(p.next("depends_on", name), "a job cannot start another: move this one to services, with x-schedule: {after: [%s]}", name)
			default:
				c.fail(p.next("depends_on", name), "a service cannot wait for a job: move %s to services, where it runs with the deploy", name)
			}
		}
		other, sharesNetwork := strings.CutPrefix(s.NetworkMode, types.ServicePrefix)
		involvesJob := c.isJob(key) || c.isJob(other)
		if sharesNetwork && involvesJob {
			c.fail(p.next("network_mode"), "a job cannot share a network namespace: remove this key, and connect to %s by name", other)
		}
	}
}

// triggers returns the schedule of a job as the text of x-schedule, or nil after a problem.
func (c *converter) triggers(p path, t *types.TriggerConfig) any {
	t = cmp.Or(t, &types.TriggerConfig{})
	if t.Manual != nil && !*t.Manual {
		c.fail(p.next("manual"), "not supported: whoever may deploy the stack can run its jobs; remove this key")
	}
	if len(t.Schedule) == 0 {
		return jobspec.Manual
	}
	first := t.Schedule[0]
	policy := jobspec.Policy{TimeZone: first.Timezone, Overlap: jobspec.Overlap(first.Concurrency), Missed: jobspec.CatchUp(first.MissedFires)}
	for i, entry := range t.Schedule {
		at := p.next("schedule").item(i)
		if optionsOf(entry) != optionsOf(first) {
			c.fail(at, "the schedules of a job share timezone, concurrency and missed_fires: use the same values, or a second job")
		}
		if _, err := jobspec.NewTimetable(entry.Timezone, entry.Cron); err != nil {
			c.fail(at, "%v", err)
			return nil
		}
		policy.Cron = append(policy.Cron, entry.Cron)
	}
	return policy.String()
}

// optionsOf returns the options of a schedule, with their defaults.
func optionsOf(s types.ScheduleConfig) [3]string {
	return [3]string{cmp.Or(s.Timezone, "UTC"), cmp.Or(s.Concurrency, string(jobspec.Forbid)), cmp.Or(s.MissedFires, string(jobspec.CatchUpOne))}
}
