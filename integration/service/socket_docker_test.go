//go:build docker

package service

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/node/statedir"
)

const socket = "--unix-socket /var/run/docker.sock http://docker"

// dockerSocketInTasks runs Prometheus with the usual mount, and curl with each
// kind of access, across a clean restart of the daemons and a forced one that locks the manager.
func dockerSocketInTasks(t *testing.T, s *harness.Site) {
	h1, h2 := s.Host(1), s.Host(2)
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.RootFS{
		Name: "prometheus", Packages: []string{"prometheus", "curl"}, Programs: []string{"usr/bin/prometheus", "usr/bin/curl"},
	}))
	file, err := filepath.Abs("testdata/socket/compose.yaml")
	harness.Must(t, err)
	harness.Shoal(t, h1, "stack", "deploy", "-q", "--resolve-image", "never", "-c", file, "tools")
	containers := func() string { return harness.EngineDocker(t, h1, "ps", "-q", "--filter", "name=tools_[^w]") }
	before := containers()
	eventsAreLocal(t, h1, h2)
	taskFilter(t, h1)
	readerSeesNoValues(t, h1)
	for i, restart := range []func(*lab.Host){
		func(*lab.Host) {},
		func(h *lab.Host) {
			harness.Must(t, h.Daemon().Stop(t.Context()))
			requestWaits(t, h, func() { harness.Must(t, h.StartDaemon(t.Context())) })
		},
		func(h *lab.Host) {
			if h == h1 {
				killLockedManager(t, h)
				return
			}
			harness.Must(t, h.Daemon().Kill9())
			requestWaits(t, h, func() { harness.Must(t, h.StartDaemon(t.Context())) })
		},
	} {
		restart(h2)
		restart(h1)
		s.AwaitReady(t, h1, 2)
		harness.Shoal(t, h1, "service", "scale", "-d", fmt.Sprintf("tools_web=%d", i+2))
		curlIn(t, h1, "admin", fmt.Sprintf(`"slot":"%d"`, i+2), "http://prometheus:9090/api/v1/targets?state=active")
		curlIn(t, h1, "admin", `"ID"`, "--json", fmt.Sprintf(`{"Name":"c%d","Data":"eA=="}`, i), socket+"/configs/create")
		curlIn(t, h1, "admin", "may not call", socket+"/shoal/v1/backup/key")
		curlIn(t, h2, "admin", "Worker nodes can't be used", socket+"/services")
		curlIn(t, h2, "admin", `"LocalNodeState":"active"`, socket+"/info")
		curlIn(t, h1, "reader", "tools_prometheus", socket+"/v1.41/services")
		curlIn(t, h1, "reader", "drop :ro", "-X DELETE", socket+"/services/tools_web")
		directoriesAreReadOnly(t, h1)
		curlIn(t, h1, "engine", `"LocalNodeState":"inactive"`, socket+"/info")
	}
	if after := containers(); after != before {
		t.Errorf("containers were replaced: %s, then %s", before, after)
	}
	admin := harness.EngineDocker(t, h1, "ps", "-q", "--filter", "name=tools_admin")
	if audit := harness.Shoal(t, h1, "audit"); !strings.Contains(audit, "container "+admin) {
		t.Errorf("the audit log does not name container %s:\n%s", admin, audit)
	}
}

// directoriesAreReadOnly uses the mounts of cAdvisor, and makes its requests.
func directoriesAreReadOnly(t *testing.T, h *lab.Host) {
	for _, path := range []string{"/var/run/docker.sock", "/rootfs/run/docker.sock", "/rootfs" + h.ShoalSocket()} {
		curlIn(t, h, "monitor", "drop :ro", "-X POST --unix-socket", path, "http://docker/volumes/create")
	}
	curlIn(t, h, "monitor", "curl: (7)", "--unix-socket", "/rootfs"+h.ShoalSocket()+".tasks/cluster.sock", "http://docker/_ping")
	id := harness.EngineDocker(t, h, "ps", "-q", "--filter", "name=tools_admin")
	for path, want := range map[string]string{"/info": `"DockerRootDir":"/`, "/version": `"ApiVersion"`, "/containers/" + id + "/json": `"Pid":`} {
		curlIn(t, h, "monitor", want, socket+path)
	}
}

// requestWaits sends one request from a task while the daemon is down, and expects the response after start.
func requestWaits(t *testing.T, h *lab.Host, start func()) {
	id := harness.EngineDocker(t, h, "ps", "-q", "--filter", "name=tools_admin")
	response := make(chan string, 1)
	go func() {
		out, err := h.Docker(t.Context(), strings.Fields("exec "+id+" curl -sS -m 90 "+socket+"/info")...)
		response <- fmt.Sprint(out, err)
	}()
	harness.WaitFor(t, "the request to be sent", func() (string, bool) {
		out := harness.EngineDocker(t, h, "top", id)
		return out, strings.Contains(out, "curl") || len(response) > 0
	})
	started := time.Now()
	start()
	harness.Contains(t, <-response, `"LocalNodeState":"active"`)
	t.Logf("%s responded %s after its start", h.Name, time.Since(started))
}

func killLockedManager(t *testing.T, h *lab.Host) {
	harness.Docker(t, h, "swarm", "update", "--autolock=true")
	key := harness.Shoal(t, h, "unlock-key", "-q")
	harness.WaitFor(t, "the data key to be encrypted", func() (string, bool) {
		_, locked, err := statedir.LoadDataKey(statedir.Dir(h.StateDir()).DataKey(), nil)
		return fmt.Sprint(err), locked
	})
	harness.Must(t, h.Daemon().Kill9())
	requestWaits(t, h, func() {
		harness.Must(t, h.StartDaemon(t.Context()))
		harness.WaitFor(t, "the manager to be unlocked", func() (string, bool) {
			out, err := h.Run(t.Context(), "curl", "-fsS", "--unix-socket", h.ShoalSocket(),
				"--json", fmt.Sprintf(`{"UnlockKey":%q}`, key), "http://docker/swarm/unlock")
			return fmt.Sprint(out, err), err == nil
		})
	})
	harness.Docker(t, h, "swarm", "update", "--autolock=false")
}

func eventsAreLocal(t *testing.T, manager, worker *lab.Host) {
	local := harness.EngineDocker(t, manager, "ps", "-q", "--filter", "name=tools_admin")
	remote := harness.EngineDocker(t, worker, "ps", "-q", "--filter", "name=tools_admin")
	until := fmt.Sprint(time.Now().Unix() + 1)
	harness.Contains(t, harness.Docker(t, manager, "events", "--since", "1", "--until", until), remote)
	events := harness.EngineDocker(t, manager, strings.Fields("exec "+local+" curl -sS "+socket+"/events?since=1&until="+until)...)
	if !strings.Contains(events, local) || !strings.Contains(events, `"Type":"service"`) || strings.Contains(events, remote) {
		t.Errorf("want events of services and of container %s, but not of %s:\n%s", local, remote, events)
	}
}

// readerSeesNoValues looks for a variable and the command of an exec through a read-only mount.
func readerSeesNoValues(t *testing.T, h *lab.Host) {
	admin := harness.EngineDocker(t, h, "ps", "-q", "--filter", "name=tools_admin")
	reader := harness.EngineDocker(t, h, "ps", "-q", "--filter", "name=tools_reader")
	harness.EngineDocker(t, h, "exec", admin, "curl", "--version", "hunter2")
	const label = `"tool":"admin"`
	for path, want := range map[string]string{
		"/services": label, "/tasks": label, "/v1.24/containers/json": label, "/containers/" + admin + "/json": "WORD=(hidden)",
		"/networks": "tools_default", "/nodes": h.Name, "/images/lab/prometheus:debian/json": "RootFS", "/volumes": "Volumes",
		"/containers/missing/json": "No such container", "/swarm": "drop :ro",
		fmt.Sprint("/events?since=1&until=", time.Now().Unix()+1): "exec_start: (hidden)",
	} {
		got := harness.EngineDocker(t, h, strings.Fields("exec "+reader+" curl -sS "+socket+path)...)
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: want %s without the password:\n%s", path, want, got)
		}
	}
}

func taskFilter(t *testing.T, h *lab.Host) {
	task := harness.EngineDocker(t, h, "ps", "-q", "--no-trunc", "--filter", "name=tools_admin")
	plain := harness.Docker(t, h, "create", "--name", "plain", harness.Image)
	defer harness.Docker(t, h, "rm", plain)
	for args, want := range map[string]string{
		"is-task=true -a": task, "is-task=1 -n 1": task, "is-task=false -a": plain, "is-task=false -n 1": plain, "is-task=false": "",
	} {
		if got := harness.Docker(t, h, strings.Fields("ps -q --no-trunc -f name=tools_admin -f name=^plain$ -f "+args)...); got != want {
			t.Errorf("docker ps -f %s: %q, want %q", args, got, want)
		}
	}
	if out, err := harness.TryDocker(t, h, "ps", "-f", "is-task=maybe"); err == nil {
		t.Errorf("an invalid filter was accepted: %s", out)
	}
}

// curlIn runs curl in a host's task of the stack tools until its output contains want.
func curlIn(t *testing.T, h *lab.Host, service, want string, args ...string) {
	t.Helper()
	id := harness.EngineDocker(t, h, "ps", "-q", "--filter", "name=tools_"+service)
	command := append([]string{"exec", id, "curl", "-sS"}, strings.Fields(strings.Join(args, " "))...)
	harness.WaitFor(t, fmt.Sprintf("%s in %s on %s", want, service, h.Name), func() (string, bool) {
		out, err := h.Docker(t.Context(), command...)
		out = fmt.Sprint(out, err)
		return out, strings.Contains(out, want)
	})
}
