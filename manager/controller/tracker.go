package controller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/backoff"
	"shoal/raftstore/state"
)

const (
	minBackoff = 100 * time.Millisecond
	maxBackoff = 10 * time.Second
	// forgetAfter is how long a retry may be overdue before the failure is dropped:
	// the object was deleted or needs no more work.
	forgetAfter = 2 * maxBackoff
	// maxLogged limits the log when many objects fail for the same reason.
	maxLogged = 20
)

// Object identifies what a controller reconciles.
type Object struct {
	Kind state.Kind
	ID   string
}

// Failure is the last error of an object that is being retried.
type Failure struct {
	Controller string
	Object     Object // zero: the controller itself failed and was restarted
	Err        error
	Attempts   int
	RetryAt    time.Time
}

func (f Failure) String() string {
	if f.Object == (Object{}) {
		return fmt.Sprintf("the %s controller failed and was restarted: %v", f.Controller, f.Err)
	}
	return fmt.Sprintf("the %s controller cannot reconcile %s %s (attempt %d): %v", f.Controller, f.Object.Kind, f.Object.ID, f.Attempts, f.Err)
}

// tracker holds the failures of one controller.
type tracker struct {
	name     string
	log      *slog.Logger
	errors   prometheus.Counter
	missed   prometheus.Counter
	duration prometheus.ObserverVec // only controllers that use Loop have rounds

	mu       sync.Mutex
	failures map[Object]Failure
}

func newTracker(name string, log *slog.Logger, m *metrics) *tracker {
	return &tracker{
		name: name, log: log, failures: map[Object]Failure{},
		errors: m.errors.WithLabelValues(name), missed: m.missed.WithLabelValues(name), duration: m.duration,
	}
}

type trackerKey struct{}

// trackerOf returns the tracker of the calling controller, or nil outside a Runner or Loop.
func trackerOf(ctx context.Context) *tracker {
	t, _ := ctx.Value(trackerKey{}).(*tracker)
	return t
}

func (t *tracker) failed(o Object, err error) {
	t.errors.Inc()
	t.mu.Lock()
	defer t.mu.Unlock()
	last := t.failures[o]
	retryAt := time.Now().Add(backoff.Step(minBackoff, maxBackoff, last.Attempts))
	t.failures[o] = Failure{Controller: t.name, Object: o, Err: err, Attempts: last.Attempts + 1, RetryAt: retryAt}
	if len(t.failures) > maxLogged || last.Err != nil && last.Err.Error() == err.Error() {
		return
	}
	args := []any{"controller", t.name, "kind", o.Kind, "id", o.ID, "error", err}
	if p, ok := errors.AsType[*panicError](err); ok {
		args = append(args, "stack", string(p.stack))
	}
	t.log.Error("reconcile failed; retrying with backoff", args...)
}

func (t *tracker) succeeded(o Object) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.failures, o)
}

func (t *tracker) backingOff(o Object, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failures[o].RetryAt.After(now)
}

func (t *tracker) current() []Failure {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.failures, func(_ Object, f Failure) bool { return time.Since(f.RetryAt) > forgetAfter })
	return slices.Collect(maps.Values(t.failures))
}
