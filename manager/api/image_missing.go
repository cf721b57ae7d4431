package api

import (
	"context"
	"net/http"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/manager/image"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

func (a *API) addMissingImageRoutes(add func(method, pattern string, h handler)) {
	add("GET", "/shoal/v1/services/{id}/missing-images", objectReader(a, query.FindService, a.missingServiceImages))
	add("GET", "/shoal/v1/stacks/{name}/missing-images", reader(a, a.missingStackImages))
}

func (a *API) missingServiceImages(r *http.Request, v *state.View, s *state.Service) ([]api.MissingImage, error) {
	var images []api.MissingImage
	for revision := range v.Revisions(s.ID) {
		images = append(images, builtImageOf(s, revision)...)
	}
	return a.missingImages(r.Context(), v, images), r.Context().Err()
}

func (a *API) missingStackImages(v *state.View, r *http.Request) ([]api.MissingImage, error) {
	name := r.PathValue("name")
	if !v.HasStack(name) {
		return nil, apierr.NotFound("stack", name)
	}
	var images []api.MissingImage
	for revision := range v.StackRevisions(name) {
		images = append(images, builtImages(revision.Number, revision.Spec.Services...)...)
	}
	return a.missingImages(r.Context(), v, images), r.Context().Err()
}

// missingImages never returns nil, which would be null in a response.
func (a *API) missingImages(ctx context.Context, v *state.View, images []api.MissingImage) []api.MissingImage {
	missing := []api.MissingImage{}
	if a.config.Images == nil {
		return missing
	}
	return append(missing, image.Missing(ctx, v.Whole(), images, a.config.Images)...)
}

func builtImageOf(s *state.Service, r *state.Revision) []api.MissingImage {
	return builtImages(r.Number, api.ServiceSpec{ServiceSpec: s.Spec, Run: r.Run})
}

func builtImages(revision uint64, services ...api.ServiceSpec) (images []api.MissingImage) {
	for _, s := range services {
		if id := query.Deref(s.Run).ImageID; id != "" {
			images = append(images, api.MissingImage{Revision: revision, Service: s.Name, ID: id})
		}
	}
	return images
}
