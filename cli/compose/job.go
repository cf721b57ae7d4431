package compose

import (
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/converge"
	"shoal/api/jobspec"
)

const (
	scheduleKey = "x-schedule"
	jobKey      = "x-job"
)

func jobKeys() []string { return append(jobspec.JobKeys(), "completions", "parallelism") }

// job converts x-schedule and x-job. The mode and the labels of out must be set.
func (c *converter) job(p path, s types.ServiceConfig, deploy *types.DeployConfig, out *api.ServiceSpec) {
	c.noteContainerLabel(p, s, jobspec.Label)
	problems := len(c.report.problems)
	schedulePath, schedule := c.jobExtension(p, s, deploy, scheduleKey, out)
	optionsPath, options := c.jobExtension(p, s, deploy, jobKey, out)
	policy := c.schedule(schedulePath, schedule)
	m := c.mapping(optionsPath, options, jobKeys()...)
	for _, o := range policy.Options() {
		if m.values[o.Key] != nil {
			c.fail(optionsPath.next(o.Key), "is also set in %s: remove one", scheduleKey)
		}
	}
	for _, key := range jobspec.JobKeys() {
		m.setOption(policy, key, key)
	}
	m.jobSize(out.Mode.ReplicatedJob)
	if policy.IsZero() || len(c.report.problems) > problems {
		return
	}
	if err := policy.Validate(); err != nil {
		if key, cause := jobspec.KeyOf(err); m.values[key] != nil {
			c.fail(optionsPath.next(key), "%v", cause)
		} else {
			c.fail(schedulePath, "%v", err)
		}
	}
	if policy.Scheduled() && c.awaited[s.Name] {
		c.note(schedulePath, "services that depend on a scheduled job start without waiting for a run")
	}
	out.Job = policy
}

// jobExtension returns the value of a key that may be on the service or under deploy.
func (c *converter) jobExtension(p path, s types.ServiceConfig, deploy *types.DeployConfig, key string, out *api.ServiceSpec) (path, any) {
	c.noteMisspelled(p, s.Extensions, key)
	c.noteMisspelled(p.next("deploy"), deploy.Extensions, key)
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

// schedule reads x-schedule: the text of the --schedule flag, or a mapping.
func (c *converter) schedule(p path, value any) *jobspec.Policy {
	policy := &jobspec.Policy{}
	if text, ok := value.(string); ok {
		parsed, err := jobspec.Parse(text)
		if err != nil {
			c.fail(p, "%v", err)
			return policy
		}
		return parsed
	}
	if values, ok := value.(map[string]any); ok {
		values = maps.Clone(values)
		for _, key := range jobKeys() {
			if _, ok := values[key]; ok {
				c.fail(p.next(key), "is an option of the job: move it to %s", jobKey)
				delete(values, key)
			}
		}
		value = values
	}
	m := c.mapping(p, value, jobspec.CronKey, "tz", "overlap", "missed", "start_within", "jitter", "paused", "suspend", "keep")
	if m.values == nil {
		return policy
	}
	expressions, isList := m.values[jobspec.CronKey].([]any)
	if !isList {
		expressions = []any{m.values[jobspec.CronKey]}
	}
	if len(expressions) == 0 || slices.Contains(expressions, nil) {
		c.fail(p, `cron is required, such as cron: "0 2 * * *"`)
		return policy
	}
	for _, expression := range expressions {
		mapping{c, p, map[string]any{jobspec.CronKey: expression}}.setOption(policy, jobspec.CronKey, jobspec.CronKey)
	}
	if m.values["paused"] != nil && m.values["suspend"] != nil {
		c.fail(p.next("suspend"), "is another name for paused: remove one")
	}
	for _, key := range []string{"tz", "overlap", "missed", "start_within", "jitter", "paused", "suspend"} {
		m.setOption(policy, key, key)
	}
	keep := m.child("keep", "ok", "failed")
	keep.setOption(policy, "ok", "keep_ok")
	keep.setOption(policy, "failed", "keep_failed")
	return policy
}

// setOption passes the value of a key to the parser of job policies.
func (m mapping) setOption(policy *jobspec.Policy, key, option string) {
	if value, given := m.values[key]; given && value == nil { // it must not select the default
		m.c.fail(m.path.next(key), "must not be empty: give a value or remove the key")
	}
	text := m.text(key)
	if text == "" {
		return
	}
	if err := policy.Set(option, text); err != nil {
		_, cause := jobspec.KeyOf(err)
		m.c.fail(m.path.next(key), "%v", cause)
	}
}

// jobSize applies completions and parallelism, which override deploy.replicas.
func (m mapping) jobSize(job *swarm.ReplicatedJob) {
	for _, key := range []string{"completions", "parallelism"} {
		if m.values[key] == nil {
			continue
		}
		n := uint64(parsed(m, key, parseCount)) //nolint:gosec // not negative
		switch {
		case job == nil:
			m.c.fail(m.path.next(key), "requires deploy.mode: replicated-job")
		case key == "completions":
			job.TotalCompletions = &n
		default:
			job.MaxConcurrent = &n
		}
	}
}
