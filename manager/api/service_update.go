package api

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

func (a *API) updateService(w http.ResponseWriter, r *http.Request, sent wireSpec, body []byte) error {
	plan, err := a.planUpdate(w, r, sent)
	if err != nil {
		return err
	}
	return a.commit(w, r, body, plan)
}

// checkServiceUpdate responds as updateService would, but changes nothing.
func (a *API) checkServiceUpdate(w http.ResponseWriter, r *http.Request, sent wireSpec, _ []byte) error {
	plan, err := a.planUpdate(w, r, sent)
	if err != nil {
		return err
	}
	var out outcome
	err = a.preview(r.Context(), func(v *state.View) (changes []state.Change, err error) {
		changes, out, err = plan(v)
		return changes, err
	})
	if err == nil {
		writeBody(w, out.status, out.body)
	}
	return err
}

func (a *API) planUpdate(w http.ResponseWriter, r *http.Request, sent wireSpec) (writePlan, error) {
	u := control.ServiceUpdate{Ref: r.PathValue("id"), Now: time.Now().UTC()}
	u.Spec = api.ServiceSpec(sent)
	if err := parseUpdate(r, &u); err != nil {
		return nil, err
	}
	u.FromScratch = u.Spec.TaskTemplate.Runtime == "" // the stored spec always has it
	if err := validate.CheckSpecUpdate(&u.Spec); err != nil {
		return nil, err
	}
	var warnings []string
	var refusal error
	if u.Rollback {
		refusal = a.checkServiceImage(r.Context(), u.Ref, 0)
	} else {
		warnings = a.prepareService(r, &u.Spec)
	}
	warnings = append(warnings, fieldWarnings(w)...)
	u.Version = control.EquivalentVersion(a.config.Store.View(), u.Ref, u.Version)
	return func(v *state.View) ([]state.Change, outcome, error) {
		response := swarm.ServiceUpdateResponse{Warnings: slices.Clone(warnings)}
		u.Warn = func(text string) { response.Warnings = append(response.Warnings, text) }
		changes, err := control.PlanServiceUpdate(v, u)
		if err = cmp.Or(err, refusal); err != nil {
			return nil, outcome{}, err
		}
		if u.Rollback {
			response.Warnings = append(response.Warnings, rollbackWarnings(v, changes)...)
		}
		answer, err := encode(response)
		return changes, outcome{http.StatusOK, answer}, err
	}, nil
}

func parseUpdate(r *http.Request, u *control.ServiceUpdate) (err error) {
	if u.Version, err = versionParam(r, "service"); err != nil {
		return err
	}
	if u.Spec.RegistryAuth, err = registryAuth(r); err != nil {
		return err
	}
	params := r.URL.Query()
	switch u.AuthFrom = params.Get("registryAuthFrom"); u.AuthFrom {
	case "", swarm.RegistryAuthFromSpec, swarm.RegistryAuthFromPreviousSpec:
	default:
		return apierr.Invalid("invalid registryAuthFrom: unsupported registryAuthFrom value '%s': allowed values are spec and previous-spec", u.AuthFrom)
	}
	switch rollback := params.Get("rollback"); rollback {
	case "", "none":
	case "previous":
		u.Rollback = true
	default:
		return apierr.Failed("unrecognized rollback option %s", rollback)
	}
	return nil
}

// steer answers with the service's update status, as the request leaves it.
func (a *API) steer(how control.Steering) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		ref, now := r.PathValue("id"), time.Now().UTC()
		return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
			s, err := query.FindService(v, ref)
			if err != nil {
				return nil, outcome{}, err
			}
			changes, err := how(v, s, now)
			if err != nil {
				return nil, outcome{}, err
			}
			for _, c := range changes {
				if changed, ok := c.Object().(*state.Service); ok && changed.ID == s.ID {
					s = changed
				}
			}
			warning := strings.Join(rollbackWarnings(v, changes), "; ")
			answer, err := encode(api.UpdateResponse{UpdateStatus: s.UpdateStatus, Warning: warning})
			return changes, outcome{http.StatusOK, answer}, err
		})
	}
}

// rollbackWarnings returns the warnings for the services that changes roll back.
func rollbackWarnings(v *state.View, changes []state.Change) (warnings []string) {
	for _, c := range changes {
		if s, ok := c.Object().(*state.Service); ok && query.Deref(s.UpdateStatus).State == swarm.UpdateStateRollbackStarted {
			warnings = append(warnings, control.RollbackWarnings(v, v, s)...)
			warnings = append(warnings, control.RestartRollbackWarnings(v, s)...)
		}
	}
	return warnings
}

func (a *API) rollBackService(w http.ResponseWriter, r *http.Request) error {
	var to uint64
	if given := r.URL.Query().Get("to"); given != "" {
		n, err := strconv.ParseUint(given, 10, 64)
		if err != nil || n == 0 {
			return apierr.Invalid("invalid revision '%s': must be a positive integer", given)
		}
		to = n
	}
	refusal := a.checkServiceImage(r.Context(), r.PathValue("id"), to)
	return a.steer(func(v *state.View, s *state.Service, now time.Time) ([]state.Change, error) {
		changes, err := control.RollBack(to)(v, s, now)
		return changes, cmp.Or(err, refusal)
	})(w, r)
}
