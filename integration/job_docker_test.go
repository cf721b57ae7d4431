//go:build docker

package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api/jobspec"
	"shoal/cli/format"
	"shoal/integration/lab"
	"shoal/internal/tiertest"
)

func TestScheduledJobs(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := formSite(t, 3, 3)
	leader := s.leader(t, s.Host(1))
	via := others(s.Hosts(), leader)[0]
	// Both commands would hang if they waited for a run.
	docker(t, via, "service", "create", "--name", "tick", "--mode", "replicated-job", "--no-healthcheck",
		"--label", "shoal.schedule=@every 10s; overlap=allow; keep_ok=100", image, "echo", "tick")
	shoal(t, via, "service", "create", "--name", "slow", "--mode", "replicated-job", "--no-healthcheck", "--schedule", "@yearly", image, "sleep", "8")

	t.Run("an update during a run", func(t *testing.T) { updateDuringRun(t, via) })
	t.Run("run --wait", func(t *testing.T) { runAndWait(t, via) })
	t.Run("stacks", func(t *testing.T) { scheduledStacks(t, via) })

	ok(t, leader.Daemon().Kill9())
	killed := time.Now()
	var runs []format.RunRow
	waitFor(t, "two runs after the leader was killed", func() (string, bool) {
		runs = jobRuns(t, via, "tick")
		return fmt.Sprint(runs), len(runs) > 2 && runs[1].State == "succeeded" && scheduledAt(t, runs[1]).After(killed)
	})
	for i := 1; i < len(runs); i++ {
		if gap := scheduledAt(t, runs[i-1]).Sub(scheduledAt(t, runs[i])); gap != 10*time.Second || runs[i].State == "missed" {
			t.Errorf("runs %v and %v are %v apart", runs[i-1], runs[i], gap)
		}
	}
	t.Log("\n", shoal(t, via, "job", "ls"), "\n", shoal(t, via, "job", "history", "tick"), "\n", docker(t, via, "service", "ls"), "\n", shoal(t, via, "why", "tick"))

	docker(t, via, "service", "update", "--label-rm", jobspec.Label, "tick")
	if got := shoal(t, via, "job", "ls", "--filter", "name=tick", "--format", "{{.Status}}"); got != "unscheduled" {
		t.Errorf("after --label-rm, the job is %s", got)
	}
	if latest := jobRuns(t, via, "tick")[0]; latest.Trigger != "schedule" {
		t.Errorf("removing the schedule started %v", latest)
	}
}

// The only node returns before anything can mark it down.
func TestRunSurvivesARestartOfItsHost(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	h := formSite(t, 1, 1).Host(1)
	shoal(t, h, "service", "create", "--name", "slow", "--mode", "replicated-job", "--no-healthcheck", "--schedule", "@yearly",
		"--stop-grace-period", "1s", image, "stubborn")
	shoal(t, h, "job", "run", "slow")
	var last string
	awaitAnotherTask := func() {
		waitFor(t, "a new container of the run", func() (string, bool) {
			id, _ := h.Docker(t.Context(), "ps", "-q")
			if id == "" || id == last {
				return fmt.Sprint(jobRuns(t, h, "slow")), false
			}
			last = id
			return id, true
		})
		waitFor(t, "its task to run", func() (string, bool) {
			out, _ := h.Shoal(t.Context(), "service", "ps", "slow")
			return out, strings.Contains(out, "Running")
		})
	}
	awaitAnotherTask()
	ok(t, h.PowerOff())
	boot(t, h)
	awaitAnotherTask()
	ok(t, h.StopEngine(t.Context()))
	ok(t, h.StartEngine(t.Context()))
	awaitAnotherTask()
	if runs := jobRuns(t, h, "slow"); len(runs) != 1 || runs[0].State != string(jobspec.Running) {
		t.Errorf("got the runs %v, want one that is running", runs)
	}
}

// jobRuns returns the history of a job, or nothing while there is no leader.
func jobRuns(t *testing.T, via *lab.Host, job string) (runs []format.RunRow) {
	t.Helper()
	out, err := via.Shoal(t.Context(), "job", "history", "--format", "json", job)
	if err != nil {
		t.Log(err)
		return nil
	}
	for line := range strings.Lines(strings.TrimSpace(out)) {
		var r format.RunRow
		ok(t, json.Unmarshal([]byte(line), &r))
		runs = append(runs, r)
	}
	return runs
}

func scheduledAt(t *testing.T, r format.RunRow) time.Time {
	t.Helper()
	at, err := time.Parse(time.RFC3339, r.ScheduledAt)
	ok(t, err)
	return at
}

func updateDuringRun(t *testing.T, via *lab.Host) {
	shoal(t, via, "job", "run", "slow")
	waitFor(t, "the container to run", func() (string, bool) {
		out := docker(t, via, "service", "ps", "--format", "{{.CurrentState}}", "slow")
		return out, strings.HasPrefix(out, "Running")
	})
	if _, err := via.Shoal(t.Context(), "job", "run", "slow"); err == nil || !strings.Contains(err.Error(), "is still running") {
		t.Errorf("a second run: %v", err)
	}
	docker(t, via, "service", "update", "--args", "echo updated", "slow")
	shoal(t, via, "job", "logs", "--follow", "slow")
	if runs := jobRuns(t, via, "slow"); len(runs) != 1 || runs[0].State != "succeeded" || runs[0].Revision != 1 {
		t.Errorf("runs after the update: %v", runs)
	}
	shoal(t, via, "job", "pause", "slow")
	if got := shoal(t, via, "job", "run", "--wait", "slow"); got != "updated" {
		t.Errorf("the next run printed %q", got)
	}
	if got := shoal(t, via, "job", "logs", "--raw", "slow"); got != "updated" {
		t.Errorf("job logs printed %q", got)
	}
}

func runAndWait(t *testing.T, via *lab.Host) {
	docker(t, via, "service", "create", "--name", "once", "--mode", "global-job", "--no-healthcheck", image, "echo", "here")
	if got := shoal(t, via, "job", "run", "--wait", "once"); got != "here\nhere\nhere" {
		t.Errorf("a global job without a schedule printed %q", got)
	}
	shoal(t, via, "service", "create", "--name", "bad", "--mode", "replicated-job", "--no-healthcheck",
		"--schedule", "@yearly; retries=1; backoff=1s", image, "exit", "3")
	_, err := via.Shoal(t.Context(), "job", "run", "--wait", "bad")
	if exit, is := errors.AsType[*exec.ExitError](err); !is || exit.ExitCode() != 3 {
		t.Errorf("job run --wait: %v, want exit code 3", err)
	}
	if tasks := strings.Fields(docker(t, via, "service", "ps", "-q", "bad")); len(tasks) != 2 {
		t.Errorf("one retry created the tasks %v", tasks)
	}
	if why, _ := via.Shoal(t.Context(), "why", "bad"); !strings.Contains(why, "the last run failed") {
		t.Errorf("why:\n%s", why)
	}
	_, err = tryDocker(t, via, "service", "create", "--name", "late", "--mode", "replicated-job", "--no-healthcheck",
		"--label", "shoal.schedule=deadline=1s", image, "sleep", "600")
	if err == nil || !strings.Contains(err.Error(), "deadline of 1s exceeded") {
		t.Errorf("a job with a deadline: %v", err)
	}
}

func scheduledStacks(t *testing.T, via *lab.Host) {
	file := fmt.Sprintf("services:\n  report:\n    image: %s\n    deploy:\n      mode: replicated-job\n", image)
	_, err := via.RunInput(t.Context(), file+"      labels: {shoal.schedule: '@yearly'}\n",
		"docker", "-H", "unix://"+via.ShoalSocket(), "stack", "deploy", "--detach=false", "-c", "-", "stock")
	ok(t, err)
	file += "      x-schedule: {cron: '@yearly', tz: Asia/Tokyo}\n  web:\n    image: " + image + "\n    depends_on: [report]\n"
	path := filepath.Join(via.Dir, "compose.yaml")
	ok(t, os.WriteFile(path, []byte(file), 0o600))
	shoal(t, via, "stack", "deploy", "-c", path, "own")
	if runs := slices.Concat(jobRuns(t, via, "stock_report"), jobRuns(t, via, "own_report")); len(runs) > 0 {
		t.Errorf("deploying started %v", runs)
	}
	if out := shoal(t, via, "stack", "export", "own"); !strings.Contains(out, "tz: Asia/Tokyo") {
		t.Errorf("export:\n%s", out)
	}
}
