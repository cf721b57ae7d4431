//go:build docker

package cluster

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// outageSite has one manager, and a worker with live-restore that runs services which can run nowhere else.
type outageSite struct {
	*harness.Site
	manager, worker *lab.Host
}

// TestOutages takes away the worker's link, its engine and its manager, and asks the published ports.
func TestOutages(t *testing.T) {
	t.Parallel()
	site := harness.FormSite(t, 2, 1, lab.HostConfig{}, lab.HostConfig{EngineArgs: []string{"--live-restore"}})
	s := outageSite{Site: site, manager: site.Host(1), worker: site.Host(2)}
	s.deploy(t)
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"a lost link replaces nothing", s.lostLink},
		{"a stopped engine with live-restore replaces nothing", s.stoppedEngine},
		{"a session opens over a slow link", s.slowLink},
		{"a service waits for its node", s.replaceAfter},
		{"a killed container runs again without a manager", s.killWithoutManager},
		{"a rebooted worker starts its tasks without a manager", s.rebootWithoutManager},
		{"the manager returns", s.managerReturns},
	} {
		if !t.Run(part.name, part.run) {
			return // what follows would only fail as well
		}
	}
}

func (s outageSite) deploy(t *testing.T) {
	t.Helper()
	harness.Shoal(t, s.manager, "network", "create", "back")
	for _, kind := range []string{"secret", "config"} {
		harness.Shoal(t, s.manager, kind, "create", "my-"+kind, "/etc/passwd")
	}
	for name, flags := range map[string]string{
		"db":    "--mount src=dbv,dst=/d -p 8090:8080 --network back",
		"agent": "--mode global -p 8091:8080 --network back --config my-config",
		"vault": "-p 8092:8080 --secret my-secret",
	} {
		command := fmt.Sprintf("service create -d --no-resolve-image --restart-delay 1s --constraint node.hostname==h2 --name %s %s %s /bin/web serve",
			name, flags, harness.Image)
		harness.Shoal(t, s.manager, strings.Fields(command)...)
	}
	s.awaitAll(t)
	harness.EngineDocker(t, s.worker, "cp", "/etc/passwd", s.ContainerOf(t, s.worker, "db")+":/d/row")
}

// answer waits until a published port of a host answers, and returns the hostname of the container behind it.
func answer(t *testing.T, h *lab.Host, port string) (container string) {
	t.Helper()
	harness.WaitFor(t, "an answer on port "+port+" of "+h.Name, func() (string, bool) {
		var err error
		container, err = ask(t, h, port)
		return fmt.Sprint(err), err == nil
	})
	return container
}

func ask(t *testing.T, h *lab.Host, port string) (container string, err error) {
	container, _, err = harness.Ask(t.Context(), "http://"+net.JoinHostPort(h.Addr, port))
	return container, err
}

// awaitAll waits for one container of each service, and returns those that answer through the manager.
func (s outageSite) awaitAll(t *testing.T) (containers []string) {
	t.Helper()
	s.AwaitReady(t, s.manager, 2)
	for i, name := range []string{"db", "agent", "vault"} {
		s.Converged(t, s.manager, name, 1)
		containers = append(containers, answer(t, s.manager, fmt.Sprint(8090+i)))
	}
	return containers
}

func (s outageSite) keepsContainers(t *testing.T, outage func()) {
	t.Helper()
	before := s.awaitAll(t)
	outage()
	if after := s.awaitAll(t); !slices.Equal(before, after) {
		t.Errorf("the containers %v were replaced by %v", before, after)
	}
}

func (s outageSite) lostLink(t *testing.T) {
	s.keepsContainers(t, func() {
		harness.Must(t, s.worker.Cut())
		s.AwaitDown(t, s.manager, s.worker)
		harness.AwaitOutput(t, s.manager, "why db", "h2", "down")
		harness.Must(t, s.worker.Heal())
	})
}

func (s outageSite) stoppedEngine(t *testing.T) {
	tiertest.FullOnly(t)
	s.keepsContainers(t, func() {
		harness.Must(t, s.worker.StopEngine(t.Context()))
		harness.Hold(t, 25*time.Second)
		if _, err := ask(t, s.manager, "8090"); err != nil {
			t.Errorf("db gets no traffic while its engine is stopped: %v", err)
		}
		harness.Must(t, s.worker.StartEngine(t.Context()))
	})
}

func (s outageSite) slowLink(t *testing.T) {
	tiertest.FullOnly(t)
	s.keepsContainers(t, func() {
		harness.Must(t, s.worker.Cut())
		s.AwaitDown(t, s.manager, s.worker)
		stop, err := s.worker.Delay(t.Context(), 600*time.Millisecond)
		harness.Must(t, err)
		defer stop()
		harness.Must(t, s.worker.Heal())
		s.awaitAll(t)
		out, _ := harness.ExitCode(t, s.manager, "doctor")
		for _, falseAlarm := range []string{"cannot reach", "no connection", "no reply", "are dropped"} {
			if strings.Contains(out, falseAlarm) {
				t.Errorf("doctor takes the slow link for a broken one:\n%s", out)
			}
		}
	})
}

func (s outageSite) replaceAfter(t *testing.T) {
	tiertest.FullOnly(t)
	harness.Shoal(t, s.manager, "node", "pause", "h1")
	s.CreateService(t, "free", "--replace-after 1h")
	s.Converged(t, s.manager, "free", 1)
	harness.Shoal(t, s.manager, "node", "activate", "h1")
	before := s.ContainerOf(t, s.worker, "free")
	harness.Shoal(t, s.manager, "node", "update", "--down-after", "1h", "h2")
	harness.Must(t, s.worker.Cut())
	harness.AwaitOutput(t, s.manager, "node inspect --pretty h2", "Ready", "--down-after", "1h0m0s")
	harness.Shoal(t, s.manager, "node", "update", "--down-after", "0s", "h2")
	s.AwaitDown(t, s.manager, s.worker)
	harness.AwaitOutput(t, s.manager, "why free", "unless the node returns")
	harness.Must(t, s.worker.Heal())
	s.awaitAll(t)
	if after, err := s.Running(t, "free", s.Hosts()...); err != nil || !slices.Equal(after, []string{before}) {
		t.Errorf("free has the containers %v (%v), want %s", after, err, before)
	}
	harness.Shoal(t, s.manager, "service", "rm", "free")
}

func (s outageSite) killWithoutManager(t *testing.T) {
	harness.Must(t, s.manager.PowerOff())
	killed := s.ContainerOf(t, s.worker, "db")
	harness.EngineDocker(t, s.worker, "kill", killed)
	if container := answer(t, s.worker, "8090"); strings.HasPrefix(killed, container) {
		t.Errorf("the killed container %s answers", container)
	}
	s.checkDatabase(t)
}

// checkDatabase reads db's data, and reaches db by its name from another task.
func (s outageSite) checkDatabase(t *testing.T) {
	t.Helper()
	row, err := s.Exec(t, s.worker, "db", "cat", "/d/row")
	harness.Must(t, err)
	harness.Contains(t, row, "root:")
	harness.WaitFor(t, "db to answer by its name", func() (string, bool) {
		out, err := s.Exec(t, s.worker, "agent", "check", "http://db:8080/healthz")
		return fmt.Sprint(out, err), err == nil
	})
}

func (s outageSite) rebootWithoutManager(t *testing.T) {
	harness.Must(t, s.worker.PowerOff())
	harness.Boot(t, s.worker)
	answer(t, s.worker, "8090")
	answer(t, s.worker, "8091")
	s.checkDatabase(t)
	harness.AwaitOutput(t, s.worker, "status", "service vault is not running: it waits for a manager to send secret my-secret")
	if ids, err := s.Running(t, "vault", s.worker); err != nil || len(ids) > 0 {
		t.Errorf("vault runs without its secret: %v, %v", ids, err)
	}
}

func (s outageSite) managerReturns(t *testing.T) {
	restarted := []string{answer(t, s.worker, "8090"), answer(t, s.worker, "8091")}
	harness.Boot(t, s.manager)
	answer(t, s.manager, "8092")
	if after := s.awaitAll(t); !slices.Equal(after[:2], restarted) {
		t.Errorf("the restarted containers %v were replaced by %v", restarted, after[:2])
	}
	harness.Contains(t, harness.Shoal(t, s.manager, "exec", "-T", "db", "/bin/web", "cat", "/d/row"), "root:")
}
