package compose

import (
	"bytes"
	"strings"
	"testing"

	"shoal/api/stackspec"
)

func loadJob(t *testing.T, keys string) (stackspec.Spec, error) {
	t.Helper()
	file := "services: {report: {image: report, " + keys + "}}"
	p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "s", Dir: "/", EnvFiles: []string{}})
	if err != nil {
		return stackspec.Spec{}, err
	}
	return p.Spec, nil
}

func TestJobKeysAreLoadedAndExported(t *testing.T) {
	for keys, want := range map[string]string{
		`deploy: {mode: global-job, x-schedule: "@daily; retries=1"}`:                                   "@daily; retries=1",
		`deploy: {mode: replicated-job}, x-schedule: {cron: "TZ=UTC @daily", suspend: true}`:            "@daily; tz=UTC; paused=true",
		`deploy: {mode: replicated-job, x-job: {completions: 4, parallelism: 2}}, x-schedule: "@daily"`: "@daily",
		`x-schedule: "@daily"`:                                "@daily",
		`deploy: {x-schedule: "@daily"}`:                      "@daily",
		`deploy: {mode: replicated-job}, x-job: {retries: 0}`: "retries=0",
		`deploy: {mode: replicated-job, x-job: {retries: 6, backoff: 10s..6m, deadline: 1h, ttl: 24h},
		  x-schedule: {cron: ["0 2 * * *", "0 14 * * Sat"], tz: Europe/Berlin, overlap: forbid, start_within: 15m,
		    missed: one, jitter: 30s, keep: {ok: 0, failed: 5}, paused: false}}`: "0 2 * * *; 0 14 * * Sat; tz=Europe/Berlin; overlap=forbid; " +
			"missed=one; start_within=15m; jitter=30s; keep_ok=0; keep_failed=5; retries=6; backoff=10s..6m; deadline=1h; ttl=24h",
	} {
		spec, err := loadJob(t, strings.ReplaceAll(keys, "\t", " "))
		if err != nil {
			t.Fatal(err)
		}
		if got := spec.Services[0].Job.String(); got != want {
			t.Errorf("%s: got %s", keys, got)
		}
		if m := spec.Services[0].Mode.ReplicatedJob; strings.Contains(keys, "completions") && (*m.TotalCompletions != 4 || *m.MaxConcurrent != 2) {
			t.Errorf("%s: %d completions, %d at once", keys, *m.TotalCompletions, *m.MaxConcurrent)
		}
		if lost, err := Write(t.Context(), &bytes.Buffer{}, "s", spec); err != nil || len(lost) > 0 {
			t.Errorf("%s: the export loses %v: %v", keys, lost, err)
		}
	}
}

func TestInvalidJobKeysAreNamed(t *testing.T) {
	const job = "deploy: {mode: global-job}, "
	for keys, want := range map[string]string{
		`x-schedule: "@daily", deploy: {mode: replicated}`:                       "x-schedule: applies only to jobs",
		`x-schedule: "@daily", deploy: {mode: global-job, x-schedule: "@daily"}`: "x-schedule: is also set under deploy",
		job + `x-schedule: null`:                                                 "x-schedule: must not be empty",
		job + `x-schedule: 5`:                                                    "x-schedule: must be a mapping",
		job + `x-schedule: {tz: UTC}`:                                            "x-schedule: cron is required",
		job + `x-schedule: {cron: "0 0 30 2 *"}`:                                 "x-schedule: cron: invalid expression",
		job + `x-schedule: {cron: "@daily", zone: UTC}`:                          "x-schedule.zone: unknown key",
		job + `x-schedule: {cron: "@daily", tz: Mars}`:                           "x-schedule: tz: unknown time zone",
		job + `x-schedule: {cron: "@daily", keep: {ok: many}}`:                   "x-schedule.keep.ok: invalid value",
		job + `x-schedule: "@daily; retries=1", x-job: {retries: 2}`:             "x-job.retries: is also set",
		job + `x-schedule: {cron: "@daily", tz: }`:                               "x-schedule.tz: must not be empty",
		job + `x-schedule: {retries: 2}`:                                         "x-schedule.retries: is an option of the job: move it to x-job",
		job + `x-schedule: {cron: "@daily", parallelism: 2}`:                     "x-schedule.parallelism: is an option of the job",
		job + `x-job: {retries: 1000}`:                                           "x-job.retries: 1000 is out of range",
		job + `x-job: {completions: 2}`:                                          "x-job.completions: requires",
	} {
		if _, err := loadJob(t, keys); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", keys, err, want)
		}
	}
}

func TestIneffectiveScheduleIsReported(t *testing.T) {
	const job = "deploy: {mode: global-job}, "
	for keys, want := range map[string]string{
		job + `labels: {shoal.schedule: "@daily"}`:       "move it to deploy.labels",
		job + `x-shedule: "@daily"`:                      `x-shedule: has no effect; did you mean "x-schedule"?`,
		`deploy: {mode: global-job, x-cron: "@daily"}`:   `deploy.x-cron: has no effect; did you mean "x-schedule"?`,
		job + `x-jobs: {retries: 1}`:                     `did you mean "x-job"?`,
		job + `x-schedule: "@daily", x-log: a, x-env: b`: "",
	} {
		got := findings(t, "services: {report: {image: a, "+keys+"}}")
		if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("%s: warnings %q; want %q", keys, got, want)
		}
	}
}
