package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/raftstore/state"
)

// wireSpec decodes the spec of a service on one of Docker's routes.
type wireSpec api.ServiceSpec

// UnmarshalJSON reads Docker's spec as if nothing stood beside it, so that what
// is wrong with it has Docker's words.
func (w *wireSpec) UnmarshalJSON(text []byte) error {
	if err := json.Unmarshal(text, &w.ServiceSpec); err != nil {
		return err
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return err
	}
	settings := reflect.ValueOf(&w.Settings).Elem()
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(members)) {
		is := func(field string) bool { return strings.EqualFold(field, name) }
		if is("Run") {
			errs = append(errs, strictly(members[name], &w.Run))
		} else if field := settings.FieldByNameFunc(is); field.IsValid() {
			errs = append(errs, strictly(members[name], field.Addr().Interface()))
		}
	}
	if members["RegistryAuth"] != nil {
		errs = append(errs, errors.New("field RegistryAuth is for stacks: send the X-Registry-Auth header instead"))
	}
	return errors.Join(errs...)
}

// strictly decodes one of shoal's own fields and rejects unknown fields
// inside it.
func strictly(text []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(v)
}

// withRun adds to a service what its specs in Docker's form cannot say.
func withRun(v *state.View, s *state.Service, out swarm.Service) any {
	run, previous, settings := v.RunOf(s), v.PreviousRunOf(s), s.Settings()
	if run == nil && previous == nil && reflect.ValueOf(settings).IsZero() {
		return &out
	}
	w := api.Service{Service: out, Spec: api.ServiceSpec{ServiceSpec: out.Spec, Run: run, Settings: settings}}
	if out.PreviousSpec != nil {
		w.PreviousSpec = &api.ServiceSpec{ServiceSpec: *out.PreviousSpec, Run: previous}
	}
	return &w
}

// show is present for clients that know Run.
func (j *taskJoin) show(t *state.Task) any {
	out := j.present(t)
	r := j.revision(t.ServiceID, t.Revision)
	if r == nil || r.Run == nil {
		return &out
	}
	return &api.Task{Task: out, Spec: api.TaskSpec{TaskSpec: out.Spec, Run: r.Run}}
}

// canonicalRun gives equal run specs one form; one that says nothing is none.
func canonicalRun(r *runspec.Spec) *runspec.Spec {
	if r == nil {
		return nil
	}
	dropEmpty(reflect.ValueOf(r).Elem())
	for i := range r.Devices {
		d := &r.Devices[i]
		d.PathInContainer = cmp.Or(d.PathInContainer, d.PathOnHost)
		d.CgroupPermissions = cmp.Or(d.CgroupPermissions, "rwm")
	}
	for i, port := range r.ExposedPorts {
		if !strings.Contains(port, "/") {
			r.ExposedPorts[i] = port + "/tcp"
		}
	}
	if reflect.ValueOf(*r).IsZero() {
		return nil
	}
	return r
}

// run is the run spec that an update leaves the service with. One that the
// request does not mention is kept: Docker's clients never do.
func (u *serviceUpdate) run(v *state.View, old *state.Service) (*runspec.Spec, error) {
	if u.spec.Run != nil {
		run := canonicalRun(u.spec.Run)
		return run, validateRun(run, &u.spec.ServiceSpec)
	}
	kept := withoutStaleImage(v.RunOf(old), old.Spec, u.spec.ServiceSpec)
	if err := validateRun(kept, &u.spec.ServiceSpec); err != nil {
		return nil, fmt.Errorf(`%w; the request omits Run, so the existing settings apply: change them with "shoal service update"`, err)
	}
	return kept, nil
}

// withoutStaleImage is a run spec that is kept. The id in it is of the image that
// the service had: with another image it would hide that one.
func withoutStaleImage(kept *runspec.Spec, before, after swarm.ServiceSpec) *runspec.Spec {
	was, is := before.TaskTemplate.ContainerSpec, after.TaskTemplate.ContainerSpec
	if kept == nil || kept.ImageID == "" || was != nil && is != nil && was.Image == is.Image {
		return kept
	}
	run := *kept
	run.ImageID = ""
	return canonicalRun(&run)
}
