package compose

import (
	"github.com/compose-spec/compose-go/v2/types"

	"shoal/api"
	"shoal/api/jobspec"
	"shoal/cli/load/extension"
	"shoal/core/converge"
)

// job converts x-schedule or triggers, and x-job. The mode and the labels of out must be set.
func (c *converter) job(p path, s types.ServiceConfig, deploy *types.DeployConfig, out *api.ServiceSpec) {
	problems := len(c.report.problems)
	schedulePath, schedule := c.jobExtension(p, s, deploy, extension.ScheduleKey, out)
	optionsPath, options := c.jobExtension(p, s, deploy, extension.JobKey, out)
	if job, isJob := c.p.Jobs[s.Name]; isJob {
		if schedule != nil {
			c.fail(schedulePath, "a job is scheduled by its triggers: remove this key, or move the job to services")
		}
		schedulePath = p.next("triggers")
		schedule = c.triggers(schedulePath, job.Triggers)
	}
	m := c.value(optionsPath, options)
	policy := extension.Job(c.value(schedulePath, schedule), m, out.Mode.ReplicatedJob)
	if policy.IsZero() || len(c.report.problems) > problems {
		return
	}
	if err := policy.Validate(); err != nil {
		if key, cause := jobspec.KeyOf(err); m.Get(key).IsSet() {
			c.fail(optionsPath.next(key), "%v", cause)
		} else {
			c.fail(schedulePath, "%v", err)
		}
	}
	for i, name := range policy.After {
		if _, isDefined := c.p.Services[name]; isDefined {
			policy.After[i] = c.scope(c.mainOf(name), "")
		}
	}
	if policy.Scheduled() && c.awaited[s.Name] {
		c.note(schedulePath, "services that depend on a scheduled job start without waiting for a run")
	}
	out.Job = policy
}

// jobExtension returns the value of a key that may be on the service or under deploy.
func (c *converter) jobExtension(p path, s types.ServiceConfig, deploy *types.DeployConfig, key string, out *api.ServiceSpec) (path, any) {
	at := p.next(key)
	value, given := s.Extensions[key]
	if inDeploy, ok := deploy.Extensions[key]; ok {
		if given {
			c.fail(at, "is also set under deploy: remove one")
		}
		at, value, given = p.next("deploy", key), inDeploy, true
	}
	switch {
	case given && value == nil:
		c.fail(at, "must not be empty: give a value or remove the key")
	case given && !converge.IsJob(&out.ServiceSpec):
		c.fail(at, "applies only to jobs: set deploy.mode to replicated-job or global-job")
	}
	return at, value
}
