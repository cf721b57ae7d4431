package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
)

// Join is SwarmJoin, and also returns the warnings of the manager that has admitted the node.
func (c *Client) Join(ctx context.Context, request swarm.JoinRequest) (warnings []string, _ error) {
	const path = "/swarm/join"
	body, err := json.Marshal(request)
	if err != nil {
		return nil, fmt.Errorf("encode request to %s: %w", path, err)
	}
	resp, err := c.do(ctx, http.MethodPost, path, nil, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return resp.Header.Values(api.WarningHeader), nil
}

// Leave is SwarmLeave, and also returns notes that say how to use the data of the node's volumes.
func (c *Client) Leave(ctx context.Context, force bool) (notes []string, _ error) {
	const path = "/swarm/leave"
	resp, err := c.do(ctx, http.MethodPost, path+params{"force": optional(force)}.encode(), nil, nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&notes); err != nil && !errors.Is(err, io.EOF) { // it is empty without notes
		return nil, fmt.Errorf("decode response from %s: %w", path, err)
	}
	return notes, nil
}
