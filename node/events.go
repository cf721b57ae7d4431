package node

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/docker/docker/api/types/events"

	"shoal/internal/limit"
	"shoal/manager"
	"shoal/manager/remote/watch"
	"shoal/node/tasksocket"
)

// eventWriter joins streams of events, a line of JSON each, into one answer.
type eventWriter struct {
	mu      sync.Mutex
	w       http.ResponseWriter
	control *http.ResponseController
	started bool
}

type eventStream func(ctx context.Context, query url.Values, emit func(any) error) error

// remoteEvents streams the container events of other nodes, except to a task's Docker socket.
func remoteEvents(mgr *manager.Manager) eventStream {
	return func(ctx context.Context, query url.Values, emit func(any) error) error {
		if tasksocket.LocalEvents(ctx) {
			return nil
		}
		return mgr.ContainerEvents(ctx, query, emit)
	}
}

// checkEventQuery returns the error that the cluster's streams would end with at once,
// while it can still be the response's status.
func checkEventQuery(ctx context.Context, mgr *manager.Manager, query url.Values) error {
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	for _, stream := range []eventStream{mgr.Events, remoteEvents(mgr)} {
		if err := stream(ctx, query, func(any) error { return context.Canceled }); err != nil && !errors.Is(err, context.Canceled) {
			return err
		}
	}
	return nil
}

// open sends the response's headers. Clients such as docker stats wait for them.
func (e *eventWriter) open() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.startLocked()
	_ = e.control.Flush() // a lost connection cancels the request
}

func (e *eventWriter) startLocked() {
	if !e.started {
		e.started = true
		e.w.Header().Set("Content-Type", "application/json")
	}
}

func (e *eventWriter) write(event any) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.startLocked()
	// These fail where there are no deadlines, as in tests. The connection may go on
	// to other requests.
	_ = e.control.SetWriteDeadline(time.Now().Add(limit.StalledTime))
	defer func() { _ = e.control.SetWriteDeadline(time.Time{}) }()
	if err := json.NewEncoder(e.w).Encode(event); err != nil {
		return err
	}
	return e.control.Flush()
}

// giveUp ends a stream whose reader is too slow: it is told, if it still reads,
// and does not take what it has for all.
func (e *eventWriter) giveUp(nodeID string, reason error) {
	_ = e.write(events.Message{ // the connection is cut next
		Type: events.DaemonEventType, Action: "disconnect", Scope: "swarm", Time: time.Now().Unix(), TimeNano: time.Now().UnixNano(),
		Actor: events.Actor{ID: nodeID, Attributes: map[string]string{"reason": reason.Error() + ": reconnect with --since set to the time of the last event received"}},
	})
	panic(http.ErrAbortHandler)
}

func (e *eventWriter) begun() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.started
}

// placed adds the node to events of this node's containers of the cluster, as
// other nodes' have it.
func placed(m *member, mgr *manager.Manager, emit func(any) error) func(any) error {
	id := m.record.Load().NodeID
	return func(raw any) error {
		text, ok := raw.(json.RawMessage)
		var e events.Message
		if !ok || json.Unmarshal(text, &e) != nil || e.Type != events.ContainerEventType || !m.owns(e.Actor.Attributes) {
			return emit(raw)
		}
		return emit(watch.Placed(e, id, mgr.NodeName(id)))
	}
}
