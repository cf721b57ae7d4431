package dashboard

import (
	"bufio"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"
	"github.com/google/go-cmp/cmp"

	"shoal/api/tasklog"
	"shoal/internal/net/httperr"
)

// serveLogs responds to every query with the same records.
func (f *fixture) serveLogs(records ...[]byte) {
	f.daemon.HandleFunc("GET "+tasklog.Path, func(w http.ResponseWriter, _ *http.Request) {
		for _, record := range records {
			_, _ = w.Write(record)
		}
	})
}

func lineRecord(second int, source tasklog.Source, isStderr bool, text string) []byte {
	source.ID = source.TaskID
	source.Service = "web"
	line := tasklog.Line{Source: &source, Time: time.Date(2026, 1, 1, 0, 0, second, 0, time.UTC), Stderr: isStderr, Text: []byte(text)}
	return new(tasklog.Encoder).AppendLine(nil, line)
}

func firstTask(second int, text string) []byte {
	return lineRecord(second, tasklog.Source{TaskID: "a", Slot: 1}, false, text)
}

func gapRecord() []byte {
	return tasklog.AppendRecord(nil, tasklog.Record{Gap: &tasklog.Gap{Reason: tasklog.Unreadable, Message: "node h2\n\nis down"}})
}

func endRecord() []byte {
	return tasklog.AppendRecord(nil, tasklog.Record{End: &tasklog.End{Found: true}})
}

func TestLogEvents(t *testing.T) {
	f := newFixture(t)
	f.serveLogs(firstTask(2, "one\r\revent: failure\r"), gapRecord(), lineRecord(1, tasklog.Source{TaskID: "b", Node: "h1", Container: "proxy"}, true, "two"))
	w := f.send(f.newUser("ada"), request(http.MethodGet, "/stream/stack-logs/shop", nil))
	want := []string{
		"retry: 2000",
		"id: 2026-01-01T00:00:02Z\n" + `data: {"task":"web.1","taskID":"a","stream":"stdout","time":"2026-01-01T00:00:02Z","text":"one\r\revent: failure"}`,
		"event: gap\n" + `data: {"Reason":"unreadable","Message":"node h2\n\nis down"}`,
		`data: {"task":"web.h1 [proxy]","taskID":"b","stream":"stderr","time":"2026-01-01T00:00:01Z","text":"two"}`,
		"event: failure\ndata: the connection was lost before the end of the log: unexpected EOF", "",
	}
	if diff := cmp.Diff(want, strings.Split(w.Body.String(), "\n\n")); diff != "" {
		t.Error(diff)
	}
}

func TestLogOptions(t *testing.T) {
	f := newFixture(t)
	user := f.newUser("ada")
	queries := make(chan url.Values, 1)
	f.daemon.HandleFunc("GET "+tasklog.Path, func(w http.ResponseWriter, r *http.Request) {
		queries <- r.URL.Query()
		httperr.Write(w, errdefs.ErrUnavailable.WithMessage("not now"))
	})
	for _, test := range []struct{ path, lastEvent, want string }{
		{"logs/web", "", "follow=true&service=web&tail=100"},
		{"logs/web/t1?tail=0&service=db&stack=blog", "junk", "follow=true&tail=0&task=t1"},
		{"logs/web?tail=5", "2026-01-01T00:00:02Z", "follow=true&service=web&since=2026-01-01T00:00:02.000000001Z&tail=10000"},
		{"stack-logs/shop?tail=5&grep=a%26b&until=2026-01-01T00:00:00Z", "", "grep=a&b&stack=shop&until=2026-01-01T00:00:00Z"},
	} {
		w := f.send(user, request(http.MethodGet, "/stream/"+test.path, nil, "Last-Event-ID", test.lastEvent))
		expect(t, w, http.StatusOK, "event: failure\ndata: not now\n\n")
		if got, _ := url.QueryUnescape((<-queries).Encode()); got != test.want {
			t.Errorf("%+v: the daemon got %v", test, got)
		}
	}
	for _, query := range []string{"tail=-1", "tail=10001", "grep=(", "since=yesterday"} {
		name, _, _ := strings.Cut(query, "=")
		expect(t, f.send(user, request(http.MethodGet, "/stream/logs/web?"+query, nil)), http.StatusBadRequest, "invalid "+name)
	}
}

func TestQuietLogStreamLastsAsLongAsItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		user := f.newUser("ada")
		released := make(chan struct{})
		f.daemon.HandleFunc("GET "+tasklog.Path, func(w http.ResponseWriter, r *http.Request) {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
			close(released)
		})
		browser, _ := f.listen(user)
		resp, err := browser.Get("http://localhost/stream/logs/web")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		lines := bufio.NewScanner(resp.Body)
		for keptAlive := 0; keptAlive < 10; keptAlive += strings.Count(lines.Text(), "keep-alive") {
			if !lines.Scan() {
				t.Fatalf("the stream ended: %v", lines.Err())
			}
		}
		user.end()
		if rest, err := io.ReadAll(resp.Body); err != nil || len(rest) > 0 {
			t.Errorf("after logout: %q, %v", rest, err)
		}
		<-released
	})
}

func TestLogOfOneTaskEndsWithoutAnError(t *testing.T) {
	f := newFixture(t)
	f.serveLogs(firstTask(1, "bye"), endRecord())
	w := f.send(f.newUser("ada"), request(http.MethodGet, "/stream/logs/web/a", nil))
	expect(t, w, http.StatusOK, `"text":"bye"}`+"\n\nevent: end\n")
}

func TestALongRangeIsShownInPartsAndDownloadedWhole(t *testing.T) {
	f := newFixture(t)
	f.serveLogs([]byte(strings.Repeat(string(firstTask(1, "line")), maxRangeLines+1)), gapRecord(), endRecord())
	const path = "/stream/logs/web?until=2026-01-01T00:00:02Z"
	user := f.newUser("operator")
	page := f.send(user, request(http.MethodGet, path, nil))
	expect(t, page, http.StatusOK, "event: more\n")
	download := f.send(user, request(http.MethodGet, path+"&download=1", nil))
	expect(t, download, http.StatusOK, "01.000000000Z web.1 | line\nThis log is incomplete: node h2")
	if shown, saved := strings.Count(page.Body.String(), `"line"`), strings.Count(download.Body.String(), "| line"); shown != maxRangeLines || saved != maxRangeLines+1 {
		t.Errorf("%d lines were shown, and %d downloaded", shown, saved)
	}
}

func TestAnInterruptedDownloadSaysSo(t *testing.T) {
	f := newFixture(t)
	f.serveLogs(firstTask(1, "first"))
	w := f.send(f.newUser("operator"), request(http.MethodGet, "/stream/stack-logs/shop?download=1", nil))
	expect(t, w, http.StatusOK, "first\nThis log is incomplete")
}
