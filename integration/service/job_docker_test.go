//go:build docker

package service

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
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

func scheduledJobs(t *testing.T, s *harness.Site) {
	leader := s.Leader(t, s.Host(1))
	via := harness.Others(s.Hosts(), leader)[0]
	// Both commands would hang if they waited for a run.
	harness.Docker(t, via, "service", "create", "--name", "tick", "--mode", "replicated-job", "--no-healthcheck",
		"--label", "shoal.schedule=@every 10s; overlap=allow; keep_ok=100", harness.Image, "echo", "tick")
	harness.Shoal(t, via, "service", "create", "--name", "slow", "--mode", "replicated-job", "--no-healthcheck", "--schedule", "@yearly",
		"--constraint", "node.hostname=="+via.Name, harness.Image, "sleep", "3600")

	t.Run("an update during a run", func(t *testing.T) { updateDuringRun(t, via) })
	t.Run("run --wait", func(t *testing.T) { runAndWait(t, via) })
	t.Run("stacks", func(t *testing.T) { scheduledStacks(t, via) })

	harness.Must(t, leader.Daemon().Kill9())
	killed := time.Now()
	var runs []format.RunRow
	harness.WaitFor(t, "two runs after the leader was killed", func() (string, bool) {
		runs = jobRuns(t, via, "tick")
		return fmt.Sprint(runs), len(runs) > 2 && runs[1].State == "succeeded" && scheduledAt(t, runs[1]).After(killed)
	})
	for i := 1; i < len(runs); i++ {
		if gap := scheduledAt(t, runs[i-1]).Sub(scheduledAt(t, runs[i])); gap != 10*time.Second || runs[i].State == "missed" {
			t.Errorf("runs %v and %v are %v apart", runs[i-1], runs[i], gap)
		}
	}
	t.Log("\n", harness.Shoal(t, via, "job", "ls"), "\n", harness.Shoal(t, via, "job", "history", "tick"), "\n", harness.Docker(t, via, "service", "ls"), "\n", harness.Shoal(t, via, "why", "tick"))

	harness.Docker(t, via, "service", "update", "--label-rm", jobspec.Label, "tick")
	if got := harness.Shoal(t, via, "job", "ls", "--filter", "name=tick", "--format", "{{.Status}}"); got != "unscheduled" {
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
	h := harness.FormSite(t, 1, 1).Host(1)
	harness.Shoal(t, h, "service", "create", "--name", "slow", "--mode", "replicated-job", "--no-healthcheck", "--schedule", "@yearly",
		"--stop-grace-period", "1s", harness.Image, "stubborn")
	harness.Shoal(t, h, "job", "run", "slow")
	var last string
	awaitAnotherTask := func() {
		harness.WaitFor(t, "a new container of the run", func() (string, bool) {
			id, _ := h.Docker(t.Context(), "ps", "-q")
			if id == "" || id == last {
				return fmt.Sprint(jobRuns(t, h, "slow")), false
			}
			last = id
			return id, true
		})
		harness.WaitFor(t, "its task to run", func() (string, bool) {
			out, _ := h.Shoal(t.Context(), "service", "ps", "slow")
			return out, strings.Contains(out, "Running")
		})
	}
	awaitAnotherTask()
	harness.Must(t, h.PowerOff())
	harness.Boot(t, h)
	awaitAnotherTask()
	harness.Must(t, h.StopEngine(t.Context()))
	harness.Must(t, h.StartEngine(t.Context()))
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
		harness.Must(t, json.Unmarshal([]byte(line), &r))
		runs = append(runs, r)
	}
	return runs
}

func scheduledAt(t *testing.T, r format.RunRow) time.Time {
	t.Helper()
	at, err := time.Parse(time.RFC3339, r.ScheduledAt)
	harness.Must(t, err)
	return at
}

func updateDuringRun(t *testing.T, via *lab.Host) {
	harness.Shoal(t, via, "job", "run", "slow")
	harness.WaitFor(t, "the container to run", func() (string, bool) {
		out := harness.Docker(t, via, "service", "ps", "--format", "{{.CurrentState}}", "slow")
		return out, strings.HasPrefix(out, "Running")
	})
	if _, err := via.Shoal(t.Context(), "job", "run", "slow"); err == nil || !strings.Contains(err.Error(), "is still running") {
		t.Errorf("a second run: %v", err)
	}
	harness.Docker(t, via, "service", "update", "--args", "echo updated", "slow")
	harness.Docker(t, via, "kill", "--signal", "TERM", harness.Docker(t, via, "ps", "-q", "--filter", "name=slow")) // it exits with 0
	harness.Shoal(t, via, "job", "logs", "--follow", "slow")
	if runs := jobRuns(t, via, "slow"); len(runs) != 1 || runs[0].State != "succeeded" || runs[0].Revision != 1 {
		t.Errorf("runs after the update: %v", runs)
	}
	harness.Shoal(t, via, "job", "pause", "slow")
	if got := harness.Shoal(t, via, "job", "run", "--wait", "slow"); got != "updated" {
		t.Errorf("the next run printed %q", got)
	}
	if got := harness.Shoal(t, via, "job", "logs", "--raw", "slow"); got != "updated" {
		t.Errorf("job logs printed %q", got)
	}
}

func runAndWait(t *testing.T, via *lab.Host) {
	harness.Docker(t, via, "service", "create", "--name", "once", "--mode", "global-job", "--no-healthcheck", harness.Image, "echo", "here")
	if got := harness.Shoal(t, via, "job", "run", "--wait", "once"); got != "here\nhere\nhere" {
		t.Errorf("a global job without a schedule printed %q", got)
	}
	harness.Shoal(t, via, "service", "create", "--name", "bad", "--mode", "replicated-job", "--no-healthcheck",
		"--schedule", "@yearly; retries=1; backoff=1s", harness.Image, "exit", "3")
	_, err := via.Shoal(t.Context(), "job", "run", "--wait", "bad")
	if exit, is := errors.AsType[*exec.ExitError](err); !is || exit.ExitCode() != 3 {
		t.Errorf("job run --wait: %v, want exit code 3", err)
	}
	if tasks := strings.Fields(harness.Docker(t, via, "service", "ps", "-q", "bad")); len(tasks) != 2 {
		t.Errorf("one retry created the tasks %v", tasks)
	}
	if why, _ := via.Shoal(t.Context(), "why", "bad"); !strings.Contains(why, "the last run failed") {
		t.Errorf("why:\n%s", why)
	}
	_, err = harness.TryDocker(t, via, "service", "create", "--name", "late", "--mode", "replicated-job", "--no-healthcheck",
		"--label", "shoal.schedule=deadline=1s", harness.Image, "sleep", "600")
	if err == nil || !strings.Contains(err.Error(), "deadline of 1s exceeded") {
		t.Errorf("a job with a deadline: %v", err)
	}
}

func scheduledStacks(t *testing.T, via *lab.Host) {
	file := fmt.Sprintf("services:\n  report:\n    image: %s\n    deploy:\n      mode: replicated-job\n", harness.Image)
	_, err := via.RunInput(t.Context(), file+"      labels: {shoal.schedule: '@yearly'}\n",
		"docker", "-H", "unix://"+via.ShoalSocket(), "stack", "deploy", "--detach=false", "-c", "-", "stock")
	harness.Must(t, err)
	file += "      x-schedule: {cron: '@yearly', tz: Asia/Tokyo}\n  web:\n    image: " + harness.Image + "\n    depends_on: [report]\n"
	path := filepath.Join(via.Dir, "compose.yaml")
	harness.Must(t, os.WriteFile(path, []byte(file), 0o600))
	harness.Shoal(t, via, "stack", "deploy", "-c", path, "own")
	if runs := slices.Concat(jobRuns(t, via, "stock_report"), jobRuns(t, via, "own_report")); len(runs) > 0 {
		t.Errorf("deploying started %v", runs)
	}
	if out := harness.Shoal(t, via, "stack", "export", "own"); !strings.Contains(out, "tz: Asia/Tokyo") {
		t.Errorf("export:\n%s", out)
	}
}
