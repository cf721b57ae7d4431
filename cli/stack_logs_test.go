package cli

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/api/tasklog"
)

func TestLogsReportGaps(t *testing.T) {
	f := newFakeServer(t)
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

func TestStackLogsAskForTheWholeStack(t *testing.T) {
	f := newFakeServer(t)
	f.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
		if path == tasklog.Path {
			at := time.Date(2026, 11, 26, 0, 0, 0, 1e8, time.UTC)
			writeLog(w, tasklog.Line{Source: &tasklog.Source{ID: "c"}, Time: at, Text: []byte(r.URL.RawQuery)})
		}
		return path == tasklog.Path
	}
	stdout, stderr, code := f.run(t, "stack", "logs", "--raw", "--timestamps", "--follow", "shop")
	if code != 0 || stderr != "" || stdout != "2026-11-26T00:00:00.100000000Z follow=true&stack=shop\n" {
		t.Errorf("exit %d, stderr %q, stdout %q", code, stderr, stdout)
	}
}

func TestLogsReportADenial(t *testing.T) {
	f := newFakeServer(t)
	f.canned = map[string][]any{"GET " + tasklog.Path: {http.StatusForbidden}}
	if _, stderr, code := f.run(t, "stack", "logs", "shop"); code != 1 || !strings.Contains(stderr, "Forbidden") {
		t.Errorf("exit %d, stderr %q", code, stderr)
	}
}

func TestLogsFindARemovedStack(t *testing.T) {
	f := newFakeServer(t)
	f.streams = func(w http.ResponseWriter, r *http.Request, path string) bool {
		switch {
		case path != tasklog.Path:
			return false
		case r.URL.Query().Get("stack") == "gone":
			writeLog(w, tasklog.Line{Source: &tasklog.Source{ID: "c"}, Text: []byte("saved")})
		default:
			_, _ = w.Write(tasklog.AppendRecord(nil, tasklog.Record{End: &tasklog.End{}}))
		}
		return true
	}
	if stdout, stderr, code := f.run(t, "logs", "--raw", "--since", "1h", "gone"); code != 0 || stdout != "saved\n" || stderr != "" {
		t.Errorf("exit %d, stderr %q, stdout %q", code, stderr, stdout)
	}
	for _, command := range []string{"logs --since 1h unknown", "service logs --since 1h gone"} {
		if stdout, stderr, code := f.run(t, strings.Fields(command)...); code != 1 || !strings.Contains(stderr, "no saved log") {
			t.Errorf("%s: exit %d, stderr %q, stdout %q", command, code, stderr, stdout)
		}
	}
}
