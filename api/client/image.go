package client

import (
	"context"
	"io"
	"net/http"

	"shoal/api"
	"shoal/api/stackspec"
)

// imageCopies lets a deploy continue if the manager that received its image is lost.
const imageCopies = 2

// UploadImage stores an image in the cluster, without access to an engine. open returns the
// image as `docker save` writes it. Names in the archive and the tag of name are ignored.
// A client with several addresses stores the image on two managers if it can.
func (c *Client) UploadImage(ctx context.Context, name string, open func() (io.ReadCloser, error)) (stackspec.UploadedImage, error) {
	if c.failover == nil {
		return c.uploadImage(ctx, name, open)
	}
	var (
		copies  []stackspec.UploadedImage
		failure error
	)
	for _, manager := range c.failover.ordered() {
		attempt, cancel := context.WithCancelCause(ctx)
		stop := manager.cancelIfHung(attempt, cancel)
		image, err := manager.uploadImage(attempt, name, open)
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

func (c *Client) uploadImage(ctx context.Context, name string, open func() (io.ReadCloser, error)) (image stackspec.UploadedImage, err error) {
	archive, err := open()
	if err != nil {
		return image, err
	}
	defer archive.Close()
	path := api.ImageUploadPath + params{"name": name}.encode()
	resp, err := c.do(ctx, http.MethodPost, path, map[string]string{"Content-Type": "application/octet-stream"}, archive)
	if err != nil {
		return image, err
	}
	defer resp.Body.Close()
	err = decode(resp.Body, path, &image)
	return image, err
}
