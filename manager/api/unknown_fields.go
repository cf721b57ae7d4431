package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
)

// warningHeader reports ignored fields. Most of Docker's responses have no place
// for a warning in their body.
const warningHeader = "X-Shoal-Warning"

// maxFieldWarnings bounds the response headers and the log line of one request.
const maxFieldWarnings = 10

// WarnUnknownFields adds a warning header to the response for each non-empty
// field of body that was ignored when body was decoded into v.
func WarnUnknownFields(w http.ResponseWriter, body []byte, v any) {
	var document any
	if json.Unmarshal(body, &document) != nil {
		return // the caller has decoded body, so only a number can be out of range
	}
	s := fieldScanner{structs: map[reflect.Type]map[string]reflect.Type{}, unknown: map[string]bool{}}
	s.scan("", document, reflect.TypeOf(v))
	for i, path := range slices.Sorted(maps.Keys(s.unknown)) {
		if i == maxFieldWarnings {
			w.Header().Add(warningHeader, fmt.Sprintf("%d more unknown fields were ignored", len(s.unknown)-i))
			return
		}
		// Never include the value: it may be a secret.
		w.Header().Add(warningHeader, fmt.Sprintf("unknown field %+.200q was ignored", path))
	}
}

// LogUnknownFields logs the warnings that WarnUnknownFields added to w.
func LogUnknownFields(log *slog.Logger, w http.ResponseWriter, r *http.Request) {
	if warnings := fieldWarnings(w); len(warnings) > 0 {
		log.Warn("request contains fields that have no effect", "path", r.URL.Path, "warnings", warnings)
	}
}

func fieldWarnings(w http.ResponseWriter) []string {
	return slices.Clone(w.Header().Values(warningHeader))
}

// fieldScanner compares a JSON document with the Go type it was decoded into.
type fieldScanner struct {
	structs map[reflect.Type]map[string]reflect.Type // cache of fieldsOf
	unknown map[string]bool                          // dotted paths, without array indexes
}

func (s fieldScanner) scan(prefix string, value any, t reflect.Type) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if list, ok := value.([]any); ok && t.Kind() == reflect.Slice {
		for _, element := range list {
			s.scan(prefix, element, t.Elem())
		}
	}
	object, _ := value.(map[string]any)
	for name, member := range object {
		if field := s.memberType(t, name); field != nil {
			s.scan(prefix+name+".", member, field)
		} else if t.Kind() == reflect.Struct && !isEmptyJSON(member) {
			s.unknown[prefix+name] = true
		}
	}
}

// memberType returns the type of a map element or struct field, or nil.
func (s fieldScanner) memberType(t reflect.Type, name string) reflect.Type {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	if t.Kind() == reflect.Struct && s.structs[t] == nil {
		s.structs[t] = fieldsOf(t)
	}
	return s.structs[t][strings.ToLower(name)]
}

// fieldsOf returns the field types of a struct by lowercase JSON name.
func fieldsOf(t reflect.Type) map[string]reflect.Type {
	fields := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.IsExported() && name != "-" && (!f.Anonymous || name != "") {
			fields[strings.ToLower(cmp.Or(name, f.Name))] = f.Type
		}
	}
	return fields
}

// isEmptyJSON reports whether a client could have sent value for an unset field.
func isEmptyJSON(value any) bool {
	switch v := value.(type) {
	case []any:
		return len(v) == 0
	case map[string]any:
		for _, member := range v {
			if !isEmptyJSON(member) {
				return false
			}
		}
		return true
	}
	return value == nil || reflect.ValueOf(value).IsZero()
}
