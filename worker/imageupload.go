package worker

import (
	"context"
	"io"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"

	"shoal/api/access"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/worker/engine"
	"shoal/worker/images"
)

// OfferImage tells a client what it must upload of an image. The response depends only on the
// uploads of stacks that the client may deploy.
func (w *Worker) OfferImage(ctx context.Context, rights access.Rights, offer stackspec.ImageOffer) (response stackspec.ImageOfferResponse, _ error) {
	docker, repository, err := w.checkOffer(rights, offer)
	if err != nil {
		return response, err
	}
	if id := w.images.Uploaded(offer.Stack, offer.ID); id != "" {
		image, err := w.nameUpload(ctx, docker, repository, id, nil)
		if !errdefs.IsNotFound(err) { // else it has been pruned
			return stackspec.ImageOfferResponse{Image: &image}, err
		}
	}
	own, _ := w.images.UploadsOf(rights.CanDeploy)
	response.Layers, err = docker.HeldLayers(ctx, offer.Layers, func(id string) bool { return own[id] })
	return response, err
}

// UploadImage stores a client's image in the engine, where other nodes find it by its ID.
// The archive may lack the layers that OfferImage has reported.
func (w *Worker) UploadImage(ctx context.Context, rights access.Rights, offer stackspec.ImageOffer, archive io.Reader) (stackspec.UploadedImage, error) {
	docker, repository, err := w.checkOffer(rights, offer)
	if err != nil {
		return stackspec.UploadedImage{}, err
	}
	_, own := w.images.UploadsOf(rights.CanDeploy)
	isAllowed := func(digest string) bool { return own[digest] || rights.Has(access.Engine) }
	id, layers, err := docker.LoadRestricted(ctx, archive, isAllowed)
	if err != nil {
		return stackspec.UploadedImage{}, err
	}
	return w.nameUpload(ctx, docker, repository, id, &images.Upload{Stack: offer.Stack, ClientID: offer.ID, Layers: layers})
}

// AdoptImage lets an image that was built on this node's engine expire when no revision uses it.
func (w *Worker) AdoptImage(ctx context.Context, image stackspec.UploadedImage) error {
	if w.images == nil {
		return nil
	}
	if _, err := parseImageName(image.Name); err != nil {
		return err
	}
	return w.images.Adopt(ctx, image.ID, image.Name, nil)
}

// checkOffer returns the engine, and the image's name without its tag.
func (w *Worker) checkOffer(rights access.Rights, offer stackspec.ImageOffer) (docker *engine.Engine, repository string, _ error) {
	named, err := parseImageName(offer.Name)
	if err != nil {
		return nil, "", err
	}
	if err := offer.Validate(); err != nil {
		return nil, "", apierr.Invalid("%v", err)
	}
	if offer.Stack != "" && !rights.CanDeploy(offer.Stack) {
		return nil, "", apierr.Denied("this token may not deploy stack %s", offer.Stack)
	}
	docker, ok := w.engine.(*engine.Engine)
	if !ok {
		return nil, "", errdefs.ErrNotImplemented.WithMessage("this node's engine cannot store uploaded images")
	}
	return docker, reference.FamiliarName(named), nil
}

func parseImageName(name string) (reference.Named, error) {
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return nil, apierr.Invalid("invalid name %q, expected an image name such as shop-web: %v", name, err)
	}
	return named, nil
}

func (w *Worker) nameUpload(ctx context.Context, docker *engine.Engine, repository, id string, upload *images.Upload) (stackspec.UploadedImage, error) {
	image := stackspec.UploadedImage{Name: repository + ":" + stackspec.UploadTag(id), ID: id}
	if err := w.images.Adopt(ctx, id, image.Name, upload); err != nil {
		return image, err
	}
	return image, docker.Tag(ctx, id, image.Name)
}
