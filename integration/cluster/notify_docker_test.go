//go:build docker

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/api/notify"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

func TestFailuresAreKeptAndReported(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 3)
	first := s.Leader(t, s.Host(1))
	others := harness.Others(s.Hosts(), first)
	via, hook, mailbox := others[0], s.StartWebhook(t), s.StartMailServer(t)
	out, code := harness.ExitCode(t, via, "notify", "add", "webhook", hook.URL) // with another secret
	if code != 1 || !strings.Contains(out, "401") {
		t.Errorf("a destination that rejects the test: exit code %d, %s", code, out)
	}
	hook.Add(t, via, "--delay", "5s")
	mailbox.Add(t, via, "--delay", "5s")
	harness.Shoal(t, via, "notify", "test", "webhook", "mail")
	reported := reportedOnce(t, hook, mailbox)

	causeFailures(t, via)
	reported("Problem: service loop is crashing", "Problem: job hungry failed", "Problem: the deploy of stack shop failed")
	checkFailureViews(t, via, s.Leader(t, via))
	harness.Shoal(t, via, "service", "rm", "loop")

	harness.Must(t, first.PowerOff())
	reported("Problem: node "+first.Name+" is down", "Resolved: service loop is crashing")
	harness.AwaitOutput(t, via, "service failures --logs loop", "crash: non-zero exit (2)", "goroutine 1")
	harness.AwaitOutput(t, via, "service failures --logs --stack shop", "deploy: ", "goroutine 1")

	harness.Must(t, others[1].Cut())
	reported("Problem: manager " + via.Name + " has lost quorum")
	harness.Must(t, others[1].Heal())
	reported("Resolved: manager " + via.Name + " has lost quorum")
	all := strings.Join(mailbox.Messages(t), "\n")
	t.Log(all, harness.Shoal(t, via, "notify", "ls"))
	if strings.Contains(all, "goroutine") {
		t.Error("a message contains a container's log")
	}
}

// reportedOnce returns a function that waits until both receivers have these headlines, and all earlier ones, exactly once.
func reportedOnce(t *testing.T, hook *harness.Webhook, mailbox *harness.MailServer) func(...string) {
	t.Helper()
	var want []string
	prefixes := map[notify.Status]string{notify.Firing: "Problem: ", notify.Resolved: "Resolved: ", notify.Notice: "Notice: "}
	return func(headlines ...string) {
		want = append(want, headlines...)
		harness.WaitFor(t, fmt.Sprint(headlines), func() (string, bool) {
			mailed, posted := strings.Join(mailbox.Messages(t), "\n"), map[string]int{}
			for _, m := range hook.Messages() {
				for _, p := range m.Data.Problems {
					posted[prefixes[p.Status]+p.Summary]++
				}
			}
			wrong := slices.ContainsFunc(want, func(line string) bool { return posted[line] != 1 || strings.Count(mailed, "\n"+line) != 1 })
			return fmt.Sprint(mailed, posted), !wrong
		})
	}
}

func causeFailures(t *testing.T, via *lab.Host) {
	t.Helper()
	const create = "service create -d --no-resolve-image --entrypoint /bin/web --name %s %s %s"
	for flags, arguments := range map[string]string{
		"loop --restart-delay 3s": "crash",
		"hungry --mode replicated-job --restart-condition none --limit-memory 16m": "eat 256",
	} {
		harness.Shoal(t, via, strings.Fields(fmt.Sprintf(create, flags, harness.Image, arguments))...)
	}
	const compose = `services: {web: {image: %q, entrypoint: [/bin/web, crash], deploy: {restart_policy: {condition: none}}}}`
	file := filepath.Join(via.Dir, "compose.yaml")
	harness.Must(t, os.WriteFile(file, fmt.Appendf(nil, compose, harness.Image), 0o600))
	if out, code := harness.ExitCode(t, via, "stack", "deploy", "--resolve-image", "never", "-c", file, "shop"); code != 1 {
		t.Fatalf("deploy: exit code %d, %s", code, out)
	}
}

func checkFailureViews(t *testing.T, via, leading *lab.Host) {
	t.Helper()
	for line, want := range map[string]string{
		"service ls":              "failures in the last day",
		"why loop":                "failures in the last day",
		"service failures hungry": "oom",
		"events --since 1h --until 0s --filter type=failure": "non-zero exit (2)",
	} {
		out := harness.OnHost(t, via, "%s --host unix://%s %s 2>&1", harness.ShoalBin(t), via.ShoalSocket(), line)
		t.Log(out)
		harness.Contains(t, out, want)
	}
	metrics := harness.OnHost(t, leading, "curl -s --unix-socket %s http://localhost/shoal/v1/metrics", leading.ShoalSocket())
	harness.Contains(t, metrics, `shoal_service_oom_kills_total{service="hungry"} 1`, `shoal_job_last_run_failed{service="hungry"} 1`,
		`shoal_service_desired_replicas{service="loop"} 1`)
}
