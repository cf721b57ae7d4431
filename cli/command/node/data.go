package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
)

// clusterData is what the managers know of the data on all nodes.
type clusterData struct {
	volumes, trash []volumespec.Volume
	snapshots      []volumespec.Snapshot
	classes        []volumespec.Class
}

func listData(ctx context.Context, api *client.Client) (d clusterData, err error) {
	d.volumes, err = api.ListVolumes(ctx, false)
	if err != nil {
		return d, err
	}
	d.trash, err = api.ListVolumes(ctx, true)
	if err != nil {
		return d, err
	}
	d.classes, _ = api.ListClasses(ctx) // without them, all snapshots of disks count as local
	d.snapshots, err = api.ListSnapshots(ctx, "")
	return d, err
}

// warnAboutData lists the data that only a node has or may have, and reports whether there is any.
func warnAboutData(ctx context.Context, s *command.Shell, api *client.Client, node swarm.Node) (bool, error) {
	host := node.Description.Hostname
	data, err := listData(ctx, api)
	if err != nil {
		return false, fmt.Errorf("list the data on node %s: %w", host, err)
	}
	lines := data.onNode(node)
	if len(lines) > 0 {
		fmt.Fprintf(s.Err, "WARNING: only node %s has this data, which is unavailable once the node is removed:\n  %s\n",
			host, strings.Join(lines, "\n  "))
	}
	var waiting []string
	for _, v := range data.volumes {
		if slices.Contains(v.AwaitedNodes, node.ID) {
			waiting = append(waiting, v.Ref)
		}
	}
	if len(waiting) > 0 {
		fmt.Fprintf(s.Err, "WARNING: node %s has not reported since the restore. It may have newer data of these volumes, or be writing "+
			"to them on shared storage, so make sure that it is powered off: %s\n", host, strings.Join(waiting, ", "))
	}
	return len(lines)+len(waiting) > 0, nil
}

// onNode describes the data of a node, with the trash last.
func (d clusterData) onNode(node swarm.Node) (lines []string) {
	named := func(name string) bool { return name == node.ID || name != "" && name == node.Description.Hostname }
	holds := func(v volumespec.Volume) bool { return v.Location.NodeID == node.ID && v.Location.Driver.Local() }
	for _, v := range d.volumes {
		if holds(v) {
			lines = append(lines, describeVolume(v))
		}
		if named(v.StandbyNode) {
			lines = append(lines, "the standby copy of volume "+v.Ref)
		}
	}
	for _, snapshot := range d.snapshots {
		shared := func(v volumespec.Volume) bool {
			return v.ID == snapshot.VolumeID && d.hasSharedSnapshots(v)
		}
		if named(snapshot.Node) && !slices.ContainsFunc(d.volumes, shared) {
			lines = append(lines, "snapshot "+snapshot.Name+" of volume "+snapshot.Volume)
		}
	}
	for _, v := range d.trash {
		if holds(v) {
			name := strings.TrimSuffix(v.Name+"."+v.Replica, ".")
			lines = append(lines, fmt.Sprintf("volume %s in the trash, ID %.12s (%s)", name, v.ID, v.Message))
		}
	}
	return lines
}

// hasSharedSnapshots reports whether other nodes can reach the snapshots of a volume. Those of a CSI disk are in another class.
func (d clusterData) hasSharedSnapshots(v volumespec.Volume) bool {
	if !v.Location.Traits().Attachable {
		return v.Location.ID != "" && !v.Location.Driver.Local()
	}
	classes := map[string]volumespec.Class{}
	for _, c := range d.classes {
		classes[c.Name] = c
	}
	store, isSet := classes[classes[v.Class].SnapshotClass]
	return isSet && !store.Driver.Local()
}

func describeVolume(v volumespec.Volume) string {
	switch {
	case v.Phase == volumespec.Lost:
		return "volume " + v.Ref + ", which is lost: " + v.Message
	case len(v.Services) > 0:
		return "volume " + v.Ref + " of service " + strings.Join(v.Services, ", ")
	case len(v.Slots) > 0:
		return "volume " + v.Ref + ", last used by " + strings.Join(v.Slots, ", ")
	}
	return "volume " + v.Ref + ", which no service uses"
}

// warnAboutDisks lists the CSI disks that only this node may write to, and reports whether there are any.
func warnAboutDisks(ctx context.Context, s *command.Shell, api *client.Client, node swarm.Node) (found bool) {
	volumes, _ := api.ListVolumes(ctx, false) // warnAboutData reports errors
	isOnNode := func(a volumespec.AttachmentStatus) bool { return a.NodeID == node.ID }
	for _, v := range volumes {
		isReserved := v.Disk != nil && v.Location.NodeID == node.ID
		if !isReserved || !slices.ContainsFunc(v.Disk.Attachments, isOnNode) {
			continue
		}
		found = true
		fmt.Fprintf(s.Err, "WARNING: the disk of volume %s is attached to node %s, and removing the node does not detach it. "+
			"Once its host is powered off, run 'shoal volume rebind --node-off %[1]s'\n", v.Ref, node.Description.Hostname)
	}
	return found
}

// warnAboutImages lists the built images that no other node has, and reports whether there are any.
func warnAboutImages(ctx context.Context, s *command.Shell, api *client.Client, node swarm.Node) (bool, error) {
	host := node.Description.Hostname
	images, err := api.ListLastImageCopies(ctx, node.ID)
	if err != nil {
		return false, fmt.Errorf("list the images on node %s: %w", host, err)
	}
	if len(images) == 0 {
		return false, nil
	}
	fmt.Fprintf(s.Err, "WARNING: without node %s, these built images are on no node that is reachable and not drained:\n", host)
	var ids []string
	for _, image := range images {
		id := format.TruncateID(strings.TrimPrefix(image.ID, "sha256:"))
		ids = append(ids, id)
		if len(image.Current) > 0 {
			fmt.Fprintf(s.Err, "  %s, for new tasks of %s\n", id, strings.Join(image.Current, ", "))
		} else {
			fmt.Fprintf(s.Err, "  %s, for a rollback of %s\n", id, strings.Join(image.Earlier, ", "))
		}
	}
	fmt.Fprintf(s.Err, "To keep them, run 'docker save -o images.tar %s' on %s, and 'docker load -i images.tar' on another node.\n",
		strings.Join(ids, " "), host)
	return true, nil
}

// confirmRemoval lists the data and images that the removal of a node strands, and asks on a terminal.
func confirmRemoval(ctx context.Context, s *command.Shell, api *client.Client, ref string, force, yes bool) error {
	node, _, err := api.NodeInspectWithRaw(ctx, ref)
	if err != nil || node.Spec.Role == swarm.NodeRoleManager || !force && node.Status.State != swarm.NodeStateDown {
		return nil //nolint:nilerr // the removal fails, with Docker's message
	}
	hasData, err := warnAboutData(ctx, s, api, node)
	if err != nil {
		return err
	}
	hasDisks := warnAboutDisks(ctx, s, api, node)
	hasImages, err := warnAboutImages(ctx, s, api, node)
	isHarmless := !hasData && !hasDisks && !hasImages
	if err != nil || isHarmless || yes || !s.Terminal().Is {
		return err
	}
	if !s.Confirm("Remove node " + node.Description.Hostname + "?") {
		if !hasData {
			return fmt.Errorf("node %s was not removed", ref)
		}
		return fmt.Errorf("node %s was not removed; while it is in the cluster and running, 'shoal volume move' takes a volume to "+
			"another node, and 'shoal volume create --from' a snapshot", ref)
	}
	return nil
}
