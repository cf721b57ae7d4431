package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"

	"shoal/api"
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
