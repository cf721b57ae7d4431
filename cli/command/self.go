package command

import (
	"context"
	"errors"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/cli/connect/sshcluster"
)

// NodeRef turns "self" into the ID of the node that is asked.
func NodeRef(ctx context.Context, api *client.Client, ref string) (string, error) {
	if ref != "self" {
		return ref, nil
	}
	info, err := api.Info(sshcluster.ForNode(ctx))
	if err != nil {
		return "", err
	}
	if info.Swarm.NodeID == "" {
		if _, err := api.NodeList(ctx, swarm.NodeListOptions{}); err != nil {
			return "", err // says more than we could
		}
		return "", errors.New("node ID not found in /info")
	}
	return info.Swarm.NodeID, nil
}

// ResolveSelf replaces node=self by the ID of the node that is asked.
func ResolveSelf(ctx context.Context, api *client.Client, filter filters.Args) error {
	if !filter.ExactMatch("node", "self") || len(filter.Get("node")) == 0 {
		return nil
	}
	id, err := NodeRef(ctx, api, "self")
	if err != nil {
		return err
	}
	filter.Del("node", "self")
	filter.Add("node", id)
	return nil
}
