package manager

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"time"

	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/noderpc"
	"shoal/manager/internal/rules/audit"
	"shoal/manager/query"
	"shoal/manager/rbac"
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
	waiting chan state.Audit
}

// RecordAccess audits an access to a container without waiting. The record has Who, Call, Topic and an Action
// that the container completes, such as "ran psql in".
func (m *Manager) RecordAccess(record state.Audit, container string) {
	v := m.store.View()
	if place, err := query.Locate(v, container); err == nil && place.Task != nil {
		container = query.TaskName(v, place.Task)
		record.Service = v.NameOf(state.KindService, place.Task.ServiceID)
		if stack, hasOwner := rbac.StackOf(v, place.Task); hasOwner {
			record.Stacks = []string{stack}
		}
	}
	record.Action += " container " + container
	m.accesses.add(record)
}

// add queues a record that has Who, Call and Action.
func (l *accessLog) add(record state.Audit) {
	record.At = time.Now().UTC().Round(0)
	record.ID = auditKey(record.At)
	record.What = []string{record.Action}
	l.log.Info("accessed", "component", "audit", "who", record.Who, "call", record.Call, "what", record.Action)
	select {
	case l.waiting <- record:
	default:
		l.log.Warn("too many accesses are waiting for the audit log; this one is only in the daemon's log", "component", "audit")
	}
}

func (l *accessLog) run(ctx context.Context) error {
	recordedAt := map[[2]string]time.Time{}
	for {
		var record state.Audit
		select {
		case <-ctx.Done():
			return nil
		case record = <-l.waiting:
		}
		maps.DeleteFunc(recordedAt, func(_ [2]string, at time.Time) bool { return record.At.Sub(at) >= sameAccess })
		key := [2]string{record.Who, record.Action}
		if _, isRepeated := recordedAt[key]; !isRepeated {
			recordedAt[key] = record.At
			l.deliver(ctx, record)
		}
	}
}

// deliver retries until the record is stored, or the leader turns out to be too old for it.
func (l *accessLog) deliver(ctx context.Context, record state.Audit) {
	for {
		err := l.send(ctx, record)
		if err == nil || noderpc.IsUnsupported(err) || backoff.Pause(ctx, time.Second) != nil {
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
	if v.Object(state.KindAudit, record.ID) != nil { // the response to an earlier attempt was lost
		return nil
	}
	if !v.HasLevel(state.LevelTimeline) {
		record = state.Audit{ID: record.ID, Who: record.Who, Call: record.Call, What: record.What}
	}
	if accesses := audit.Accesses(v); len(accesses) >= audit.MaxAccesses {
		return []state.Change{state.Delete(state.KindAudit, accesses[0].ID), state.Put(&record)}
	}
	return append(surplus(v), state.Put(&record))
}
