package pages

import (
	"context"
	"slices"
	"time"

	"shoal/api/access"
	"shoal/api/volumespec"
)

func volumesPage(ctx context.Context, r request) (page, error) {
	volumes, err := r.Client.ListVolumes(ctx, false)
	return page{Title: "Volumes", Template: "volumes", Data: newList(r, volumes, func(v volumespec.Volume) []string {
		return append([]string{v.Ref, v.Node, v.Class, string(v.Phase)}, v.Services...)
	})}, err
}

type volumeData struct {
	Volume     volumespec.Volume
	Facts      []fact
	Snapshots  list[volumespec.Snapshot]
	Operations []volumespec.Operation
}

func volumePage(ctx context.Context, r request) (page, error) {
	v, err := r.Client.InspectVolume(ctx, r.name())
	if err != nil {
		return page{}, err
	}
	snapshots, err := r.Client.ListSnapshots(ctx, v.ID)
	if err != nil {
		return page{}, err
	}
	operations, err := r.Client.ListVolumeOperations(ctx)
	operations = slices.DeleteFunc(operations, func(o volumespec.Operation) bool { return !slices.Contains(o.Volumes, v.Ref) })
	slices.Reverse(operations)
	slices.Reverse(snapshots)
	return page{
		Title: v.Ref, Parents: []link{{Text: "Volumes", URL: "/volumes"}}, Badge: volumeBadge(v), Actions: []action{snapshotAction(r, v)},
		Template: "volume", Data: volumeData{
			Volume: v, Facts: volumeFacts(v), Operations: first(operations, maxRecent),
			Snapshots: newList(r, snapshots, func(s volumespec.Snapshot) []string { return []string{s.Name} }),
		},
	}, err
}

func volumeFacts(v volumespec.Volume) []fact {
	var facts factList
	facts.add("ID", v.ID)
	facts.add("Node", v.Node)
	facts.add("Driver", string(v.Location.Driver))
	facts.add("Server", v.Location.Server)
	facts.add("Path", v.Location.Path)
	facts.add("Class", v.Class)
	facts.add("Services", v.Services...)
	facts.add("Standby copy", v.StandbyNode)
	return facts
}

func snapshotAction(r request, v volumespec.Volume) action {
	return action{
		ID: "snapshot", Label: "Take snapshot", Title: "Take a snapshot of " + v.Ref, URL: objectPath("volumes", v.ID, "snapshot"),
		Text:    "Containers that write to the volume are paused briefly. The snapshot stays on the volume's node.",
		Command: command("volume", "snapshot", "create", v.Ref) + " ",
		Field:   field{Name: "snapshot", Label: "Name", Type: "text", Value: time.Now().UTC().Format("manual-20060102-1504")},
		// A volume does not name its stack, but callers see only the volumes in their scope.
		Allowed: r.Identity.Role == access.Deployer || r.Identity.Role == access.Admin,
	}
}

func snapshotVolume(ctx context.Context, r request) (outcome, error) {
	name := r.FormValue("snapshot")
	_, err := r.Client.CreateSnapshot(ctx, r.name(), volumespec.CreateSnapshot{Name: name})
	return outcome{Message: "Taking snapshot " + name + "."}, err
}
