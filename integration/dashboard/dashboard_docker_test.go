//go:build docker

package dashboard

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

const (
	servicePath = "/services/web"
	// markup must appear as text wherever it is shown.
	markup = `<img id="injected" src="/injected">`
	// readyFile lets the test decide when a task of the second revision becomes healthy.
	readyFile = "/tmp/ready"
	program   = `trap exit TERM; touch $READY; echo '` + markup + `'; sleep 1d & wait`
)

// scenario is one user's visit. Its steps share a cluster, because a lab is slow to start.
type scenario struct {
	*browser
	cluster       *cluster
	t             *testing.T
	manager       *lab.Host    // serves the dashboard
	admin, viewer string       // tokens
	checkout      harness.User // has the files of the stack shop
}

func TestDashboard(t *testing.T) {
	c := newCluster(t)
	s := &scenario{t: t, cluster: c, browser: newBrowser(t, c.laptop)}
	_, s.manager = c.roles()
	s.admin = s.shoal("token", "create", "-q", "--role", "admin", "operator")
	s.viewer = s.shoal("token", "create", "-q", "--role", "viewer", "auditor")
	s.shoal("service", "create", "--quiet", "--no-resolve-image", "--name", "web", "--replicas", "2", "--label", "com.docker.compose.project="+markup,
		"--env", "READY="+readyFile, "--health-cmd", "test -e "+readyFile, "--health-interval", "1s", "--health-start-period", "10m",
		"--update-monitor", "100ms", image, "sh", "-c", program)
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"log in", s.logInAfterATypo},
		{"visit every page", s.visitPages},
		{"watch a rollout", s.watchRollout},
		{"scale", func() { s.scale(3) }},
		{"measure live updates", s.measureLiveUpdates},
		{"preview actions", s.previewActions},
		{"read logs", s.readLogs},
		{"use the terminal", s.useTerminal},
		{"read a compose file and its changes", s.readCompose},
		{"edit a service", s.editService},
		{"read the logs of a stack", s.readStackLogs},
		{"look back", s.lookBack},
		{"clone a stack, and read a rehearsal", s.cloneAndRehearse},
		{"manage secrets, tokens and notifications", s.manageSettings},
		{"back up, drill and restore", s.backUpAndRestore},
		{"take a stack offline", s.takeOffline},
		{"restart, sync with Git and roll back", s.syncWithGit},
		{"be refused as a viewer", s.beRefused},
		{"use shoal ui", s.useLocalUI},
		{"install and upgrade from the catalog", s.useCatalog},
		{"kill the leader", s.surviveLeaderKill},
		{"log in with a provider", s.logInWithProvider},
	} {
		started := time.Now()
		step.run()
		t.Logf("%s: %v", step.name, time.Since(started).Round(time.Millisecond))
	}
}

func (s *scenario) shoal(args ...string) string {
	s.t.Helper()
	return s.cluster.shoal(s.manager, args...)
}

func (s *scenario) submitToken(token string) {
	s.open("https://" + net.JoinHostPort(s.manager.Addr, uiPort) + "/login")
	s.focus("#token")
	s.enter(token)
}

func (s *scenario) logIn(token, name string) {
	s.submitToken(token)
	s.awaitPath("/")
	s.awaitText("#identity", name)
}

func (s *scenario) logInAfterATypo() {
	s.expectErrors(`status of 401 .*/login$`)
	s.submitToken(s.admin + "x")
	s.awaitText("[role=alert]", "invalid")
	s.open(servicePath)
	s.awaitPath("/login")
	s.logIn(s.admin, "operator")
	s.await("^$", `() => document.cookie`)
}

func (s *scenario) visitPages() {
	for _, path := range []string{
		"/stacks", "/releases", "/services", servicePath + "/history", "/nodes", "/nodes/" + s.manager.Name,
		"/volumes", "/jobs", "/networks", "/events", "/failures", "/audit",
	} {
		s.open(path)
		s.awaitText("#heading h1", ".")
	}
}

// watchRollout holds the update after each task, so that every stage is sure to be seen.
func (s *scenario) watchRollout() {
	s.open(servicePath)
	s.awaitText("#rollout", "2 of 2")
	s.await("^true$", `() => window.notReloaded = true`)
	s.shoal("service", "update", "--detach", "--no-resolve-image", "--env-add", "READY=/tmp/other", "web")
	for updated := range 2 {
		s.awaitText("#rollout", fmt.Sprintf("%d of 2", updated))
		starting := s.await(".", `() => [...document.querySelectorAll("#tasks tr")].find(r => /starting/i.test(r.innerText))?.id ?? ""`)
		harness.Must(s.t, lab.WaitFor(s.t.Context(), patience, "the new container", func() (string, bool) {
			_, err := s.manager.Shoal(s.t.Context(), "exec", strings.TrimPrefix(starting, "task-"), "touch", readyFile)
			return fmt.Sprint(err), err == nil
		}))
	}
	s.awaitText("#rollout", "(?s)2 of 2.*completed")
	s.await("^true$", `() => window.notReloaded`)
	s.shoal("service", "rollback", "--quiet", "web")
}

// scale uses only the keyboard.
func (s *scenario) scale(replicas int) {
	n := strconv.Itoa(replicas)
	s.focus("#open-scale")
	s.enter("")
	s.awaitText("#scale code", "shoal service scale web=")
	s.focus("#scale input")
	s.enter(n)
	s.awaitText("#result [role]", "Scaling web to "+n)
	s.awaitText("#rollout", n+" of "+n)
}

// measureLiveUpdates times changes from the start of the command that makes them. It only
// reports the times, which depend on the machine's load.
func (s *scenario) measureLiveUpdates() {
	var delays []time.Duration
	for i := range 7 {
		label, started := fmt.Sprintf("change-%d", i), time.Now()
		s.shoal("service", "update", "--detach", "--no-resolve-image", "--label-add", label+"=yes", "web")
		s.awaitText("#live", label)
		delays = append(delays, time.Since(started).Round(time.Millisecond))
	}
	slices.Sort(delays)
	s.t.Logf("a change appears after %v (median), at most %v", delays[len(delays)/2], delays[len(delays)-1])
	s.awaitText("#live", regexp.QuoteMeta(markup))
}

func (s *scenario) readLogs() {
	s.open(servicePath + "/logs")
	s.awaitText("#log-lines", `web\.3\s*\w{6}\s*`+regexp.QuoteMeta(markup))
	s.shoal("exec", "web.1", "sh", "-c", "echo a new line >/proc/1/fd/2")
	s.awaitText("#log-lines .stderr", `web\.1\s*\w{6}\s*a new line`)
	s.awaitCount("#injected", 0)

	s.focus("#log-lines .stderr a")
	s.enter("")
	s.awaitText("#heading h1", `web\.1`)
	s.awaitText("#log-lines", "a new line")
	s.awaitCount("#log-lines > div", 2)
}

func (s *scenario) previewActions() {
	s.open(servicePath + "/history?revision=2")
	s.focus("#open-rollback")
	s.enter("")
	s.awaitText("#rollback .preview", `READY: \(hidden\) \(changed\)`)

	s.open("/nodes/" + s.manager.Name)
	s.awaitText("#host", "(?s)Memory.*Disk")
	s.focus("#open-drain")
	s.enter("")
	s.awaitText("#drain .preview", "(?i)tasks")
	s.await("--with-data$", `() => { document.querySelector("#drain input").click(); return document.querySelector("#drain .command code").innerText }`)
}

// useTerminal opens a task on another node than the dashboard's, where there is one.
func (s *scenario) useTerminal() {
	var task string
	for line := range strings.Lines(s.shoal("service", "ps", "--no-trunc", "--filter", "desired-state=running", "--format", "{{.ID}} {{.Node}}", "web")) {
		if id, node, _ := strings.Cut(strings.TrimSpace(line), " "); task == "" || node != s.manager.Name {
			task = id
		}
	}
	s.open("/tasks/" + task + "/terminal")
	s.awaitText("#terminal .xterm-rows", "#")
	s.enter("echo $((6 * 7))-$TERM")
	s.awaitText("#terminal .xterm-rows", "42-xterm")
	s.enter("exit 3")
	s.awaitText("#terminal-state", "exited with code 3")

	s.focus("#terminal-command")
	s.enter("no-such-program")
	s.awaitText("#terminal-error", "could not be started")

	s.focus("#terminal-command")
	s.enter("sleep 4242")
	s.awaitProcess(task, "sleep 4242", true)
	s.open(servicePath)
	s.awaitProcess(task, "sleep 4242", false)
}

func (s *scenario) awaitProcess(task, command string, running bool) {
	s.t.Helper()
	harness.Must(s.t, lab.WaitFor(s.t.Context(), patience, fmt.Sprintf("%s running=%v", command, running), func() (string, bool) {
		processes := s.shoal("exec", task, "ps")
		return processes, strings.Contains(processes, command) == running
	}))
}

// beRefused bypasses the disabled controls, to show that the managers enforce the role.
func (s *scenario) beRefused() {
	s.expectErrors(`status of 401 `, `status of 403 .*/scale$`) // pages poll while their session ends
	s.focus("#logout button")
	s.enter("")
	s.awaitPath("/login")
	s.logIn(s.viewer, "auditor")
	s.open(servicePath)
	s.awaitCount("#open-scale:disabled", 1)
	s.awaitCount("#tasks a[href$=terminal]", 0)
	s.await("(?s)^403 .*Permission denied", `async path => {
		const csrf = document.querySelector("meta[name=csrf]").content;
		const response = await fetch(path, {method: "POST", body: new URLSearchParams({csrf, replicas: 0})});
		return response.status + " " + await response.text();
	}`, servicePath+"/scale")
	s.await("viewer", `() => new Promise(resolve => {
		const csrf = document.querySelector("meta[name=csrf]").content;
		new WebSocket("wss://" + location.host + "/stream/terminal/web.1?csrf=" + csrf).onclose = e => resolve(e.reason);
	})`)
	if replicas := s.shoal("service", "inspect", "--format", "{{.Spec.Mode.Replicated.Replicas}}", "web"); replicas != "3" {
		s.t.Errorf("a viewer scaled the service to %s", replicas)
	}
	s.shoal("token", "rm", "auditor")
	s.awaitPath("/login")
}

func (s *scenario) useLocalUI() {
	s.open(s.cluster.startUI(s.manager, s.admin, s.writeCatalog()))
	s.awaitPath("/")
	s.awaitText("#identity", "operator")
	s.open(servicePath)
	s.scale(2)
}

func (s *scenario) surviveLeaderKill() {
	var leader *lab.Host
	leader, s.manager = s.cluster.roles()
	s.logIn(s.admin, "operator")
	s.open(servicePath)
	s.await("^true$", `() => window.notReloaded = true`)
	s.expectErrors(`status of 50\d `)
	harness.Must(s.t, leader.Daemon().Kill9())
	killed := time.Now()
	harness.Must(s.t, lab.WaitFor(s.t.Context(), patience, "a new leader", func() (string, bool) {
		_, err := s.manager.Shoal(s.t.Context(), "service", "update", "--detach", "--no-resolve-image", "--label-add", "failover=yes", "web")
		return fmt.Sprint(err), err == nil
	}))
	s.awaitText("#live", "failover")
	s.t.Logf("a change appears %v after the leader was killed", time.Since(killed).Round(time.Millisecond))
	s.scale(0)
	s.await("^true$", `() => window.notReloaded`)
}
