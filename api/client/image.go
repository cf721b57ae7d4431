package client

import (
	"context"
	"io"
	"net/http"

	"shoal/api"
	"shoal/api/stackspec"
)

// UploadImage stores an image in the cluster, without access to an engine. open returns the
// image as `docker save` writes it. Names in the archive and the tag of name are ignored.
func (c *Client) UploadImage(ctx context.Context, name string, open func() (io.ReadCloser, error)) (image stackspec.UploadedImage, err error) {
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
