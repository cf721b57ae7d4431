//go:build docker

package service

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
)

// dockerSocketInTasks runs Prometheus with the usual mount, and curl with each
// kind of access, across a clean and a forced restart of the daemons.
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
	for i, restart := range []func(*lab.Host){
		func(*lab.Host) {},
		func(h *lab.Host) {
			harness.Must(t, h.Daemon().Stop(t.Context()))
			harness.Must(t, h.StartDaemon(t.Context()))
		},
		func(h *lab.Host) { harness.Must(t, h.Daemon().Kill9()); harness.Must(t, h.StartDaemon(t.Context())) },
	} {
		restart(h2)
		restart(h1)
		s.AwaitReady(t, h1, 2)
		harness.Shoal(t, h1, "service", "scale", "-d", fmt.Sprintf("tools_web=%d", i+2))
		curlIn(t, h1, "admin", fmt.Sprintf(`"slot":"%d"`, i+2), "http://prometheus:9090/api/v1/targets?state=active")
		const socket = "--unix-socket /var/run/docker.sock http://docker"
		curlIn(t, h1, "admin", `"ID"`, "--json", fmt.Sprintf(`{"Name":"c%d","Data":"eA=="}`, i), socket+"/configs/create")
		curlIn(t, h1, "admin", "may not call", socket+"/shoal/v1/backup/key")
		curlIn(t, h2, "admin", "Worker nodes can't be used", socket+"/services")
		curlIn(t, h2, "admin", `"LocalNodeState":"active"`, socket+"/info")
		curlIn(t, h1, "reader", "tools_prometheus", socket+"/v1.41/services")
		curlIn(t, h1, "reader", "read-only", "-X DELETE", socket+"/services/tools_web")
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

// curlIn runs curl in a host's task of the stack tools until its output contains want.
func curlIn(t *testing.T, h *lab.Host, service, want string, args ...string) {
	t.Helper()
	id := harness.EngineDocker(t, h, "ps", "-q", "--filter", "name=tools_"+service)
	command := append([]string{"exec", id, "curl", "-sS"}, strings.Fields(strings.Join(args, " "))...)
	harness.WaitFor(t, fmt.Sprintf("%s in %s on %s", want, service, h.Name), func() (string, bool) {
		out, err := h.Docker(t.Context(), command...)
		return fmt.Sprint(out, err), strings.Contains(out, want)
	})
}
