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

// jobKeys and scheduleKeys only describe their values, which package jobspec parses.
func jobKeys() []Key {
	return []Key{
		described("retries", "integer", "How often a failed task is replaced"),
		described("shared_retries", "boolean", "Count the retries of all tasks of a run together"),
		described("backoff", "text", "Delay before a retry, or a range such as 10s..6m"),
		described("deadline", "duration", "Time limit of a run, including its retries"),
		described("ttl", "duration", "How long a finished run is kept"),
		described("completions", "integer", "Number of tasks that must succeed"),
		described("parallelism", "integer", "Number of tasks that run at once"),
	}
}

func scheduleKeys() []Key {
	return []Key{
		described(jobspec.CronKey, "text or list", "Cron expressions"),
		described(jobspec.AfterKey, "text or list", "Jobs of the stack that must all succeed before each run, instead of cron"),
		described("tz", "text", "Time zone; the default is UTC"),
		key("overlap", "What to do while a run is active", oneOfWords(jobspec.Forbid, jobspec.Allow, jobspec.Replace, jobspec.Queue)),
		key("missed", "Which missed runs to start", oneOfWords(jobspec.CatchUpOne, jobspec.CatchUpNone, jobspec.CatchUpAll)),
		described("start_within", "duration", "How late a run may start"),
		described("jitter", "duration", "Upper limit of a fixed delay of all runs"),
		described("paused", "boolean", "Suspend the schedule"),
		described("suspend", "boolean", "Another name for paused"),
		key("keep", "Runs to keep", mapping(described("ok", "integer", "Successful runs"), described("failed", "integer", "Failed runs"))),
	}
}

// Job converts x-schedule and x-job, and applies the size of the job to mode, which may be nil.
func Job(schedule, options Value, mode *swarm.ReplicatedJob) *jobspec.Policy {
	policy := schedulePolicy(schedule)
	m := options.Mapping(jobKeys())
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
	m := withoutJobKeys(v).Mapping(scheduleKeys())
	if !m.IsSet() {
		return policy
	}
	for _, key := range []string{jobspec.CronKey, jobspec.AfterKey} {
		items, isList := m.Get(key).raw.([]any)
		if !isList {
			items = []any{m.Get(key).raw}
		}
		for _, item := range items {
			m.below(key, item).set(policy, key)
		}
		if isList && slices.Contains(items, nil) {
			m.Get(key).Fail("has an empty entry: remove it")
		}
	}
	if !policy.Scheduled() {
		v.Fail(`cron is required, such as cron: "0 2 * * *", or after with a list of jobs`)
		return policy
	}
	if m.Get("paused").IsSet() && m.Get("suspend").IsSet() {
		m.Get("suspend").Fail("is another name for paused: remove one")
	}
	for _, k := range scheduleKeys()[2:] {
		if k.Keys == nil {
			m.setOption(policy, k.Name, k.Name)
		}
		for _, inner := range k.Keys {
			m.Get(k.Name).Mapping(k.Keys).setOption(policy, inner.Name, k.Name+"_"+inner.Name)
		}
	}
	return policy
}

// withoutJobKeys refuses the keys of x-job in a schedule.
func withoutJobKeys(v Value) Value {
	values, ok := v.raw.(map[string]any)
	if !ok {
		return v
	}
	values = maps.Clone(values)
	for _, k := range jobKeys() {
		if v.has(k.Name) {
			v.Get(k.Name).Fail("is an option of the job: move it to %s", JobKey)
			delete(values, k.Name)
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
		var n int
		count(&n).read(v.Get(key))
		switch {
		case job == nil:
			v.Get(key).Fail("requires deploy.mode: replicated-job")
		case key == "completions":
			job.TotalCompletions = new(uint64(n))
		default:
			job.MaxConcurrent = new(uint64(n))
		}
	}
}
