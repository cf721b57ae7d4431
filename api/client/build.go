package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"shoal/api/imagespec"
)

// BuildImage has a node of the cluster build an image, and calls report with its steps and warnings.
// files is the context as a tar archive, or nil. A build that has failed returns *[imagespec.BuildFailure].
func (c *Client) BuildImage(
	ctx context.Context, request imagespec.BuildRequest, files io.Reader, report func(imagespec.BuildEvent),
) (imagespec.BuildResult, error) {
	line, err := json.Marshal(request)
	if err != nil {
		return imagespec.BuildResult{}, err
	}
	var body io.Reader = bytes.NewReader(append(line, '\n'))
	if files != nil {
		body = io.MultiReader(body, files)
	}
	response, err := c.do(ctx, http.MethodPost, imagespec.BuildPath, map[string]string{"Content-Type": "application/octet-stream"}, body)
	if err != nil {
		return imagespec.BuildResult{}, err
	}
	defer response.Body.Close()
	for events := json.NewDecoder(response.Body); ; {
		var event imagespec.BuildEvent
		switch err := events.Decode(&event); {
		case err != nil:
			return imagespec.BuildResult{}, c.connectionError(ctx, fmt.Errorf("the builder was lost: %w", err))
		case event.Failure != nil:
			return imagespec.BuildResult{}, event.Failure
		case event.Result != nil:
			return *event.Result, nil
		}
		report(event)
	}
}
