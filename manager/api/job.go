package api

import (
	"net/http"
	"time"

	"shoal/api/jobspec"
	"shoal/internal/id"
	"shoal/manager/plan/query"
	"shoal/manager/task/cron"
	"shoal/raftstore/state"
)

func (a *API) addJobRoutes(add func(method, pattern string, h handler)) {
	add("GET", "/shoal/v1/jobs", a.withView(a.listJobs))
	add("GET", "/shoal/v1/jobs/{id}/runs", inspector(a, query.FindJob, func(v *state.View, s *state.Service) []jobspec.Run {
		return cron.History(v, s, time.Now())
	}))
	add("GET", "/shoal/v1/jobs/{id}/runs/{run}", objectReader(a, query.FindJob, func(r *http.Request, v *state.View, s *state.Service) (jobspec.Run, error) {
		return cron.FindRun(v, s, r.PathValue("run"), time.Now())
	}))
	add("POST", "/shoal/v1/jobs/{id}/runs", a.runJob)
	add("POST", "/shoal/v1/jobs/{id}/stop", a.changeJob(func(v *state.View, s *state.Service, r *http.Request) ([]state.Change, error) {
		return cron.PlanStop(v, s, r.URL.Query().Get("run"), time.Now())
	}))
	add("POST", "/shoal/v1/jobs/{id}/pause", a.changeJob(func(v *state.View, s *state.Service, _ *http.Request) ([]state.Change, error) {
		return cron.PlanPause(v, s, true, time.Now())
	}))
	add("POST", "/shoal/v1/jobs/{id}/resume", a.changeJob(func(v *state.View, s *state.Service, _ *http.Request) ([]state.Change, error) {
		return cron.PlanPause(v, s, false, time.Now())
	}))
}

func (a *API) listJobs(w http.ResponseWriter, _ *http.Request, v *state.View) error {
	jobs := []jobspec.Job{}
	for s := range v.Services() {
		if query.IsJob(s.Spec.Mode) {
			jobs = append(jobs, cron.Describe(v, s, time.Now()))
		}
	}
	return writeJSON(w, jobs)
}

func (a *API) changeJob(plan func(*state.View, *state.Service, *http.Request) ([]state.Change, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
			s, err := query.FindJob(v, r.PathValue("id"))
			if err != nil {
				return nil, outcome{}, err
			}
			changes, err := plan(v, s, r)
			return changes, outcome{status: http.StatusOK}, err
		})
	}
}

func (a *API) runJob(w http.ResponseWriter, r *http.Request) error {
	runID := id.New()
	return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
		s, err := query.FindJob(v, r.PathValue("id"))
		if err != nil {
			return nil, outcome{}, err
		}
		changes, run, err := cron.PlanRun(v, s, runID, time.Now())
		if err != nil {
			return nil, outcome{}, err
		}
		response, err := encode(run)
		return changes, outcome{http.StatusCreated, response}, err
	})
}
