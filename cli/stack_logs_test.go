package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/pkg/stdcopy"

	"shoal/api/tasklog"
)

// talkative are two services whose lines alternate, and one with a terminal, on a daemon of version 1.1.
func talkative(t *testing.T) *fakeServer {
	t.Helper()
	f := newFakeServer(t)
	f.addService("service1", "shop_a", 1)
	f.addService("service2", "shop_b", 1)
	terminals := f.addService("service3", "shop_tty", 1)
	terminals.Spec.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{TTY: true}
	f.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
		service, found := strings.CutSuffix(strings.TrimPrefix(path, "/services/service"), "/logs")
		if !found || !isDockerLogs(path) {
			return false
		}
		if service == "3" {
			fmt.Fprint(w, "2026-11-26T00:00:03.000000000Z  prompt\n")
			return true
		}
		for i := range 3 {
			fmt.Fprintf(stdcopy.NewStdWriter(w, stdcopy.Stdout), "2026-11-26T00:00:0%d.%s00000000Z  line %d of %s\n", i, service, i, service)
		}
		return true
	}
	return f
}

func TestStackLogsAreInOrder(t *testing.T) {
	const want = "line 0 of 1\nline 0 of 2\nline 1 of 1\nline 1 of 2\nline 2 of 1\nline 2 of 2\nprompt\n"
	stdout, stderr, code := talkative(t).run(t, "stack", "logs", "--raw", "shop")
	if code != 0 || stdout != want || stderr != "" {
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
	if lines := strings.Count(stdout, "\n"); code != 0 || lines != 7 || strings.Index(stdout, "line 0 of 2") > strings.Index(stdout, "line 2 of 2") {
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

func TestLogsReportGaps(t *testing.T) {
	f := talkative(t)
	var gap tasklog.Gap
	f.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
		if path != tasklog.Path {
			return false
		}
		source := &tasklog.Source{ID: "c", Service: "shop_old", Slot: 2, TaskID: "t1", Node: "h2"}
		data := new(tasklog.Encoder).AppendLine(nil, tasklog.Line{Source: source, Text: []byte(r.URL.Query().Get("grep")), Partial: true})
		data = tasklog.AppendRecord(data, tasklog.Record{Gap: &gap})
		_, _ = w.Write(tasklog.AppendRecord(data, tasklog.Record{End: &tasklog.End{Found: true}}))
		return true
	}
	for _, c := range []struct {
		gap    tasklog.Gap
		code   int
		stderr string
	}{
		{tasklog.Gap{Reason: tasklog.Expired, Until: time.Now(), Message: "node h1 keeps less"}, 0, "WARNING: the log is complete only from 20"},
		{tasklog.Gap{Reason: tasklog.Unreadable, Message: "node h3 is down"}, 1, "the log is incomplete: node h3 is down\n"},
	} {
		gap = c.gap
		for _, command := range []string{"stack logs", "logs", "service logs", "job logs"} {
			stdout, stderr, code := f.run(t, append(strings.Fields(command), "--grep", "order 4711", "shop_old")...)
			if code != c.code || stdout != "shop_old.2.t1@h2    | order 4711\n" || !strings.HasPrefix(stderr, c.stderr) {
				t.Errorf("%s: exit %d, stderr %q, stdout %q", command, code, stderr, stdout)
			}
		}
	}
}

func TestOlderManagerCannotSearchLogs(t *testing.T) {
	if _, stderr, code := talkative(t).run(t, "logs", "--grep", "line", "shop_a"); code != 1 || !strings.Contains(stderr, "upgrade") {
		t.Errorf("exit %d, stderr %q", code, stderr)
	}
}
