package pages

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/overview"
	"shoal/api/volumespec"
)

// volumeRow is a volume with the state of its node.
type volumeRow struct {
	volumespec.Volume
	NodeDown bool
	Problem  *api.Problem
}

func volumeRows(volumes []volumespec.Volume, nodes []overview.Node, problems problemList) []volumeRow {
	down := map[string]bool{}
	for _, n := range nodes {
		down[n.ID] = n.State == swarm.NodeStateDown
	}
	return mapped(volumes, func(v volumespec.Volume) volumeRow {
		return volumeRow{Volume: v, NodeDown: down[v.Location.NodeID], Problem: problems.ofObject(v.ID).Worst()}
	})
}

func loadVolume(ctx context.Context, r request) (volumeRow, error) {
	v, err := r.Client.InspectVolume(ctx, r.name())
	if err != nil || v.Location.NodeID == "" {
		return volumeRows([]volumespec.Volume{v}, nil, r.Problems)[0], err
	}
	o, err := r.Client.Overview(ctx, overview.Query{Node: v.Location.NodeID})
	if errdefs.IsNotFound(err) {
		err = nil // the node was removed
	}
	return volumeRows([]volumespec.Volume{v}, o.Nodes, r.Problems)[0], err
}

func volumesPage(ctx context.Context, r request) (page, error) {
	volumes, err := r.Client.ListVolumes(ctx, false)
	if err != nil {
		return page{}, err
	}
	o, err := r.Client.Overview(ctx, overview.Query{})
	return page{Title: "Volumes", Template: "volumes", Data: newList(r, volumeRows(volumes, o.Nodes, r.Problems), func(v volumeRow) []string {
		return append([]string{v.Ref, v.Node, v.Class, volumeBadge(v).Text}, v.Services...)
	})}, err
}

type volumeData struct {
	Volume     volumespec.Volume
	Facts      []fact
	Snapshots  list[volumespec.Snapshot]
	Operations []volumespec.Operation
}

func volumePage(ctx context.Context, r request) (page, error) {
	v, err := loadVolume(ctx, r)
	if err != nil {
		return page{}, err
	}
	snapshots, err := r.Client.ListSnapshots(ctx, v.ID)
	if err != nil {
		return page{}, err
	}
	operations, err := loadOperations(ctx, r, v.Ref)
	slices.Reverse(snapshots)
	pg := volumeHeading(r, v, "volume")
	pg.Actions = []action{snapshotAction(r, v)}
	pg.Data = volumeData{
		Volume: v.Volume, Facts: volumeFacts(v.Volume), Operations: operations,
		Snapshots: newList(r, snapshots, func(s volumespec.Snapshot) []string { return []string{s.Name} }),
	}
	return pg, err
}

func volumeHeading(r request, v volumeRow, template string) page {
	pg := page{Title: v.Ref, Parents: []link{{Text: "Volumes", URL: "/volumes"}}, Badge: volumeBadge(v), Problems: r.Problems.ofObject(v.ID), Template: template}
	if r.Identity.Unrestricted() {
		pg.Tabs = tabs(r, objectPath("volumes", v.Ref), "Backups") // unlike the ID, it outlasts a restore
	}
	return pg
}

// loadOperations returns the recent ones of a volume, newest first.
func loadOperations(ctx context.Context, r request, ref string) ([]volumespec.Operation, error) {
	operations, err := r.Client.ListVolumeOperations(ctx)
	operations = slices.DeleteFunc(operations, func(o volumespec.Operation) bool { return !slices.Contains(o.Volumes, ref) })
	slices.Reverse(operations)
	return first(operations, maxRecent), err
}

func volumeFacts(v volumespec.Volume) []fact {
	var facts factList
	facts.add("ID", v.ID)
	facts.add("Node", v.Node)
	facts.add("Driver", string(v.Location.Driver))
	facts.add("Server", v.Location.Server)
	facts.add("Path", v.Location.Path)
	facts.add("Class", v.Class)
	facts.add("Plugin", v.Location.Plugin)
	if d := v.Disk; d != nil {
		facts.add("Disk", d.Handle)
		facts.add("Topology", mapped(d.Topology, volumespec.Segments.String)...)
		facts.add("Attachments", mapped(d.Attachments, describeAttachment)...)
	}
	facts.add("Services", v.Services...)
	facts.add("Standby copy", v.StandbyNode)
	if v.FailoverReady {
		facts.add("Failover", "automatic")
	}
	if r := v.LastFailover; r != nil {
		facts.add("Last failover", sentence(r.String()))
	}
	return facts
}

func describeAttachment(a volumespec.AttachmentStatus) string {
	text := cmp.Or(a.Node, a.NodeID) + " (" + string(a.State) + ")"
	if a.Error != "" {
		text += ": " + a.Error
	}
	return text
}

func snapshotAction(r request, v volumeRow) action {
	a := action{
		ID: "snapshot", Label: "Take snapshot", Title: "Take a snapshot of " + v.Ref, URL: objectPath("volumes", v.ID, "snapshot"),
		Text:    "Containers that write to the volume are paused briefly. The snapshot stays on the volume's node.",
		Command: command("volume", "snapshot", "create", v.Ref) + " ",
		Fields:  []field{{Name: "snapshot", Label: "Name", Type: "text", Value: time.Now().UTC().Format("manual-20060102-1504")}},
		Allowed: r.mayChange(),
	}
	if v.NodeDown {
		a.Unavailable = "Node " + v.Node + " is down"
	}
	return a
}

func snapshotVolume(ctx context.Context, r request) (outcome, error) {
	name := r.FormValue("snapshot")
	_, err := r.Client.CreateSnapshot(ctx, r.name(), volumespec.CreateSnapshot{Name: name})
	return outcome{Message: "Taking snapshot " + name + "."}, err
}

func loadRepositories(ctx context.Context, r request) ([]volumespec.RepositoryStatus, error) {
	return r.Client.ListRepositories(ctx)
}
