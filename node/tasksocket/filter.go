package tasksocket

import (
	"context"
	"net/http"
	"slices"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"

	"shoal/api"
	"shoal/api/route"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	managerapi "shoal/manager/api"
)

type localEventsKey struct{}

// LocalEvents reports whether a request must get container events of this node only, as on
// Swarm. Agents that run on every node follow each container that they see starting.
func LocalEvents(ctx context.Context) bool { return ctx.Value(localEventsKey{}) != nil }

func withLocalEvents(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), localEventsKey{}, true)))
	})
}

// readOnly allows the requests of discovery and monitoring tools, and hides every sensitive value but labels.
// Allowing every GET would expose join tokens, backups, and the files and processes of containers.
func readOnly(next http.Handler) http.Handler {
	handlers := map[string]http.Handler{
		"/events":               redactedEvents(next),
		"/system/df":            redacted[types.DiskUsage](next),
		"/networks":             redacted[[]network.Summary](next),
		"/networks/{id}":        redacted[network.Inspect](next),
		"/volumes":              redacted[volume.ListResponse](next),
		"/volumes/{id}":         redacted[volume.Volume](next),
		"/services":             redacted[[]api.Service](next),
		"/services/{id}":        redacted[api.Service](next),
		"/tasks":                redacted[[]api.Task](next),
		"/tasks/{id}":           redacted[api.Task](next),
		"/containers/json":      redacted[[]container.Summary](next),
		"/containers/{id}/json": redacted[container.InspectResponse](next),
	}
	for _, name := range []string{"{name}", "{user}/{name}", "{registry}/{user}/{name}"} {
		handlers["/images/"+name+"/json"] = redacted[image.InspectResponse](next)
	}
	for _, path := range []string{
		"/_ping", "/version", "/info", "/nodes", "/nodes/{id}", "/images/json",
		"/services/{id}/logs", "/tasks/{id}/logs", "/containers/{id}/logs", "/containers/{id}/stats",
	} {
		handlers[path] = next
	}
	mux := http.NewServeMux()
	for path, handler := range handlers {
		mux.Handle("GET "+path, handler)
	}
	return dispatch(mux, denied("the socket is read-only; for full access, drop :ro from its mount"))
}

// withoutSecrets denies shoal's own routes that return the values of secrets,
// because Swarm's socket has no such routes.
func withoutSecrets(next http.Handler) http.Handler {
	refusal := denied("it returns secrets; mount shoal's own socket instead of the Docker socket")
	mux := http.NewServeMux()
	mux.Handle("GET /shoal/v1/backup/key", refusal)
	for _, rt := range route.For(route.API) {
		if slices.Contains([]route.Resource{route.Backups, route.ReleaseValues, route.StackInputs, route.Profiles}, rt.Resource) {
			mux.Handle(rt.Pattern, refusal)
		}
	}
	return dispatch(mux, next)
}

// dispatch selects a handler by the path without its version, and passes the request on unchanged.
func dispatch(mux *http.ServeMux, otherwise http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		bare, err := managerapi.Unversioned(r)
		if err != nil {
			httperr.Write(w, err)
			return
		}
		handler, pattern := mux.Handler(bare)
		if pattern == "" {
			handler = otherwise
		}
		handler.ServeHTTP(w, r)
	})
}

func denied(reason string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, path, _ := managerapi.SplitVersion(r.URL.Path) // dispatch has checked it
		httperr.Write(w, apierr.Denied("this task may not call %s %s: %s", r.Method, path, reason))
	})
}
