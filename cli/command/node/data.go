package node

import (
	"context"
	"fmt"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
)

// warnAboutData lists the data that only a node has, and reports whether there is any.
func warnAboutData(ctx context.Context, s *command.Shell, api *client.Client, node swarm.Node) (bool, error) {
	lines, err := dataOnNode(ctx, api, node)
	if errdefs.IsNotFound(err) || errdefs.IsNotImplemented(err) {
		return false, nil // the managers do not track volumes
	}
	if err != nil {
		return false, fmt.Errorf("list the data on node %s: %w", node.Description.Hostname, err)
	}
	if len(lines) > 0 {
		fmt.Fprintf(s.Err, "WARNING: only node %s has this data, which is unavailable once the node is removed:\n  %s\n",
			node.Description.Hostname, strings.Join(lines, "\n  "))
	}
	return len(lines) > 0, nil
}

func dataOnNode(ctx context.Context, api *client.Client, node swarm.Node) (lines []string, _ error) {
	named := func(name string) bool { return name == node.ID || name != "" && name == node.Description.Hostname }
	for _, trash := range []bool{false, true} {
		volumes, err := api.ListVolumes(ctx, trash)
		if err != nil {
			return nil, err
		}
		for _, v := range volumes {
			if v.Location.NodeID == node.ID && v.Location.Driver.Local() && v.Phase != volumespec.Lost {
				lines = append(lines, describeVolume(v))
			}
			if named(v.StandbyNode) {
				lines = append(lines, "the standby copy of volume "+v.Ref)
			}
		}
	}
	snapshots, err := api.ListSnapshots(ctx, "")
	for _, snapshot := range snapshots {
		if named(snapshot.Node) {
			lines = append(lines, "snapshot "+snapshot.Name+" of volume "+snapshot.Volume)
		}
	}
	return lines, err
}

func describeVolume(v volumespec.Volume) string {
	switch {
	case v.Phase == volumespec.Trashed:
		return "volume " + v.Ref + " in the trash (" + v.Message + ")"
	case len(v.Services) > 0:
		return "volume " + v.Ref + " of service " + strings.Join(v.Services, ", ")
	case len(v.Slots) > 0:
		return "volume " + v.Ref + ", last used by " + strings.Join(v.Slots, ", ")
	}
	return "volume " + v.Ref + ", which no service uses"
}

// confirmRemoval lists the data that the removal of a node strands, and asks on a terminal.
func confirmRemoval(ctx context.Context, s *command.Shell, api *client.Client, ref string, force, yes bool) error {
	node, _, err := api.NodeInspectWithRaw(ctx, ref)
	if err != nil || node.Spec.Role == swarm.NodeRoleManager || !force && node.Status.State != swarm.NodeStateDown {
		return nil //nolint:nilerr // the removal fails, with Docker's message
	}
	found, err := warnAboutData(ctx, s, api, node)
	if err != nil || !found || yes || !s.Terminal().Is {
		return err
	}
	if !s.Confirm("Remove node " + node.Description.Hostname + "?") {
		return fmt.Errorf("node %s was not removed; to move its volumes, run 'shoal node drain --with-data %[1]s' while it is running", ref)
	}
	return nil
}
