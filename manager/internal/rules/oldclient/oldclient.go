// Package oldclient keeps a client from clearing the fields that it does not know.
//
// Such a client reads an object into its own types and sends it back, or deploys a file whose newer keys it skips.
// The level tags say which fields those are.
package oldclient

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/jsonfield"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// Request is what a client has sent.
type Request struct {
	Header http.Header
	Body   any // decoded; nil if there is none
}

// lastLevelWithoutHeader is that of version 1.0.0.
const lastLevelWithoutHeader = 3

// statedLevel returns the level that the client is known to have.
func (r Request) statedLevel() int {
	level, err := strconv.Atoi(r.Header.Get(api.LevelHeader))
	agent := r.Header.Get("User-Agent")
	switch {
	case err == nil:
		return level
	case strings.HasPrefix(agent, "shoal/0.1."):
		return 1
	case strings.HasPrefix(agent, "shoal/0.2."):
		return 2
	}
	switch body := r.Body.(type) {
	case *ingress.StoredSettings:
		return max(body.Level, lastLevelWithoutHeader)
	case *stackspec.Deploy, *appspec.Deploy:
		if !strings.HasPrefix(agent, "shoal") { // another program has written this spec, and not read it
			return state.Level
		}
	}
	return lastLevelWithoutHeader
}

// mayHaveDropped reports whether the body has fields of a level or above, and sets none of them.
func (r Request) mayHaveDropped(level int) bool {
	newer := slices.DeleteFunc(taggedFields(reflect.TypeOf(r.Body)), func(f field) bool { return f.level < level })
	return len(newer) > 0 && !slices.ContainsFunc(newer, func(f field) bool { return f.IsSet(r.Body) })
}

type field struct {
	jsonfield.Field
	level int
}

func taggedFields(t reflect.Type) (fields []field) {
	for _, f := range jsonfield.List(t) {
		if level, err := strconv.Atoi(f.Tag.Get("level")); err == nil {
			fields = append(fields, field{f, level})
		}
	}
	return fields
}

//nolint:gochecknoglobals // a constant table
var specFields = sync.OnceValue(func() []field { return taggedFields(reflect.TypeFor[specs]()) })

// Check refuses changes that clear a field above the level of the request's client. A rollback may clear any.
func Check(v *state.View, r Request, changes []state.Change) error {
	if r.statedLevel() >= state.Level || r.Body == nil || query.IsRollback(v, changes) {
		return nil
	}
	for _, c := range changes {
		before, after := specsOf(v, c, changes)
		if f := r.droppedField(before, after); f != nil {
			_, path, _ := strings.Cut(f.Path, ".")
			remedy := "upgrade the client"
			if isCLI := strings.HasPrefix(r.Header.Get("User-Agent"), "shoal/"); !isCLI {
				remedy += fmt.Sprintf(", or send the header '%s: %d' to confirm", api.LevelHeader, f.level)
			}
			return apierr.Precondition("%s has the setting %s, which this client does not know and would remove: %s", describe(v, c), path, remedy)
		}
	}
	return nil
}

func (r Request) droppedField(before, after specs) *field {
	if before == (specs{}) {
		return nil
	}
	known := r.statedLevel()
	for i := range specFields() {
		if f := &specFields()[i]; f.level > known && f.IsCleared(&before, &after) && r.mayHaveDropped(f.level) {
			return f
		}
	}
	return nil
}

func describe(v *state.View, c state.Change) string {
	switch o := c.Object().(type) {
	case *state.Cluster:
		return "the cluster"
	case *state.StackRevision:
		return "stack " + o.Stack
	case *state.ReleaseContent:
		return "release " + o.Release
	}
	return string(c.Kind()) + " " + c.Name(v)
}
