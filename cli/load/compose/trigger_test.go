package compose

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// loadDir writes files, and loads the compose.yaml among them as the stack s.
func loadDir(t *testing.T, files map[string]string, o Options) (*Project, error) {
	t.Helper()
	o.Dir = t.TempDir()
	o.Stack = "s"
	for name, content := range files {
		path := filepath.Join(o.Dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return Load(t.Context(), o)
}

func TestAJobEqualsAServiceWithASchedule(t *testing.T) {
	const keys = `image: "report:${TAG}", command: "sh -c 'a && b'", env_file: job.env, environment: [PASSED], depends_on: [db],
  volumes: ["./report.conf:/etc/report.conf:ro", "data:/data"], x-shipped-files: always, x-job: {retries: 2}, `
	const rest = "volumes: {data: }\nservices:\n db: {image: db}\n"
	for triggers, schedule := range map[string]string{
		`{schedule: [{cron: "0 3 * * *", timezone: Europe/Berlin}]}`:                      "0 3 * * *; tz=Europe/Berlin",
		`{manual: true, schedule: ["0 3 * * *", {cron: "@weekly", concurrency: forbid}]}`: "0 3 * * *; @weekly",
		`{schedule: [{cron: "@daily", concurrency: queue, missed_fires: skip}]}`:          "@daily; overlap=queue; missed=skip",
		`{manual: true}`:        "@manual",
		`{manual: "${MANUAL}"}`: "@manual",
	} {
		var loaded []*Project
		for _, file := range []string{
			rest + " report: {" + keys + "x-schedule: '" + schedule + "'}",
			rest + "jobs:\n report: {" + keys + "triggers: " + triggers + "}",
		} {
			files := map[string]string{"compose.yaml": file, ".env": "TAG=7\nPASSED=on\nMANUAL=true", "job.env": "A=b", "report.conf": "x"}
			p, err := loadDir(t, files, Options{})
			if err != nil {
				t.Fatal(err)
			}
			loaded = append(loaded, p)
		}
		if diff := cmp.Diff(loaded[0].Spec, loaded[1].Spec); diff != "" {
			t.Errorf("%s (-service +job):\n%s", triggers, diff)
		}
		job := loaded[1]
		if !slices.Equal(job.Record.Services, []string{"s_db", "s_report"}) || !slices.Equal(job.RunOnce, []string{"s_db"}) {
			t.Errorf("%s: stores %q, and runs %q once", triggers, job.Record.Services, job.RunOnce)
		}
	}
}

func TestJobsAreExtendedBuiltAndSelectedByProfile(t *testing.T) {
	files := map[string]string{
		"base/jobs.yaml": "jobs: {base: {build: ., volumes: ['./conf:/conf:ro'], triggers: {manual: true}}}",
		"base/conf":      "x",
		"compose.yaml": `jobs:
  seed: {extends: {file: base/jobs.yaml, service: base}, triggers: {manual: true}}
  debug: {image: "${UNSET}", umask: "022", profiles: [debug], triggers: {manual: true}}`,
	}
	p, err := loadDir(t, files, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(p.Record.Services, []string{"s_seed"}) || len(p.ShippedMounts()) != 1 {
		t.Errorf("services %q, shipped %v", p.Record.Services, p.ShippedMounts())
	}
	if err := p.CheckBuilds(); err == nil || !strings.Contains(err.Error(), "jobs.yaml:1: jobs.seed.build: ") {
		t.Errorf("the missing Dockerfile: %v", err)
	}
	_, err = loadDir(t, files, Options{Profiles: []string{"debug"}})
	if err == nil || !strings.Contains(err.Error(), "compose.yaml:3: jobs.debug.umask: not supported") {
		t.Errorf("with the profile: %v", err)
	}
}

func TestWhatAJobCannotHaveIsRefused(t *testing.T) {
	const manual = "triggers: {manual: true}"
	for keys, want := range map[string]string{
		`triggers: {manual: false, schedule: ["@daily"]}`:                           "jobs.a.triggers.manual: not supported",
		`triggers: {schedule: ["@daily", {cron: "@weekly", timezone: Asia/Tokyo}]}`: "jobs.a.triggers.schedule[1]: the schedules of a job share",
		`triggers: {schedule: ["@daily; paused=true"]}`:                             "jobs.a.triggers.schedule[0]: cron: invalid expression",
		`triggers: {schedule: [{cron: "@daily", timezone: Mars}]}`:                  `unknown time zone`,
		`triggers: {schedule: [{cron: "@daily", tz: UTC}]}`:                         "jobs.a.triggers.schedule[0].tz: unknown key",
		`triggers: {schedule: [{timezone: UTC}]}`:                                   "jobs.a.triggers.schedule[0]: cron is required",
		`triggers: {}`:                           "jobs.a.triggers: ",
		`user: me`:                               "triggers",
		manual + `, x-schedule: "@daily"`:        "jobs.a.x-schedule: a job is scheduled by its triggers",
		manual + `, x-jobs: {retries: 1}`:        `jobs.a.x-jobs: has no effect; did you mean "x-job"?`,
		manual + `, restart: always`:             "jobs.a.restart: unknown key",
		manual + `, user: $WHO`:                  "jobs.a.user: variable WHO is not set",
		manual + `, depends_on: [b]`:             "jobs.a.depends_on.b: a job cannot start another",
		manual + `, network_mode: "service:web"`: "jobs.a.network_mode: a job cannot share",
	} {
		file := "services: {web: {image: web}}\njobs:\n b: {image: b, " + manual + "}\n a: {image: a, " + keys + "}"
		_, err := loadDir(t, map[string]string{"compose.yaml": file}, Options{})
		if err == nil || !strings.Contains(err.Error(), "compose.yaml:4: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", keys, err, want)
		}
	}
	for service, want := range map[string]string{
		"a: {image: a}":                      "compose.yaml:2: jobs.a: a service has the same name",
		"web: {image: web, depends_on: [a]}": "compose.yaml:1: services.web.depends_on.a: a service cannot wait for a job",
	} {
		file := "services: {" + service + "}\njobs: {a: {image: a, " + manual + "}}"
		if _, err := loadDir(t, map[string]string{"compose.yaml": file}, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", service, err, want)
		}
	}
}
