package api

import (
	"net/http"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/raftstore/state"
)

// serviceUpdate is a decoded and checked request to update a service.
type serviceUpdate struct {
	ref      string
	version  uint64
	spec     api.ServiceSpec // extensions that are nil are kept
	authFrom string          // the credentials to keep if the spec has none
	rollback bool
	now      time.Time
}

func (a *API) updateService(w http.ResponseWriter, r *http.Request) error {
	u := serviceUpdate{ref: r.PathValue("id"), now: time.Now().UTC()}
	var sent wireSpec
	body, err := readJSON(w, r, &sent)
	if err != nil {
		return err
	}
	u.spec = api.ServiceSpec(sent)
	if err := parseUpdate(r, &u); err != nil {
		return err
	}
	if err := checkSpecUpdate(&u.spec); err != nil {
		return err
	}
	var warnings []string
	if !u.rollback {
		warnings = a.pin(r, &u.spec.ServiceSpec, u.spec.RegistryAuth)
	}
	answer, err := encode(swarm.ServiceUpdateResponse{Warnings: append(warnings, fieldWarnings(w)...)})
	if err != nil {
		return err
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := planServiceUpdate(v, u)
		return changes, outcome{http.StatusOK, answer}, err
	})
}

// checkSpecUpdate checks the spec of a service update and makes it canonical. Run
// is checked by the plan, because an update without it keeps the stored one.
func checkSpecUpdate(s *api.ServiceSpec) error {
	if err := checkSettings(&s.Settings); err != nil {
		return err
	}
	canonical(&s.ServiceSpec)
	// Swarm draws a new name for a nameless spec and then refuses the renaming.
	if s.Name == "" {
		return rpcUnimplemented("renaming services is not supported")
	}
	return validateService(&s.ServiceSpec)
}

func parseUpdate(r *http.Request, u *serviceUpdate) (err error) {
	if u.version, err = versionParam(r, "service"); err != nil {
		return err
	}
	if u.spec.RegistryAuth, err = registryAuth(r); err != nil {
		return err
	}
	params := r.URL.Query()
	switch u.authFrom = params.Get("registryAuthFrom"); u.authFrom {
	case "", swarm.RegistryAuthFromSpec, swarm.RegistryAuthFromPreviousSpec:
	default:
		return invalid("invalid registryAuthFrom: unsupported registryAuthFrom value '%s': allowed values are spec and previous-spec", u.authFrom)
	}
	switch rollback := params.Get("rollback"); rollback {
	case "", "none":
	case "previous":
		u.rollback = true
	default:
		return failed("unrecognized rollback option %s", rollback)
	}
	return nil
}

// planServiceUpdate makes the new spec, or on a rollback the previous one,
// the service's next revision.
func planServiceUpdate(v *state.View, u serviceUpdate) ([]state.Change, error) {
	old, err := FindService(v, u.ref)
	if err != nil {
		return nil, err
	}
	switch {
	case u.spec.Name != old.Spec.Name:
		return nil, rpcUnimplemented("renaming services is not supported")
	case modeName(u.spec.Mode) != modeName(old.Spec.Mode):
		return nil, rpcUnimplemented("service mode change is not allowed")
	}
	next := proposal{Service: *old, now: u.now}
	next.Spec, next.UpdateStatus = u.spec.ServiceSpec, nil
	if err := applySettings(v, &next.Service, u.spec.Settings); err != nil {
		return nil, err
	}
	if next.RegistryAuth, err = u.registryAuth(v, old); err != nil {
		return nil, err
	}
	if u.rollback {
		if err := next.toPrevious(v, u.ref, "manually requested rollback"); err != nil {
			return nil, err
		}
	}
	if u.version != old.Version.Index {
		return nil, outOfSequence()
	}
	if !u.rollback {
		if next.run, err = u.run(v, old); err != nil {
			return nil, err
		}
	}
	return next.accept(v, old)
}

func (u *serviceUpdate) registryAuth(v *state.View, old *state.Service) (string, error) {
	switch {
	case u.spec.RegistryAuth != "":
		return u.spec.RegistryAuth, nil
	case u.authFrom != swarm.RegistryAuthFromPreviousSpec:
		return old.RegistryAuth, nil
	case old.PreviousSpec == nil:
		return "", failed("service does not have a previous spec")
	}
	return previousAuth(v, old), nil
}

func previousAuth(v *state.View, s *state.Service) string {
	if r := v.Revision(s.ID, s.PreviousRevision); r != nil {
		return r.RegistryAuth
	}
	return ""
}
