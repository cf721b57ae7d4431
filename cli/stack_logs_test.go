package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/pkg/stdcopy"
)

// talkative are two services whose lines alternate.
func talkative(t *testing.T) *fakeServer {
	t.Helper()
	f := newFakeServer(t)
	f.addService("service1", "shop_a", 1)
	f.addService("service2", "shop_b", 1)
	terminals := f.addService("service3", "shop_tty", 1)
	terminals.Spec.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{TTY: true}
	f.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
		service, found := strings.CutSuffix(strings.TrimPrefix(path, "/services/service"), "/logs")
		if !found {
			return false
		}
		for i := range 3 {
			fmt.Fprintf(stdcopy.NewStdWriter(w, stdcopy.Stdout), "2026-11-26T00:00:0%d.%s00000000Z line %d of %s\n", i, service, i, service)
		}
		return true
	}
	return f
}

func TestStackLogsAreInOrder(t *testing.T) {
	const want = "line 0 of 1\nline 0 of 2\nline 1 of 1\nline 1 of 2\nline 2 of 1\nline 2 of 2\n"
	stdout, stderr, code := talkative(t).run(t, "stack", "logs", "--raw", "shop")
	if code != 0 || stdout != want || !strings.Contains(stderr, "service shop_tty is skipped") {
		t.Errorf("exit %d, stderr %q, stdout:\n%s", code, stderr, stdout)
	}
	stdout, _, code = talkative(t).run(t, "stack", "logs", "--raw", "--timestamps", "shop")
	if code != 0 || !strings.HasPrefix(stdout, "2026-11-26T00:00:00.100000000Z line 0 of 1\n2026-11-26T00:00:00.200000000Z line 0 of 2\n") {
		t.Errorf("exit %d, stdout:\n%s", code, stdout)
	}
}

// With --follow no service waits for another one's next line.
func TestStackLogsFollow(t *testing.T) {
	stdout, stderr, code := talkative(t).run(t, "stack", "logs", "--raw", "--follow", "shop")
	if lines := strings.Count(stdout, "\n"); code != 0 || lines != 6 || strings.Index(stdout, "line 0 of 2") > strings.Index(stdout, "line 2 of 2") {
		t.Errorf("exit %d, stderr %q, %d lines:\n%s", code, stderr, lines, stdout)
	}
}

func TestStackLogsTellWhatFailed(t *testing.T) {
	f := talkative(t)
	talk := f.streams
	f.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
		if path == "/services/service2/logs" {
			refuse(w, http.StatusInternalServerError, "no such luck")
			return true
		}
		return talk(w, r, path)
	}
	stdout, stderr, code := f.run(t, "stack", "logs", "--raw", "shop")
	if code != 1 || !strings.Contains(stderr, "no such luck") || !strings.Contains(stdout, "line 2 of 1") {
		t.Errorf("exit %d, stderr %q, stdout:\n%s", code, stderr, stdout)
	}
}
