package manager

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/manager/plan/audit"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

const (
	pathAudit = "/rpc/audit"
	// maxWaitingAccesses wait in memory while the log cannot be written.
	maxWaitingAccesses = 1000
	maxAccessBytes     = 64 << 10
	// sameAccess is for how long a repetition gets no record, because port-forward makes a request for each connection.
	sameAccess = time.Minute
)

// accessLog adds accesses to containers and their logs to the audit log in the background, so that they need no quorum.
type accessLog struct {
	*local
	client  *http.Client // reaches other managers
	waiting chan queuedAccess
}

// queuedAccess is the record of an attempt, or the one that replaces it after a success.
type queuedAccess struct {
	record state.Audit
	key    accessKey
}

// accessKey is the same for an attempt, its success and their repetitions.
type accessKey struct{ who, action string }

// isAttempt relies on the rule that only an access that has succeeded appears in timelines.
func isAttempt(record state.Audit) bool { return record.Topic == "" }

// RecordAccess audits an attempt to access a container, without waiting. Calling succeeded replaces that with record,
// which has Who, Call, Topic and an Action. The container completes both attempt and the Action, such as
// "tried to run psql in" and "ran psql in".
func (m *Manager) RecordAccess(record state.Audit, attempt, container string) (succeeded func()) {
	v := m.store.View()
	if place, err := query.Locate(v, container); err == nil && place.Task != nil {
		container = query.TaskName(v, place.Task)
		record.Service = v.NameOf(state.KindService, place.Task.ServiceID)
		if stack, hasOwner := rbac.StackOf(v, place.Task); hasOwner {
			record.Stacks = []string{stack}
		}
	}
	record.Action += " container " + container
	done := newAccess(record)
	attempt += " container " + container
	tried := done
	tried.record = state.Audit{ID: done.record.ID, At: done.record.At, Who: record.Who, Call: record.Call, Action: attempt, What: []string{attempt}}
	m.accesses.queue(tried)
	return func() { m.accesses.queue(done) }
}

func newAccess(record state.Audit) queuedAccess {
	record.At = time.Now().UTC().Round(0)
	record.ID = auditKey(record.At)
	record.What = []string{record.Action}
	return queuedAccess{record: record, key: accessKey{who: record.Who, action: record.Action}}
}

// add queues a record of something that has happened. It has Who, Call, Topic and Action.
func (l *accessLog) add(record state.Audit) { l.queue(newAccess(record)) }

func (l *accessLog) queue(a queuedAccess) {
	l.log.Info("accessed", "component", "audit", "who", a.record.Who, "call", a.record.Call, "what", a.record.Action)
	select {
	case l.waiting <- a:
	default:
		l.log.Warn("too many accesses are waiting for the audit log; this one is only in the daemon's log", "component", "audit")
	}
}

func (l *accessLog) run(ctx context.Context) error {
	recent := recentAccesses{}
	for {
		select {
		case <-ctx.Done():
			return nil
		case a := <-l.waiting:
			if record, isNew := recent.add(a); isNew {
				l.deliver(ctx, record)
			}
		}
	}
}

// recentAccesses has the records of the last sameAccess.
type recentAccesses map[accessKey]state.Audit

// add returns the record to store, unless a is a repetition. A success takes the place of the recorded attempt.
func (recent recentAccesses) add(a queuedAccess) (_ state.Audit, isNew bool) {
	record := a.record
	maps.DeleteFunc(recent, func(_ accessKey, old state.Audit) bool { return record.At.Sub(old.At) >= sameAccess })
	if earlier, isRepeated := recent[a.key]; isRepeated {
		if isAttempt(record) || !isAttempt(earlier) {
			return record, false
		}
		record.ID = earlier.ID
	}
	recent[a.key] = record
	return record, true
}

// deliver retries until the record is stored.
func (l *accessLog) deliver(ctx context.Context, record state.Audit) {
	for {
		err := l.send(ctx, record)
		if err == nil || backoff.Pause(ctx, time.Second) != nil {
			return
		}
	}
}

func (l *accessLog) send(ctx context.Context, record state.Audit) error {
	ctx, cancel := context.WithTimeout(ctx, noderpc.CallTime)
	defer cancel()
	switch leader, addr, _ := l.store.Leader(); leader {
	case "":
		return raftstore.ErrNotLeader
	case l.nodeID:
		return l.save(ctx, record)
	default:
		return noderpc.Send(ctx, l.client.Do, noderpc.Post(addr, pathAudit, record))
	}
}

// receive stores the record of another manager.
func (l *accessLog) receive(_ http.ResponseWriter, r *http.Request) error {
	var record state.Audit
	if err := json.NewDecoder(io.LimitReader(r.Body, maxAccessBytes)).Decode(&record); err != nil || record.ID == "" {
		return apierr.Invalid("invalid audit record")
	}
	return l.save(r.Context(), record)
}

func (l *accessLog) save(ctx context.Context, record state.Audit) error {
	return l.store.Update(ctx, func(v *state.View) ([]state.Change, error) { return planAccess(v, record), nil })
}

func planAccess(v *state.View, record state.Audit) []state.Change {
	stored, isStored := v.Object(state.KindAudit, record.ID).(*state.Audit)
	isDuplicate := isStored && (isAttempt(record) || slices.Equal(stored.What, record.What))
	if isDuplicate { // the response to an earlier delivery was lost
		return nil
	}
	if isStored {
		record.Meta = stored.Meta
		return []state.Change{state.Put(&record)}
	}
	if accesses := audit.Accesses(v); len(accesses) >= audit.MaxAccesses {
		return []state.Change{state.Delete(state.KindAudit, accesses[0].ID), state.Put(&record)}
	}
	return append(surplus(v), state.Put(&record))
}
