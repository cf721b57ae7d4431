// Package apiversion keeps the version of Docker's API that a request has named.
package apiversion

import (
	"context"
	"net/http"

	"github.com/docker/docker/api/types/versions"

	"shoal/api"
)

type versionKey struct{}

// WithVersion notes the API version that a request's path named.
func WithVersion(ctx context.Context, version string) context.Context {
	return context.WithValue(ctx, versionKey{}, version)
}

// Version is the API version of a request: MaxVersion if its path named none.
func Version(r *http.Request) string {
	if v, ok := r.Context().Value(versionKey{}).(string); ok && v != "" {
		return v
	}
	return api.MaxVersion
}

// AtLeast reports whether a request was made in this version of the API, or in a
// later one.
func AtLeast(r *http.Request, version string) bool {
	return versions.GreaterThanOrEqualTo(Version(r), version)
}
