//go:build docker

package chart

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/api/appspec"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// appUser runs "shoal app" on a host, with a home directory that is also Docker's.
type appUser struct {
	host *lab.Host
	home string
}

// expect runs the words of line in the home directory, and checks the exit code and that
// each of want was printed. It returns standard output and standard error.
func (u appUser) expect(t testing.TB, line string, code int, want ...string) string {
	t.Helper()
	argv := []string{
		"env", "-C", u.home, "HOME=" + u.home, "DOCKER_CONFIG=" + u.home, "sh", "-c", `"$@" 2>&1`, "sh",
		harness.ShoalBin(t), "-H", "unix://" + u.host.ShoalSocket(), "app",
	}
	out, err := u.host.Run(t.Context(), append(argv, strings.Fields(line)...)...)
	got := 0
	if exit, failed := errors.AsType[*exec.ExitError](err); failed {
		got, err = exit.ExitCode(), nil
	}
	t.Logf("shoal app %s\n%s", line, out)
	if err != nil || got != code {
		t.Fatalf("exit code %d, want %d: %v", got, code, err)
	}
	for _, text := range want {
		if !strings.Contains(out, text) {
			t.Errorf("the output lacks %q", text)
		}
	}
	return out
}

// releases installs a chart, and has an upgrade rolled back because its hook fails.
func releases(t *testing.T, s *harness.Site) {
	user, chart := appUser{s.Host(1), t.TempDir()}, harness.HelloChart(t)
	user.expect(t, "install hello "+chart+" --resolve-image never --set store=false", 0, "pre-install hook hello_migrate: succeeded", "Version 1 listens")
	user.expect(t, "upgrade hello "+chart+" --resolve-image never --reuse-values --set version=2,hooks.migrate.command={cat,/missing}", 1,
		"open /missing: no such file", "rolled back to revision 1, which is now revision 3")
	if version := s.WebVersion(t, user.host, "hello_web"); version != "1" {
		t.Errorf("version %s runs after the rollback", version)
	}
	user.expect(t, "diff hello --exit-code", 0)
	user.expect(t, "uninstall hello", 0)
	harness.NothingLeft(t, s, "hello")
}

// rollbackWithData returns a release, and its volume, to the snapshot that an upgrade took.
func rollbackWithData(t *testing.T, s *harness.Site) {
	user, chart := harness.User{Host: s.Host(1), Dir: t.TempDir()}, " "+harness.HelloChart(t)+" --resolve-image never"
	const write = " >record && shoal cp record ledger_store.1:/data/record"
	user.Expect(t, "shoal app install ledger"+chart, 0)
	user.Expect(t, "echo before"+write, 0)
	user.Expect(t, "shoal app upgrade ledger"+chart+" --set version=2", 0)
	user.Expect(t, "echo after"+write, 0)
	user.Expect(t, "shoal app rollback ledger 1 --with-data", 0)
	user.Expect(t, "shoal exec ledger_store.1 /bin/web cat /data/record", 0, "before")
	if version := s.WebVersion(t, user.Host, "ledger_web"); version != "1" {
		t.Errorf("version %s runs after the rollback", version)
	}
}

// interruptedUpgrade is an upgrade whose client and leader are killed once a step has started.
type interruptedUpgrade struct {
	name  string
	flags string
	step  int // -1: as soon as the request is stored
	want  appspec.Status
}

// TestAppUpgradeSurvivesClientAndLeader kills both at nine points of good and failing upgrades.
func TestAppUpgradeSurvivesClientAndLeader(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	const (
		badMigration = "--set hooks.migrate.command={exit,1}"
		badService   = "--set command={exit,1},monitor=1m"
		badCheck     = "--set hooks.check.command={exit,1}"
	)
	s := harness.FormSite(t, 3, 3)
	harness.Shoal(t, s.Host(1), "app", "install", "hello", harness.HelloChart(t), "--resolve-image", "never")
	version := "1"
	for i, c := range []interruptedUpgrade{
		{"request stored", "", -1, appspec.Deployed},
		{"pre-upgrade hook", "", 0, appspec.Deployed},
		{"deploy", "", 1, appspec.Deployed},
		{"post-upgrade hook", "", 2, appspec.Deployed},
		{"failing pre-upgrade hook", badMigration, 0, appspec.Failed},
		{"failing deploy", badService, 1, appspec.Failed},
		{"failing post-upgrade hook", badCheck, 2, appspec.Failed},
		{"pre-rollback hook", badService, 2, appspec.Failed},
		{"deploy of the rollback", badCheck, 4, appspec.Failed},
	} {
		next := strconv.Itoa(i + 2)
		if c.want == appspec.Deployed {
			version = next
		}
		if !t.Run(c.name, func(t *testing.T) { c.run(t, s, next, version) }) {
			return
		}
	}
}

func (c interruptedUpgrade) run(t *testing.T, s *harness.Site, version, wantVersion string) {
	leader := s.Leader(t, s.Host(1))
	via := harness.Others(s.Hosts(), leader)[0]
	starts := recordHookStarts(t, s)
	before := awaitRelease(t, via, "the release", func(appspec.Release) bool { return true })
	client, err := leader.Start(t.Context(), "upgrade", strings.Fields(harness.ShoalBin(t)+" -H unix://"+leader.ShoalSocket()+
		" app upgrade hello "+harness.HelloChart(t)+" --resolve-image never --timeout 90s --set version="+version+
		" --set hooks.migrate.command={sleep,2} --set hooks.check.events={post-upgrade},hooks.check.command={sleep,2}"+
		" --set hooks.undo.events={pre-rollback},hooks.undo.command={sleep,2} "+c.flags)...)
	harness.Must(t, err)
	awaitRelease(t, via, "the step", func(r appspec.Release) bool {
		steps := r.Operation.Steps
		return r.Operation.ID != before.Operation.ID && (c.step < 0 || c.step < len(steps) && steps[c.step].State != appspec.StepPending)
	})
	harness.Must(t, client.Kill9())
	harness.Must(t, leader.Daemon().Kill9())
	killed := time.Now()
	harness.WaitFor(t, "another leader", func() (string, bool) { return "", s.Leader(t, via) != leader })
	harness.StartDaemon(t, leader)
	after := awaitRelease(t, via, "the operation to end", func(r appspec.Release) bool { return r.Operation.Done() })
	op := after.Operation
	t.Logf("ended %s after the kill; error %q", op.FinishedAt.Sub(killed).Round(100*time.Millisecond), op.Error)
	if op.FinishedAt.Before(killed) {
		t.Error("the operation had ended before the kill")
	}
	if after.Latest().Status != appspec.Deployed || op.RolledBack != (c.want == appspec.Failed) || op.TimedOut {
		t.Fatalf("the release is %s after %+v", after.Latest().Status, op)
	}
	s.AwaitReady(t, via, 3)
	s.Converged(t, via, "hello_web", 1)
	if got := s.WebVersion(t, via, "hello_web"); got != wantVersion {
		t.Errorf("version %s runs, want %s", got, wantVersion)
	}
	want := map[string]int{}
	for _, step := range op.Steps {
		if step.Type == appspec.StepHook {
			want[strings.TrimPrefix(step.Hook, "hello_")] = 1
		}
	}
	if got := starts(); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the engines started hooks %v times, want %v", got, want)
	}
}

func awaitRelease(t testing.TB, via *lab.Host, what string, until func(appspec.Release) bool) (r appspec.Release) {
	t.Helper()
	api := harness.Client(t, via)
	harness.WaitFor(t, what, func() (string, bool) {
		var err error
		r, err = api.InspectRelease(t.Context(), "hello")
		return fmt.Sprintf("%+v %v", r.Operation, err), err == nil && until(r)
	})
	return r
}

// recordHookStarts returns a function that counts the containers that the engines have
// started since, by hook. An engine remembers its last 256 events.
func recordHookStarts(t *testing.T, s *harness.Site) func() map[string]int {
	since := time.Now().Format(time.RFC3339Nano)
	return func() map[string]int {
		starts := map[string]int{}
		for _, h := range s.Hosts() {
			out, err := h.Docker(t.Context(), "events", "--since", since, "--until", time.Now().Format(time.RFC3339Nano),
				"--filter", "event=start", "--filter", "label=hook", "--format", "{{.Actor.Attributes.hook}}")
			harness.Must(t, err)
			for hook := range strings.FieldsSeq(out) {
				starts[hook]++
			}
		}
		return starts
	}
}

// TestAppCommandOutlastsItsDaemon restarts the only manager under a waiting install, and
// then has upgrades time out and cancelled.
func TestAppCommandOutlastsItsDaemon(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 1, 1)
	h, chart := s.Host(1), " hello "+harness.HelloChart(t)+" --resolve-image never --set hooks.migrate.command={sleep,"
	client, err := h.Start(t.Context(), "install", strings.Fields(harness.ShoalBin(t)+" -H unix://"+h.ShoalSocket()+" app install"+chart+"3}")...)
	harness.Must(t, err)
	harness.WaitFor(t, "the hook", func() (string, bool) {
		return client.Log(2000), strings.Contains(client.Log(2000), "hello_migrate: running")
	})
	harness.Must(t, h.Daemon().Kill9())
	harness.WaitFor(t, "the client to notice", func() (string, bool) {
		return client.Log(2000), strings.Contains(client.Log(2000), "waiting for a manager")
	})
	harness.StartDaemon(t, h)
	harness.WaitFor(t, "the client to exit", func() (string, bool) { return client.Log(2000), !client.Running() })
	if out := client.Log(4000); !strings.Contains(out, "Install complete") {
		t.Fatalf("the client printed:\n%s", out)
	}

	user := appUser{h, t.TempDir()}
	user.expect(t, "upgrade"+chart+"600} --timeout 2s", 124, "timed out after 2s", "rolled back to revision 1")
	user.expect(t, "upgrade"+chart+"600} --detach", 0, "has started")
	user.expect(t, "status hello", 0, "pending-upgrade", "upgrade in progress")
	user.expect(t, "rollback hello", 1, "in progress")
	user.expect(t, "cancel hello", 0)
	awaitRelease(t, h, "the rollback", func(r appspec.Release) bool { return r.Operation.Done() })
	user.expect(t, "status hello", 0, "Rollback to 3", "cancelled")
}
