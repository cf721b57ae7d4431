package engineproxy

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types"

	"shoal/api"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
)

// SupportedVersions returns the API versions in which every route works: those that
// both shoal and the engine accept.
func (e *Proxy) SupportedVersions(ctx context.Context) VersionRange {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	v := e.apiVersions(ctx)
	if v.Max == "" || newer(v.Max, api.MaxVersion) {
		v.Max = api.MaxVersion
	}
	if newer(api.MinVersion, v.Min) {
		v.Min = api.MinVersion
	}
	return v
}

// newer reports whether API version a comes after b.
func newer(a, b string) bool {
	parse := func(s string) (major, minor int) {
		first, second, _ := strings.Cut(s, ".")
		major, _ = strconv.Atoi(first)
		minor, _ = strconv.Atoi(second)
		return major, minor
	}
	majorA, minorA := parse(a)
	majorB, minorB := parse(b)
	return majorA > majorB || majorA == majorB && minorA > minorB
}

// Version is the engine's, with the API versions that this socket speaks.
func (e *Proxy) Version(w http.ResponseWriter, r *http.Request) {
	answer := map[string]json.RawMessage{}
	if err := e.Get(r.Context(), "/version", &answer); err != nil {
		httperr.WriteStatus(w, http.StatusServiceUnavailable, err)
		return
	}
	supported := e.SupportedVersions(r.Context())
	answer["ApiVersion"], answer["MinAPIVersion"] = quote(supported.Max), quote(supported.Min)
	var components []types.ComponentVersion // docker version prints these
	if json.Unmarshal(answer["Components"], &components) == nil {
		for _, c := range components {
			if c.Name == "Engine" && c.Details != nil {
				c.Details["ApiVersion"], c.Details["MinAPIVersion"] = supported.Max, supported.Min
			}
		}
		answer["Components"], _ = json.Marshal(components) // strings always encode
	}
	wire.WriteJSON(w, answer)
}

func quote(s string) json.RawMessage {
	text, _ := json.Marshal(s) // a string never fails
	return text
}
