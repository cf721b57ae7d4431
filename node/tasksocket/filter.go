package tasksocket

import (
	"context"
	"net/http"
	"slices"

	"shoal/api/route"
	"shoal/core/assignment"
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

// readOnly allows the requests of discovery and monitoring tools. Allowing every
// GET would expose join tokens, backups and the files in containers.
func readOnly(next http.Handler) http.Handler {
	var patterns []string
	for _, path := range []string{
		"/_ping", "/version", "/info", "/events", "/system/df",
		"/nodes", "/nodes/{id}", "/networks", "/networks/{id}", "/volumes", "/volumes/{id}",
		"/images/json", "/images/{name}/json", "/images/{user}/{name}/json", "/images/{registry}/{user}/{name}/json",
		"/services", "/services/{id}", "/services/{id}/logs", "/tasks", "/tasks/{id}", "/tasks/{id}/logs",
		"/containers/json", "/containers/{id}/json", "/containers/{id}/stats", "/containers/{id}/top", "/containers/{id}/logs",
	} {
		patterns = append(patterns, "GET "+path)
	}
	return filter(next, patterns, true, "the socket is read-only (label "+assignment.SocketLabel+")")
}

// withoutSecrets denies shoal's own routes that return the values of secrets,
// because Swarm's socket has no such routes.
func withoutSecrets(next http.Handler) http.Handler {
	patterns := []string{"GET /shoal/v1/backup/key"}
	for _, rt := range route.For(route.API) {
		if slices.Contains([]route.Resource{route.Backups, route.ReleaseValues, route.StackInputs, route.Profiles}, rt.Resource) {
			patterns = append(patterns, rt.Pattern)
		}
	}
	return filter(next, patterns, false, "it returns secrets; mount shoal's own socket instead of the Docker socket")
}

// filter passes on the requests that match the patterns, or all others if allow is false.
func filter(next http.Handler, patterns []string, allow bool, reason string) http.Handler {
	mux := http.NewServeMux()
	for _, pattern := range patterns {
		mux.Handle(pattern, next)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		bare, err := managerapi.Unversioned(r)
		if err != nil {
			httperr.Write(w, err)
			return
		}
		if _, pattern := mux.Handler(bare); (pattern != "") != allow {
			httperr.Write(w, apierr.Denied("this task may not call %s %s: %s", r.Method, bare.URL.Path, reason))
			return
		}
		next.ServeHTTP(w, r)
	})
}
