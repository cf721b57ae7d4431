package api

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"shoal/api/failure"
	"shoal/api/notify"
	"shoal/api/rollout"
	"shoal/core/taskstate"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/remote/failurelog"
	"shoal/raftstore/state"
)

func (a *API) addNotifyRoutes(add func(method, pattern string, h handler)) {
	add("GET", failure.Path, reader(a, listFailures))
	add("GET", "/shoal/v1/services/{id}/failure", reader(a, a.serviceFailure))
	add("GET", notify.Path, reader(a, func(v *state.View, _ *http.Request) ([]notify.Destination, error) {
		return query.Destinations(v), nil
	}))
	add("POST", notify.Path, withBody(a.addDestination))
	add("DELETE", notify.Path+"/{name}", a.changer(control.PlanDestinationRemoval))
	add("POST", notify.Path+"/{name}/test", a.withView(a.testDestination))
}

func listFailures(v *state.View, r *http.Request) (failure.History, error) {
	limit, errLimit := countParam(r, "limit")
	withLogs, errLogs := boolParam(r, "logs")
	if err := cmp.Or(errLimit, errLogs); err != nil {
		return failure.History{}, err
	}
	q := failure.Query{Service: r.FormValue("service"), Stack: r.FormValue("stack"), Task: r.FormValue("task"), Limit: limit, Logs: withLogs}
	return query.Failures(v, q, time.Now())
}

// serviceFailure reads from the task's node, because an update that is stuck has no record in the history.
func (a *API) serviceFailure(v *state.View, r *http.Request) (failure.Cause, error) {
	var since time.Time
	if text := r.FormValue("since"); text != "" && since.UnmarshalText([]byte(text)) != nil {
		return failure.Cause{}, apierr.Invalid("invalid since %q: use a time such as 2006-01-02T15:04:05Z", text)
	}
	s, err := query.FindService(v, pathRef(r))
	if err != nil {
		return failure.Cause{}, err
	}
	t := query.LastTask(v, s.ID, since)
	if t == nil {
		return failure.Cause{}, nil
	}
	if isServing := t.Status.Available() && t.Desired == taskstate.Running && !v.Stranded(t) && s.RoleOf(t) != rollout.Retired; isServing {
		return failure.Cause{}, nil
	}
	return failure.Cause{
		TaskID: t.ID, Task: query.SlotName(s.Spec.Name, t), Message: cmp.Or(t.Status.Err, t.Status.NotReady, t.Status.Message),
		Logs: failurelog.Read(r.Context(), a.config.Tail, v.Whole(), t), // the caller's view lacks the values to hide
	}, nil
}

func (a *API) addDestination(w http.ResponseWriter, r *http.Request, spec notify.Spec, body []byte) error {
	if err := spec.Validate(); err != nil {
		return apierr.Invalid("%v", err)
	}
	plan := func(v *state.View) ([]state.Change, error) { return control.PlanDestination(v, spec) }
	refused := a.preview(r.Context(), plan)
	if refused == nil {
		refused = a.sendTest(r.Context(), spec)
	}
	// A repeated request finds the name taken, but commit responds with its first outcome.
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := plan(v)
		return changes, outcome{status: http.StatusOK}, cmp.Or(refused, err)
	})
}

func (a *API) testDestination(w http.ResponseWriter, r *http.Request, v *state.View) error {
	d, err := query.FindDestination(v, pathRef(r))
	if err != nil {
		return err
	}
	if err := a.sendTest(r.Context(), d.Spec); err != nil {
		return err
	}
	w.WriteHeader(http.StatusOK)
	return nil
}

func (a *API) sendTest(ctx context.Context, spec notify.Spec) error {
	if a.config.TestDestination == nil {
		return apierr.NotImplemented("this manager cannot send notifications")
	}
	if err := a.config.TestDestination(ctx, spec); err != nil {
		return apierr.Invalid("destination %s did not accept the test message: %v; check its URL and secret", spec.Name, err)
	}
	return nil
}
