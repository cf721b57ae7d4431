package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/internal/apierr"
	"shoal/manager/controller/release"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/remote/image"
	"shoal/manager/task/binding"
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

// checkServiceImage returns the refusal of a rollback to a revision whose image is missing; 0: the previous one.
// Like the other checks here, it asks nodes, so it runs before the plan. The plan returns its error,
// so that the plan's own errors come first, and a repeated request gets its first response.
func (a *API) checkServiceImage(ctx context.Context, ref string, to uint64) error {
	v, err := a.config.Linearizable(ctx)
	if err != nil {
		return err
	}
	s, err := query.FindService(v, ref)
	if err != nil {
		return err
	}
	r := v.Revision(s.ID, cmp.Or(to, s.PreviousRevision))
	if r == nil {
		return nil
	}
	return a.checkImages(ctx, v, "service "+s.Spec.Name, "shoal service history "+s.Spec.Name, builtImageOf(s, r))
}

func (a *API) checkStackImages(ctx context.Context, name string, request deploy.Rollback) error {
	v, err := a.config.Linearizable(ctx)
	if err != nil || v.Stack(name) == nil {
		return err
	}
	r := query.Deref(v.StackRevision(name, request.Target(v.Whole(), name)))
	return a.checkImages(ctx, v, "stack "+name, "shoal stack history "+name, builtImages(r.Number, r.Spec.Services...))
}

func (a *API) checkReleaseImages(ctx context.Context, name string, request appspec.Rollback) error {
	v, err := a.config.Linearizable(ctx)
	if err != nil || v.Release(name) == nil {
		return err
	}
	to := cmp.Or(request.To, appspec.RollbackTarget(release.Present(v.Whole(), v.Release(name)).History, request.WithData))
	content := query.Deref(v.Whole().ReleaseContent(name, to)).Content
	return a.checkImages(ctx, v, "release "+name, "shoal app history "+name, builtImages(to, content.Spec.Services...))
}

// checkImages takes the images of one revision of owner, and the command that lists the others.
func (a *API) checkImages(ctx context.Context, v *state.View, owner, historyCommand string, images []api.MissingImage) error {
	missing := a.missingImages(ctx, v, images)
	if len(missing) == 0 {
		return nil
	}
	var services []string
	for _, m := range missing {
		services = append(services, m.Service)
	}
	return apierr.Precondition(`revision %d of %s cannot be restored, because no node has the image that was built for %s%s: `+
		`choose another revision from "%s", or deploy that version's source again`,
		missing[0].Revision, owner, strings.Join(services, ", "), exceptDownNodes(v), historyCommand)
}

func exceptDownNodes(v *state.View) string {
	var down []string
	for n := range v.Nodes() {
		if binding.Down(n) {
			down = append(down, query.NodeName(v, n.ID))
		}
	}
	switch len(down) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf(" (node %s is down, and may have it)", down[0])
	}
	return fmt.Sprintf(" (%d nodes are down, and may have it)", len(down))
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
