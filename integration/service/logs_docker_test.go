//go:build docker

package service

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

const (
	releases        = 8
	linesPerRelease = 50
)

// talkingStack has a task on each host that prints numbered lines, whose length tells the release, and a service whose logs are not kept.
func talkingStack(release, replicas int) string {
	return fmt.Sprintf(`services:
  talk:
    image: %[1]s
    entrypoint: [/bin/web, talk, "%[2]d", "%[3]d"]
    network_mode: none
    deploy: {replicas: %[4]d, update_config: {parallelism: 0, monitor: 1ms}}
  private:
    image: %[1]s
    entrypoint: [/bin/web, talk, "%[2]d", "1"]
    network_mode: none
    labels: {shoal.logs.keep: "false"}
    deploy: {replicas: %[5]d, update_config: {monitor: 1ms}}
`, harness.Image, 20+release, linesPerRelease, replicas, min(replicas, 1))
}

// savedLogs reads the lines of tasks that are gone, in the situations that a week brings.
func savedLogs(t *testing.T, s *harness.Site) {
	h1, h2 := s.Host(1), s.Host(2)
	for release := range releases {
		s.Deploy(t, "logs", talkingStack(release, 3))
	}
	harness.Shoal(t, h1, "run", "--entrypoint", "/bin/web", "logs_talk", "echo", "rows of a dump")
	harness.Shoal(t, h1, "run", "--entrypoint", "/bin/web", "logs_private", "echo", "card number")
	s.Deploy(t, "logs", talkingStack(releases-1, 0))
	harness.Shoal(t, h1, "service", "rm", "logs_private")
	harness.AwaitOutput(t, h2, "logs --grep dump logs_talk", "logs_talk-run-", "| rows of a dump")
	harness.AwaitOutput(t, h2, "history logs", "started the one-off task logs_talk-run-")

	t.Run("MissingLines", func(t *testing.T) { logsSayWhatIsMissing(t, s) })
	t.Run("NoisyService", func(t *testing.T) { noisyService(t, s) })
	for _, h := range []*lab.Host{h1, h2} {
		harness.Must(t, h.Daemon().Kill9())
		harness.StartDaemon(t, h)
		s.AwaitReady(t, h, len(s.Hosts()))
	}
	t.Run("EveryLineOnce", func(t *testing.T) { everyLineOnce(t, h2) })
	t.Run("Roles", func(t *testing.T) { savedLogsObeyRoles(t, s) })
}

func everyLineOnce(t *testing.T, via *lab.Host) {
	lines := strings.Split(harness.Shoal(t, via, "logs", "--since", "1h", "--timestamps", "--grep", "^0", "logs_talk"), "\n")
	unique := map[string]bool{}
	for _, line := range lines {
		_, withoutTime, _ := strings.Cut(line, " ")
		unique[withoutTime] = true
	}
	isInOrder := slices.IsSortedFunc(lines, func(a, b string) int { return strings.Compare(a[:30], b[:30]) })
	if want := releases * 3 * linesPerRelease; len(lines) != want || len(unique) != want || !isInOrder {
		t.Errorf("got %d lines, %d different ones, want %d; in order: %t", len(lines), len(unique), want, isInOrder)
	}
	firstTask := strings.Fields(lines[0])[1] // as logs_talk.1.TASK@NODE
	firstID := strings.Split(firstTask, ".")[2][:12]
	for ref, want := range map[string]int{firstTask: 1, firstID: 1, "logs_talk.2": releases} {
		if got := harness.Shoal(t, via, "logs", "--grep", "^0000000001 ", ref); strings.Count(got, "0000000001 ") != want {
			t.Errorf("want %d lines of %s, got:\n%s", want, ref, got)
		}
	}
	lengths := map[int]int{}
	for line := range strings.Lines(harness.Shoal(t, via, "logs", "--revision", "2", "--raw", "--tail", "2", "logs_talk") + "\n") {
		lengths[len(line)]++
	}
	if !maps.Equal(lengths, map[int]int{21: 3 * 2}) {
		t.Errorf("lines of revision 2 by their length: %v", lengths)
	}
	if out := harness.Shoal(t, via, "stack", "logs", "--since", "1h", "logs"); strings.Contains(out, "logs_private") {
		t.Errorf("the logs of an exempt service were saved:\n%.500s", out)
	}
}

// noisyService prints five times the limit of h3, whose daemon is killed while it saves that.
func noisyService(t *testing.T, s *harness.Site) {
	const lines = 50_000 // of 1,000 bytes, which the engine still keeps
	h1, h3 := s.Host(1), s.Host(3)
	harness.Must(t, h3.Daemon().Kill9())
	harness.Must(t, h3.StartDaemon(t.Context(), "--log-max-size", "10M"))
	s.AwaitReady(t, h3, len(s.Hosts()))
	harness.Shoal(t, h1, strings.Fields(fmt.Sprintf("service create -d --no-resolve-image --name noisy --constraint node.hostname==h3 "+
		"--env TALK_RANDOM=1 --entrypoint /bin/web %s talk 1000 %d", harness.Image, lines))...)
	lastLine := fmt.Sprintf("%010d", lines-1)
	harness.AwaitOutput(t, h1, "logs --tail 1 noisy", lastLine)
	container := strings.TrimSpace(harness.EngineDocker(t, h3, "ps", "-q", "--filter", "name=noisy"))
	harness.Shoal(t, h1, "service", "rm", "noisy")
	harness.WaitFor(t, "the first file of the log", func() (string, bool) {
		files, err := filepath.Glob(filepath.Join(h3.StateDir(), "worker", "logs", container+"*"))
		return fmt.Sprint(files, err), len(files) > 0
	})
	harness.Must(t, h3.Daemon().Kill9())
	harness.Must(t, h3.StartDaemon(t.Context(), "--log-max-size", "10M"))
	s.AwaitReady(t, h3, len(s.Hosts()))
	harness.WaitFor(t, "the removal of the container", func() (string, bool) {
		left := harness.EngineDocker(t, h3, "ps", "-aq", "--filter", "name=noisy")
		return left, strings.TrimSpace(left) == ""
	})
	out := typed(t, h3, "", "logs --raw --grep '^(0000000000|"+lastLine+") ' noisy")
	harness.Contains(t, out, "the log is complete only from", "node h3 has removed earlier logs")
	if strings.Count(out, lastLine) != 1 || strings.Contains(out, "0000000000") {
		t.Errorf("want only the last line, once:\n%s", out)
	}
}

// typed returns both outputs of a command line, whatever its exit code is.
func typed(t *testing.T, h *lab.Host, token, command string) string {
	t.Helper()
	host := "unix://" + h.ShoalSocket()
	if token != "" {
		host = "tcp://" + harness.At(h.Addr, 2377)
	}
	return harness.OnHost(t, h, "SHOAL_HOST=%s SHOAL_TOKEN=%s %q %s 2>&1 || true", host, token, harness.ShoalBin(t), command)
}

func savedLogsObeyRoles(t *testing.T, s *harness.Site) {
	h1 := s.Host(1)
	as := func(role, stack string) func(command string) string {
		token := harness.Shoal(t, h1, "token", "create", "-q", "--role", role, "--stack", stack, role+"-of-"+stack)
		return func(command string) string {
			return typed(t, h1, token, command)
		}
	}
	deployer, viewer, stranger := as("deployer", "logs"), as("viewer", "logs"), as("deployer", "other")
	const search = " --grep 'dump|^0000000001 x{9}$' "
	harness.Contains(t, deployer("stack logs"+search+"logs"), "0000000001", "rows of a dump")
	if out := viewer("logs" + search + "logs_talk"); !strings.Contains(out, "0000000001") || strings.Contains(out, "dump") {
		t.Errorf("a viewer must read the lines of tasks, and not those of runs:\n%s", out)
	}
	taskID := regexp.MustCompile(`logs_talk\.\d\.(\w+)@`).FindStringSubmatch(viewer("logs" + search + "logs_talk"))[1]
	harness.Contains(t, viewer("logs"+search+taskID), "0000000001")
	seesNothing := func(who func(string) string) {
		t.Helper()
		if out := who("logs"+search+"logs_talk") + who("stack logs"+search+"logs") + who("logs"+search+taskID); strings.Contains(out, " | ") {
			t.Errorf("lines were disclosed:\n%s", out)
		}
	}
	seesNothing(stranger)
	harness.Shoal(t, h1, "stack", "rm", "logs")
	harness.NothingLeft(t, s, "logs")
	seesNothing(deployer)
	s.Deploy(t, "logs", talkingStack(releases, 0))
	seesNothing(deployer)
	harness.AwaitOutput(t, h1, "stack logs --grep dump logs", "rows of a dump")

	harness.Contains(t, deployer("stack rm --volumes --dry-run logs"), "Would delete the saved logs")
	deployer("stack rm --volumes logs")
	harness.Contains(t, deployer("stack rm --volumes logs"), "only an admin")
	harness.AwaitOutput(t, h1, "stack logs --grep dump logs", "rows of a dump") // of the earlier stack
	harness.Contains(t, harness.Shoal(t, h1, "stack", "rm", "--volumes", "logs"), "Deleted the saved logs")
	harness.AwaitOutput(t, h1, "audit", "on node h1", "deleted the saved logs of stack logs")
	if out, code := harness.ExitCode(t, h1, "stack", "logs", "--since", "1h", "logs"); code != 1 || strings.Contains(out, " | ") {
		t.Errorf("exit code %d after the deletion:\n%.500s", code, out)
	}
}
