package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"shoal/api/tasklog"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
)

const (
	defaultTail = 100
	maxTail     = 10_000 // lines per task
	// maxRangeLines is what a page shows of a range that has an end.
	maxRangeLines = 5_000
	logBacklog    = 256 // events that wait for the browser before the nodes are slowed down
)

// logLine is the data of an event without a name.
type logLine struct {
	Task   string    `json:"task"`
	TaskID string    `json:"taskID"`
	Stream string    `json:"stream"`
	Time   time.Time `json:"time"`
	Text   string    `json:"text"`
}

func newLogLine(line tasklog.Line) logLine {
	out := logLine{Task: line.Source.Name(), TaskID: line.Source.TaskID, Stream: "stdout", Time: line.Time}
	out.Text = strings.TrimRight(string(line.Text), "\r")
	if line.Source.Container != "" {
		out.Task += " [" + line.Source.Container + "]"
	}
	if line.Stderr {
		out.Stream = "stderr"
	}
	return out
}

// logEvent is a line, or else a gap.
type logEvent struct {
	line logLine
	gap  *tasklog.Gap
}

var errRangeTooLong = errors.New("the range has more lines than a page shows")

// streamLogs sends a log as server-sent events. Errors are events too, because
// an EventSource cannot read the body of an error response.
func (s *Server) streamLogs(w http.ResponseWriter, r *http.Request, user *session) {
	q, err := logQuery(r)
	if err != nil {
		http.Error(w, err.Error(), httperr.Status(err))
		return
	}
	if r.URL.Query().Has("download") {
		downloadLogs(w, r, user, q)
		return
	}
	events := &eventWriter{w: w, control: http.NewResponseController(w)}
	if last, err := time.Parse(time.RFC3339Nano, r.Header.Get("Last-Event-ID")); err == nil { // the browser has reconnected
		events.newest = last
		q.Since = last.Add(time.Nanosecond)
		q.Tail = new(maxTail)
	}
	var reading sync.WaitGroup
	defer reading.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	pending := make(chan logEvent, logBacklog)
	var ended error
	reading.Go(func() {
		defer close(pending)
		ended = readLogs(ctx, user, q, pending)
	})
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // for nginx
	if events.copy(pending) == nil && ctx.Err() == nil {
		_ = events.send(lastEvent(q, ended), true) // the stream ends either way
	}
}

// logQuery follows the task, service or stack in the path, unless the range has an end.
func logQuery(r *http.Request) (tasklog.Query, error) {
	q, err := tasklog.ParseQuery(r.URL.Query())
	if err != nil {
		return q, err
	}
	q.Stack = r.PathValue("stack")
	q.Task = r.PathValue("task")
	q.Service = ""
	if q.Task == "" {
		q.Service = r.PathValue("service")
	}
	q.Follow = q.Until.IsZero()
	switch {
	case !q.Follow:
		q.Tail = nil
	case q.Tail == nil:
		q.Tail = new(defaultTail)
	case *q.Tail > maxTail:
		return q, apierr.Invalid("invalid tail %d: use a number from 0 to %d", *q.Tail, maxTail)
	}
	return q, q.Check()
}

func readLogs(ctx context.Context, user *session, q tasklog.Query, pending chan<- logEvent) error {
	send := func(event logEvent) error {
		select {
		case pending <- event:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	lines := 0
	onLine := func(line tasklog.Line) error {
		if lines++; !q.Follow && lines > maxRangeLines {
			return errRangeTooLong
		}
		return send(logEvent{line: newLogLine(line)})
	}
	onGap := func(gap tasklog.Gap) { _ = send(logEvent{gap: &gap}) } // the read ends with the context too
	return user.client.ReadLogs(ctx, q, onLine, onGap)
}

// lastEvent makes the browser reconnect only after a failure.
func lastEvent(q tasklog.Query, ended error) string {
	isFinite := q.Task != "" || !q.Follow
	switch {
	case errors.Is(ended, errRangeTooLong):
		return "event: more\ndata: " + ended.Error()
	case ended != nil:
		return "event: failure\ndata: " + strings.Join(strings.Fields(errorText(ended)), " ")
	case isFinite:
		return "event: end\ndata: the log has ended"
	}
	return "event: failure\ndata: the log stream has ended"
}

// eventWriter writes server-sent events. An event's ID is the newest time so far, because
// new lines of different tasks arrive in any order.
type eventWriter struct {
	w       http.ResponseWriter
	control *http.ResponseController
	newest  time.Time
}

// copy sends events until the channel is closed or a write fails.
func (e *eventWriter) copy(pending <-chan logEvent) error {
	quiet := time.NewTicker(keepAlive)
	defer quiet.Stop()
	err := e.send("retry: 2000", true)
	for err == nil {
		select {
		case event, ok := <-pending:
			if !ok {
				return nil
			}
			err = e.sendEvent(event, len(pending) == 0)
		case <-quiet.C:
			err = e.send(": keep-alive", true)
		}
	}
	return err
}

func (e *eventWriter) sendEvent(event logEvent, flush bool) error {
	if event.gap != nil {
		data, err := json.Marshal(event.gap)
		if err != nil {
			return err
		}
		return e.send("event: gap\ndata: "+string(data), flush)
	}
	data, err := json.Marshal(event.line)
	if err != nil {
		return err
	}
	text := "data: " + string(data)
	if event.line.Time.After(e.newest) {
		e.newest = event.line.Time
		text = "id: " + e.newest.Format(time.RFC3339Nano) + "\n" + text
	}
	return e.send(text, flush)
}

func (e *eventWriter) send(event string, flush bool) error {
	_ = e.control.SetWriteDeadline(time.Now().Add(writeTimeout)) // supported by HTTP/1 and HTTP/2
	if _, err := fmt.Fprint(e.w, event, "\n\n"); err != nil || !flush {
		return err
	}
	return e.control.Flush()
}
