package logstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"net/url"
	"strconv"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/containerd/errdefs"
	timestamp "github.com/docker/docker/api/types/time"
	"github.com/docker/docker/pkg/stdcopy"

	"shoal/api/tasklog"
)

type fakeContainer struct {
	Container
	lines   []tasklog.Line
	openErr error
	readErr error // after the lines

	inspectDelay time.Duration
}

// node is a store with its engine.
type node struct {
	*Store
	t   testing.TB
	cfg Config

	mu         sync.Mutex
	containers map[string]*fakeContainer
	free       int64
	listErr    error
}

const diskSize = 100 << 30

func newNode(t testing.TB, change func(*Config)) *node {
	t.Helper()
	n := &node{t: t, containers: map[string]*fakeContainer{}, free: diskSize}
	n.cfg = Config{Dir: t.TempDir(), Engine: n, IsNewNode: true, Log: slog.New(slog.DiscardHandler)}
	n.cfg.Space = func() (free, total int64) { return n.free, diskSize }
	n.restart(change)
	return n
}

func (n *node) restart(change func(*Config)) {
	if change != nil {
		change(&n.cfg)
	}
	n.Store = New(n.cfg)
	n.cfg.IsNewNode = false
}

// run adds a container whose lines are a microsecond apart, and end now.
func (n *node) run(id, service string, texts ...string) *fakeContainer {
	now := time.Now()
	c := &fakeContainer{CreatedAt: now.Add(-time.Duration(len(texts)) * time.Microsecond), FinishedAt: now}
	c.Source = tasklog.Source{ID: id, TaskID: "task-" + id, ServiceID: service, Service: service, Revision: 1, Stack: "shop"}
	for i, text := range texts {
		c.lines = append(c.lines, tasklog.Line{Time: c.CreatedAt.Add(time.Duration(i+1) * time.Microsecond), Text: []byte(text)})
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.containers[id] = c
	return c
}

func (n *node) remove(id string) {
	if err := n.Save(n.t.Context(), id); err != nil {
		n.t.Fatal(err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.containers, id)
}

func (n *node) Sources(context.Context) (sources []tasklog.Source, _ error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.containers {
		sources = append(sources, c.Source)
	}
	return sources, n.listErr
}

func (n *node) find(id string) (*fakeContainer, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if c := n.containers[id]; c != nil {
		return c, nil
	}
	return nil, errdefs.ErrNotFound
}

func (n *node) Container(ctx context.Context, id string) (Container, error) {
	c, err := n.find(id)
	if err != nil {
		return Container{}, err
	}
	select {
	case <-time.After(c.inspectDelay):
		return c.Container, nil
	case <-ctx.Done():
		return Container{}, ctx.Err()
	}
}

func (n *node) Logs(ctx context.Context, id string, query url.Values) (io.ReadCloser, error) {
	c, err := n.find(id)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(c.openErr, ctx.Err()); err != nil {
		return nil, err
	}
	lines := c.lines
	if tail, err := strconv.Atoi(query.Get("tail")); err == nil {
		lines = lines[max(0, len(lines)-tail):]
	}
	since, sinceNanos, sinceErr := timestamp.ParseTimestamps(query.Get("since"), 0)
	until, untilNanos, untilErr := timestamp.ParseTimestamps(query.Get("until"), 1<<40)
	var body bytes.Buffer
	framed := stdcopy.NewStdWriter(&body, stdcopy.Stdout)
	for _, line := range lines {
		if !line.Time.Before(time.Unix(since, sinceNanos)) && !line.Time.After(time.Unix(until, untilNanos)) {
			fmt.Fprintf(framed, "%s  %s\n", line.Time.UTC().Format(tasklog.TimeLayout), line.Text)
		}
	}
	if c.readErr != nil {
		return io.NopCloser(io.MultiReader(&body, iotest.ErrReader(c.readErr))), nil
	}
	return io.NopCloser(&body), errors.Join(sinceErr, untilErr)
}

// result is the response to a search.
type result struct {
	texts   []string
	reasons []tasklog.Reason
	gaps    []tasklog.Gap
}

// search reads the logs of a service that is older than the node.
func (n *node) search(service string, filter tasklog.Filter) result {
	n.t.Helper()
	return n.send(tasklog.Search{Selectors: []tasklog.Selector{{ServiceID: service}}, Filter: filter, Removed: true})
}

func (n *node) send(request tasklog.Search) (r result) {
	n.t.Helper()
	w := httptest.NewRecorder()
	if err := n.Search(n.t.Context(), w, request); err != nil {
		n.t.Fatal(err)
	}
	decoder := tasklog.NewDecoder(w.Body, func(g tasklog.Gap) {
		r.gaps = append(r.gaps, g)
		r.reasons = append(r.reasons, g.Reason)
	})
	for line := range decoder.Lines() {
		r.texts = append(r.texts, string(line.Text))
	}
	if _, err := decoder.End(); err != nil {
		n.t.Fatal(err)
	}
	return r
}

func lastHour() tasklog.Filter { return tasklog.Filter{Since: time.Now().Add(-time.Hour)} }

func (r result) expect(t *testing.T, texts string, reasons ...tasklog.Reason) {
	t.Helper()
	if got := fmt.Sprint(r.texts, r.reasons); got != fmt.Sprintf("[%s] %v", texts, reasons) {
		t.Errorf("got %.200s, want [%s] %v; gaps: %v", got, texts, reasons, r.gaps)
	}
}
