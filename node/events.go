package node

import (
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"github.com/docker/docker/api/types/events"

	"shoal/internal/limit"
	"shoal/manager"
	"shoal/manager/watch"
)

// eventWriter joins streams of events, a line of JSON each, into one answer.
type eventWriter struct {
	mu      sync.Mutex
	w       http.ResponseWriter
	control *http.ResponseController
	started bool
}

func (e *eventWriter) write(event any) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.started {
		e.started = true
		e.w.Header().Set("Content-Type", "application/json")
	}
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
