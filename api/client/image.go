package client

import (
	"context"
	"io"
	"net/http"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/internal/docker/imagearchive"
)

// imageCopies lets a deploy continue if the manager that received its image is lost.
const imageCopies = 2

// UploadImage stores an image in the cluster, without access to an engine. open returns the
// image as `docker save` writes it. Names in the archive and the tag of name are ignored.
// A client with several addresses stores the image on two managers if it can.
// It always sends the whole image; see [Client.SendImage].
func (c *Client) UploadImage(ctx context.Context, name string, open func() (io.ReadCloser, error)) (stackspec.UploadedImage, error) {
	sender := &imageSender{offer: stackspec.ImageOffer{Name: name}, open: open}
	return c.storeCopies(ctx, sender.sendUnbuffered)
}

// UploadProgress describes one upload to one manager.
type UploadProgress struct {
	Host        string // the manager's address
	Sent, Total int64  // bytes; Total is 0 if it is unknown
	Skipped     int    // the layers that the manager already has
}

// SendImage is UploadImage, but sends only the layers that a manager lacks. If all managers have the
// image, it does not call open. Otherwise it keeps the archive in a temporary file meanwhile.
// progress may be nil, and is called from other goroutines.
func (c *Client) SendImage(
	ctx context.Context, offer stackspec.ImageOffer, open func() (io.ReadCloser, error), progress func(UploadProgress),
) (stackspec.UploadedImage, error) {
	sender := &imageSender{offer: offer, open: open, progress: progress}
	defer sender.close()
	return c.storeCopies(ctx, sender.send)
}

// OfferImage asks the connected manager what it lacks of an image.
func (c *Client) OfferImage(ctx context.Context, offer stackspec.ImageOffer) (stackspec.ImageOfferResponse, error) {
	return post[stackspec.ImageOfferResponse](ctx, c, api.ImageOfferPath, offer)
}

// AdoptImage lets an image that was built on the connected manager's engine expire when no revision uses it.
func (c *Client) AdoptImage(ctx context.Context, image stackspec.UploadedImage) error {
	_, err := post[stackspec.UploadedImage](ctx, c, api.ImageAdoptPath, image)
	return err
}

func (c *Client) storeCopies(ctx context.Context, store func(context.Context, *Client) (stackspec.UploadedImage, error)) (stackspec.UploadedImage, error) {
	if c.failover == nil {
		return store(ctx, c)
	}
	var (
		copies  []stackspec.UploadedImage
		failure error
	)
	for _, manager := range c.failover.ordered() {
		attempt, cancel := context.WithCancelCause(ctx)
		stop := manager.cancelIfHung(attempt, cancel)
		image, err := store(attempt, manager)
		stop()
		cancel(err)
		if err == nil {
			copies = append(copies, image)
		} else if failure == nil || IsOutage(failure) {
			failure = context.Cause(attempt)
		}
		if len(copies) == imageCopies {
			break
		}
	}
	if len(copies) == 0 {
		return stackspec.UploadedImage{}, failure
	}
	return copies[0], nil
}

// imageSender sends one image to managers, one after the other.
type imageSender struct {
	offer    stackspec.ImageOffer
	open     func() (io.ReadCloser, error)
	progress func(UploadProgress)
	archive  *imagearchive.Archive // nil until a manager needs it
}

func (s *imageSender) close() {
	if s.archive != nil {
		s.archive.Close()
	}
}

func (s *imageSender) send(ctx context.Context, manager *Client) (stackspec.UploadedImage, error) {
	has, err := manager.OfferImage(ctx, s.offer)
	switch {
	case err != nil:
		return stackspec.UploadedImage{}, err
	case has.Image != nil:
		return *has.Image, nil
	}
	if s.spool() != nil { // as when the disk is full
		return s.sendUnbuffered(ctx, manager)
	}
	image, err := s.sendWithout(ctx, manager, has.Layers)
	mayLackLayers := err != nil && has.Layers > 0 && !IsOutage(err) && ctx.Err() == nil
	if mayLackLayers { // it has removed them meanwhile, or has them in another compression
		return s.sendWithout(ctx, manager, 0)
	}
	return image, err
}

func (s *imageSender) spool() error {
	if s.archive != nil {
		return nil
	}
	source, err := s.open()
	if err != nil {
		return err
	}
	defer source.Close()
	s.archive, err = imagearchive.Spool("", source)
	return err
}

func (s *imageSender) sendWithout(ctx context.Context, manager *Client, layers int) (stackspec.UploadedImage, error) {
	archive, size := s.archive.Without(layers)
	return s.upload(ctx, manager, archive, UploadProgress{Total: size, Skipped: layers})
}

func (s *imageSender) sendUnbuffered(ctx context.Context, manager *Client) (stackspec.UploadedImage, error) {
	archive, err := s.open()
	if err != nil {
		return stackspec.UploadedImage{}, err
	}
	defer archive.Close()
	return s.upload(ctx, manager, archive, UploadProgress{})
}

func (s *imageSender) upload(ctx context.Context, manager *Client, archive io.Reader, state UploadProgress) (image stackspec.UploadedImage, _ error) {
	if s.progress != nil {
		state.Host = manager.DaemonHost()
		archive = &reportingReader{Reader: archive, state: state, report: s.progress}
	}
	path := api.ImageUploadPath + params{"name": s.offer.Name, "stack": s.offer.Stack, "id": s.offer.ID}.encode()
	resp, err := manager.do(ctx, http.MethodPost, path, map[string]string{"Content-Type": "application/octet-stream"}, archive)
	if err != nil {
		return image, err
	}
	defer resp.Body.Close()
	err = decode(resp.Body, path, &image)
	return image, err
}

type reportingReader struct {
	io.Reader
	state  UploadProgress
	report func(UploadProgress)
}

func (r *reportingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.state.Sent += int64(n)
	r.report(r.state)
	return n, err
}

// ListMissingServiceImages returns the images that keep revisions of a service from being restored.
func (c *Client) ListMissingServiceImages(ctx context.Context, ref string) ([]api.MissingImage, error) {
	return get[[]api.MissingImage](ctx, c, objectPath("services", ref)+"/missing-images")
}

// ListMissingStackImages returns the images that keep revisions of a stack from being restored.
func (c *Client) ListMissingStackImages(ctx context.Context, name string) ([]api.MissingImage, error) {
	return get[[]api.MissingImage](ctx, c, objectPath("stacks", name)+"/missing-images")
}
