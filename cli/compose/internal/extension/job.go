package extension

import (
	"maps"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
)

// The keys of a job.
const (
	ScheduleKey = "x-schedule"
	JobKey      = "x-job"
)

func jobKeys() []string { return append(jobspec.JobKeys(), "completions", "parallelism") }

// Job converts x-schedule and x-job, and applies the size of the job to mode, which may be nil.
func Job(schedule, options Value, mode *swarm.ReplicatedJob) *jobspec.Policy {
	policy := schedulePolicy(schedule)
	m := options.Mapping(jobKeys()...)
	for _, o := range policy.Options() {
		if m.Get(o.Key).IsSet() {
			m.Get(o.Key).Fail("is also set in %s: remove one", ScheduleKey)
		}
	}
	for _, key := range jobspec.JobKeys() {
		m.setOption(policy, key, key)
	}
	m.jobSize(mode)
	return policy
}

// schedulePolicy reads x-schedule: the text of the --schedule flag, or a mapping.
func schedulePolicy(v Value) *jobspec.Policy {
	policy := &jobspec.Policy{}
	if text, ok := v.raw.(string); ok {
		parsed, err := jobspec.Parse(text)
		if err != nil {
			v.Fail("%v", err)
			return policy
		}
		return parsed
	}
	m := withoutJobKeys(v).Mapping(jobspec.CronKey, "tz", "overlap", "missed", "start_within", "jitter", "paused", "suspend", "keep")
	if !m.IsSet() {
		return policy
	}
	expressions, isList := m.Get(jobspec.CronKey).raw.([]any)
	if !isList {
		expressions = []any{m.Get(jobspec.CronKey).raw}
	}
	if len(expressions) == 0 || slices.Contains(expressions, nil) {
		v.Fail(`cron is required, such as cron: "0 2 * * *"`)
		return policy
	}
	for _, expression := range expressions {
		m.below(jobspec.CronKey, expression).set(policy, jobspec.CronKey)
	}
	if m.Get("paused").IsSet() && m.Get("suspend").IsSet() {
		m.Get("suspend").Fail("is another name for paused: remove one")
	}
	for _, key := range []string{"tz", "overlap", "missed", "start_within", "jitter", "paused", "suspend"} {
		m.setOption(policy, key, key)
	}
	keep := m.Get("keep").Mapping("ok", "failed")
	keep.setOption(policy, "ok", "keep_ok")
	keep.setOption(policy, "failed", "keep_failed")
	return policy
}

// withoutJobKeys refuses the keys of x-job in a schedule.
func withoutJobKeys(v Value) Value {
	values, ok := v.raw.(map[string]any)
	if !ok {
		return v
	}
	values = maps.Clone(values)
	for _, key := range jobKeys() {
		if v.has(key) {
			v.Get(key).Fail("is an option of the job: move it to %s", JobKey)
			delete(values, key)
		}
	}
	v.raw = values
	return v
}

// setOption passes the value of a key to the parser of job policies.
func (v Value) setOption(policy *jobspec.Policy, key, option string) {
	if v.has(key) && !v.Get(key).IsSet() { // it must not select the default
		v.Get(key).Fail("must not be empty: give a value or remove the key")
	}
	v.Get(key).set(policy, option)
}

func (v Value) set(policy *jobspec.Policy, option string) {
	text := v.Text()
	if text == "" {
		return
	}
	if err := policy.Set(option, text); err != nil {
		_, cause := jobspec.KeyOf(err)
		v.Fail("%v", cause)
	}
}

// jobSize applies completions and parallelism, which override deploy.replicas.
func (v Value) jobSize(job *swarm.ReplicatedJob) {
	for _, key := range []string{"completions", "parallelism"} {
		if !v.Get(key).IsSet() {
			continue
		}
		n := uint64(v.Get(key).count()) //nolint:gosec // not negative
		switch {
		case job == nil:
			v.Get(key).Fail("requires deploy.mode: replicated-job")
		case key == "completions":
			job.TotalCompletions = &n
		default:
			job.MaxConcurrent = &n
		}
	}
}
