package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/docker/docker/api/types"

	"shoal/api"
)

// ListAttachments returns the network attachments of standalone containers on a
// node, or on all nodes if nodeID is empty.
func (c *Client) ListAttachments(ctx context.Context, nodeID string) ([]api.Attachment, error) {
	return get[[]api.Attachment](ctx, c, api.AttachmentPath+params{"node": nodeID}.encode())
}

// CreateAttachment reserves an address on an attachable network.
func (c *Client) CreateAttachment(ctx context.Context, r api.AttachRequest) (api.Attachment, error) {
	return post[api.Attachment](ctx, c, api.AttachmentPath, r)
}

// RemoveAttachment releases an attachment.
func (c *Client) RemoveAttachment(ctx context.Context, id string) error {
	return c.call(ctx, http.MethodDelete, api.AttachmentPath+"/"+url.PathEscape(id), nil, nil, nil)
}

// Forward connects to a TCP port of a task or container on any node. Write to the
// result's Conn, read from its Reader, and close it. ctx only limits connecting.
func (c *Client) Forward(ctx context.Context, ref string, port uint16) (types.HijackedResponse, error) {
	path := fmt.Sprintf("%s/%s?port=%d", api.ForwardPath, url.PathEscape(ref), port)
	req, err := c.newRequest(ctx, http.MethodPost, path, map[string]string{"Connection": "Upgrade", "Upgrade": "tcp"}, http.NoBody)
	if err != nil {
		return types.HijackedResponse{}, err
	}
	conn, err := c.Dialer()(ctx)
	if err != nil {
		return types.HijackedResponse{}, c.connectionError(ctx, err)
	}
	stream := types.NewHijackedResponse(conn, "")
	stop := context.AfterFunc(ctx, stream.Close)
	err = upgrade(stream, req)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		stream.Close()
		return types.HijackedResponse{}, err
	}
	return stream, nil
}

func upgrade(stream types.HijackedResponse, req *http.Request) error {
	if err := req.Write(stream.Conn); err != nil {
		return err
	}
	resp, err := http.ReadResponse(stream.Reader, req) //nolint:bodyclose // it ends with the connection
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusSwitchingProtocols {
		return responseError(resp)
	}
	return nil
}
