package manager

import (
	"context"
	"net/http"
	"slices"
	"time"

	"shoal/internal/id"
	"shoal/manager/plan/audit"
	"shoal/raftstore/state"
)

// maxWhat bounds what one record lists.
const maxWhat = 50

type auditedKey struct{}

// audited notes who makes the requests that next answers.
func audited(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), auditedKey{}, r)))
	})
}

// recordOf starts the record of a request. It reads the caller late, because a login finds out who that is.
func recordOf(ctx context.Context) (_ state.Audit, isRequest bool) {
	r, isRequest := ctx.Value(auditedKey{}).(*http.Request)
	if !isRequest {
		return state.Audit{}, false
	}
	return state.Audit{ID: auditKey(time.Now()), Who: audit.Author(r.WithContext(ctx)), Call: r.Method + " " + r.URL.Path}, true
}

func auditKey(at time.Time) string {
	return at.UTC().Format("20060102T150405.000000000Z") + "-" + id.New()[:4]
}

// signed returns a plan that leaves, with its changes, who made them. What the
// cluster does by itself has no author.
func (s apiStore) signed(ctx context.Context, plan func(*state.View) ([]state.Change, error)) (signed func(*state.View) ([]state.Change, error), said func()) {
	started, ok := recordOf(ctx)
	if !ok {
		return plan, func() {}
	}
	var record *state.Audit
	signed = func(v *state.View) ([]state.Change, error) {
		record = nil
		changes, err := plan(v)
		if err != nil || !slices.ContainsFunc(changes, hasEffect) {
			return changes, err
		}
		record = new(started)
		record.What = whatOf(v, changes)
		audit.Describe(v, record, changes)
		return append(append(slices.Clip(changes), state.Put(record)), surplus(v)...), nil
	}
	return signed, func() {
		if record != nil {
			s.log.Info("changed", "component", "audit", "who", record.Who, "call", record.Call, "what", record.What)
		}
	}
}

// hasEffect is false for the stored response to a request, which is all that a refusal writes.
func hasEffect(c state.Change) bool { return c.Kind() != state.KindRequest }

// whatOf names what changes, without what it becomes.
func whatOf(v *state.View, changes []state.Change) (what []string) {
	for _, c := range changes {
		switch c.Kind() {
		case state.KindRequest, state.KindAudit, state.KindRevision, state.KindStackRevision, state.KindKeptInputs, state.KindReleaseContent, state.KindUsedIDToken:
			continue // these come with others
		default:
		}
		if len(what) == maxWhat {
			return append(what, "…")
		}
		verb := "put "
		if c.Object() == nil {
			verb = "remove "
		}
		text := verb + string(c.Kind())
		if c.Kind() != state.KindCluster { // there is one
			text += " " + c.Name(v)
		}
		what = append(what, text)
	}
	return what
}

// surplus removes the oldest when there are too many.
func surplus(v *state.View) (changes []state.Change) {
	over := v.AuditCount() + 1 - audit.MaxRecords
	for a := range v.Audits() {
		if len(changes) >= over {
			break
		}
		changes = append(changes, state.Delete(state.KindAudit, a.ID))
	}
	return changes
}

// record notes something that was given to somebody without a change of the state.
func (s apiStore) record(ctx context.Context, what string) error {
	started, ok := recordOf(ctx)
	if !ok {
		return nil
	}
	s.log.Info("given", "component", "audit", "who", started.Who, "call", started.Call, "what", what)
	return s.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		record := started
		record.What = []string{what}
		audit.Describe(v, &record, nil)
		return append(surplus(v), state.Put(&record)), nil
	})
}
