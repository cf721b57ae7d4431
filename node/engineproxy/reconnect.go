package engineproxy

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/network"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/manager"
)

// reattach replaces the attachment of a container that is not running, which keeps its address
// unless given has another. Swarm replaces the settings of such an endpoint, but on a
// bridge the engine ignores the new ones, so the container is disconnected first.
func (v networkView) reattach(r *http.Request, c connected, old, given *network.EndpointSettings) (*place, error) {
	ref := r.PathValue("id")
	oldAddr := cmp.Or(old.IPAMConfig, &network.EndpointIPAMConfig{}).IPv4Address
	settings := cmp.Or(given, &network.EndpointSettings{}).Copy()
	settings.IPAMConfig = cmp.Or(settings.IPAMConfig, &network.EndpointIPAMConfig{})
	if settings.IPAMConfig.IPv4Address == oldAddr {
		settings.IPAMConfig.IPv4Address = ""
	}
	// Attaching first rejects invalid settings before anything changes, and keeps the network on this node.
	p, err := v.board(r, ref, c.name(), settings)
	if err != nil || p == nil {
		return nil, err
	}
	err = v.removeEndpoint(r, p.engineID, c.ID)
	if err == nil {
		err = v.Attachments.releaseAddr(r.Context(), p.NetworkID, oldAddr)
	}
	if err != nil {
		v.leave(r.Context(), p)
		return nil, fmt.Errorf("replace the endpoint of %s on network %s: %w", c.name(), p.Network, err)
	}
	if settings.IPAMConfig.IPv4Address != "" {
		return p, nil
	}
	defer v.leave(r.Context(), p)
	settings.IPAMConfig.IPv4Address = oldAddr
	kept, err := v.board(r, ref, c.name(), settings)
	if err != nil {
		return nil, fmt.Errorf("%s is now disconnected from network %s; connect it again: %w", c.name(), p.Network, err)
	}
	return kept, nil
}

func (v networkView) removeEndpoint(r *http.Request, engineID, containerID string) error {
	body, err := json.Marshal(network.DisconnectOptions{Container: containerID})
	if err != nil {
		return err
	}
	status, answer, err := v.engine.call(r.Context(), http.MethodPost, enginePath(r, "/networks/"+engineID+"/disconnect"), body)
	if err != nil {
		return apierr.Unavailable("%v", err)
	}
	if status != http.StatusOK {
		return httperr.Parse(status, answer)
	}
	return nil
}

// releaseAddr releases this node's attachment that has addr on a network.
func (a *Attachments) releaseAddr(ctx context.Context, networkID, addr string) error {
	var list []api.Attachment
	if err := a.call(ctx, manager.PathAttachments, struct{}{}, &list); err != nil {
		return err
	}
	for _, at := range list {
		hasAddr := slices.ContainsFunc(at.Addrs, func(p netip.Prefix) bool { return p.Addr().String() == addr })
		if hasAddr && at.NetworkID == networkID {
			a.release(ctx, at.ID)
		}
	}
	return nil
}
