package manager

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"syscall"

	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/manager/remote/image"
	"shoal/raftstore/state"
)

// PathRestart is where a daemon announces its restart to the leader. The body is its boot ID as a JSON string.
const PathRestart = "/rpc/restart"

// maxImageListBytes allows for about 10,000 images.
const maxImageListBytes = 4 << 20

func (m *Manager) restarting(_ http.ResponseWriter, r *http.Request) error {
	var boot string
	if err := decodeRPC(r, &boot); err != nil {
		return err
	}
	nodeID, _, _ := identity(r)
	return m.dispatcher.Restarting(r.Context(), nodeID, boot)
}

// hostResponds reports whether a host is running. Without a daemon, its kernel refuses the connection.
func (m *Manager) hostResponds(ctx context.Context, n *state.Node) bool {
	if m.cfg.DialPeer == nil {
		return false
	}
	conn, err := m.cfg.DialPeer(ctx, n.ID, n.DialAddr())
	if err != nil {
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	_ = conn.Close() // nothing was sent
	return true
}

// unusedImages tells the calling node which of its images it may remove. Only the leader can.
func (c *nodeClient) unusedImages(_ http.ResponseWriter, r *http.Request) ([]string, error) {
	var images []assignment.Image
	if err := json.NewDecoder(io.LimitReader(r.Body, maxImageListBytes)).Decode(&images); err != nil {
		return nil, apierr.Invalid("invalid list of images: %v", err)
	}
	view, err := c.store.Linearizable(r.Context())
	if err != nil {
		return nil, apierr.Unavailable("read the current revisions: %v", err)
	}
	nodeID, _, _ := identity(r)
	return image.Unused(r.Context(), view, nodeID, images, c.imageInventory), nil
}

func (c *nodeClient) imageInventory(ctx context.Context, nodeID string) (assignment.ImageInventory, error) {
	request := noderpc.Get(nodeID, assignment.ImagesPath)
	return noderpc.Call[assignment.ImageInventory](ctx, c.byID.RoundTrip, request, maxImageListBytes)
}

func (c *nodeClient) prepull(ctx context.Context, nodeID string, request assignment.Prepull) error {
	v := c.store.View()
	if s := v.ServiceByName(request.Service); s != nil && request.ImageID == "" {
		request.Auth = v.RegistryAuth(s.Spec.Labels[stackspec.Label], request.Image, request.Auth)
	}
	return noderpc.Send(ctx, c.byID.RoundTrip, noderpc.Post(nodeID, assignment.PrepullPath, request))
}
