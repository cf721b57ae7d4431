package api

import (
	"bytes"
	"context"
	"iter"
	"net/http"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

func (a *API) listServices(w http.ResponseWriter, r *http.Request, v *state.View) error {
	f, err := parseFilters(r, "id", "label", "mode", "name", "runtime")
	if err != nil {
		return err
	}
	withStatus, err := boolParam(r, "status")
	if err != nil {
		return err
	}
	return writeArray(w, func(buf *bytes.Buffer) iter.Seq[error] {
		return a.cache.items(buf, v, query.ServicesFiltered(v, f), withStatus)
	})
}

func (a *API) inspectService(w http.ResponseWriter, r *http.Request, v *state.View) error {
	defaults, err := boolParam(r, "insertDefaults")
	if err != nil {
		return err
	}
	s, err := query.FindService(v, r.PathValue("id"))
	if err != nil {
		return err
	}
	out := query.PresentService(s)
	out.UpdateStatus = query.JobUpdateStatus(v, s)
	if defaults {
		out.Spec = query.InsertDefaults(out.Spec, s.Routed())
	}
	return writeJSON(w, query.WithVerdict(v, s, out))
}

func (a *API) createService(w http.ResponseWriter, r *http.Request, sent wireSpec, body []byte) error {
	auth, err := registryAuth(r)
	if err != nil {
		return err
	}
	spec := api.ServiceSpec(sent)
	spec.RegistryAuth = auth
	names := []string{spec.Name}
	if spec.Name == "" {
		names = control.RandomNames()
		spec.Name = names[0]
	}
	if err := validate.CheckSpec(&spec); err != nil {
		return err
	}
	serviceID, now := id.New(), time.Now().UTC()
	warnings := a.prepareService(r, &spec)
	answer, err := encode(swarm.ServiceCreateResponse{ID: serviceID, Warnings: append(warnings, fieldWarnings(w)...)})
	if err != nil {
		return err
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := control.PlanServiceCreate(v, serviceID, spec, names, now)
		return changes, outcome{http.StatusCreated, answer}, err
	})
}

// prepareService does the I/O that admission depends on, and returns the spec's warnings.
func (a *API) prepareService(r *http.Request, spec *api.ServiceSpec) []string {
	warnings := a.pin(r, &spec.ServiceSpec, spec.RegistryAuth)
	a.config.RefreshVolumes(r.Context(), volumeNames(&spec.ServiceSpec))
	v := a.config.Store.View()
	proposed := query.Deref(v.ServiceByName(spec.Name))
	proposed.Spec = spec.ServiceSpec
	proposed.SetSettings(spec.Settings)
	return slices.Concat(warnings, validate.LabelWarnings(spec), control.Warnings(v, spec), control.RouteWarnings(v, &proposed),
		a.unknownPeers(r.Context(), spec))
}

// unknownPeers warns of the services in a network policy that the caller cannot find.
func (a *API) unknownPeers(ctx context.Context, spec *api.ServiceSpec) (warnings []string) {
	if spec.NetworkPolicy == nil {
		return nil
	}
	visible, err := a.config.Linearizable(ctx)
	if err != nil {
		return nil // the write fails too
	}
	for _, rule := range slices.Concat(spec.NetworkPolicy.Ingress.Allow, spec.NetworkPolicy.Egress.Allow) {
		if rule.Service != "" && rule.Service != spec.Name && visible.ServiceByName(rule.Service) == nil {
			warnings = append(warnings, "the network policy names the service "+rule.Service+", which 'shoal service ls' does not list")
		}
	}
	return warnings
}
