package node

import (
	"context"
	"fmt"

	"github.com/docker/go-units"

	"shoal/api/client"
	"shoal/api/usage"
	"shoal/cli/command"
	"shoal/cli/format"
)

func nodeDf(s *command.Shell) *command.Command {
	var (
		template string
		f        = &command.Flags{}
	)
	f.AddFormat(&template)
	return &command.Command{
		Name: "df", Operands: "[OPTIONS] [NODE...]", Short: "Show what occupies the disks of nodes",
		Long: "IMAGES have a running container, KEPT are further images of revisions, and RECLAIMABLE are those of none.\n" +
			"When space is low, a node automatically frees its BUILD CACHE, then RECLAIMABLE, then KEPT images of old revisions.\n" +
			"FOREIGN are images and build cache that are not shoal's. LOGS are the saved logs, and OTHER is the rest of the disk.",
		Flags: f, Max: -1, Completes: "node",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			refs, err := nodeRefs(ctx, api, args)
			if err != nil {
				return err
			}
			return runNodeDf(ctx, s, api, template, refs)
		}),
	}
}

func runNodeDf(ctx context.Context, s *command.Shell, api *client.Client, template string, refs []string) error {
	nodes, err := api.NodeDiskUsage(ctx, refs...)
	if err != nil {
		return err
	}
	rows := make([]dfRow, len(nodes))
	for i, n := range nodes {
		if n.Error != "" {
			fmt.Fprintf(s.Err, "no disk usage from %s: %s\n", n.Name, n.Error)
		}
		rows[i] = newDfRow(n)
	}
	s.Report(nodes)
	if template == "json" {
		return format.Write(s.Out, format.Table{}, template, false, nodes)
	}
	return format.Write(s.Out, dfTable(), template, false, rows)
}

type dfRow struct {
	ID, Name                                       string
	Images, Kept, Reclaimable, BuildCache, Foreign string
	Containers, Volumes, Logs, State, Other, Free  string
}

func dfTable() format.Table {
	return format.Table{
		Default: "{{.Name}}\t{{.Images}}\t{{.Kept}}\t{{.Reclaimable}}\t{{.BuildCache}}\t{{.Foreign}}" +
			"\t{{.Containers}}\t{{.Volumes}}\t{{.Logs}}\t{{.State}}\t{{.Other}}\t{{.Free}}",
		Headers: map[string]string{
			"ID": "ID", "Name": "NODE", "Images": "IMAGES", "Kept": "KEPT", "Reclaimable": "RECLAIMABLE", "BuildCache": "BUILD CACHE",
			"Foreign": "FOREIGN", "Containers": "CONTAINERS", "Volumes": "VOLUMES", "Logs": "LOGS", "State": "STATE", "Other": "OTHER", "Free": "FREE",
		},
	}
}

func newDfRow(n usage.NodeSpace) dfRow {
	var space usage.Space
	size := func(int64) string { return "-" }
	if n.Space != nil {
		space = *n.Space
		size = shortSize
	}
	return dfRow{
		ID: n.ID, Name: n.Name, Images: size(space.ImagesInUse), Kept: size(space.ImagesKept), Reclaimable: size(space.ImagesReclaimable),
		BuildCache: size(space.BuildCache), Foreign: size(space.ForeignImages + space.ForeignBuildCache),
		Containers: size(space.Containers), Volumes: size(space.Volumes), Logs: size(space.SavedLogs), State: size(space.State),
		Other: size(space.Other), Free: leastFree(space.Disks),
	}
}

// leastFree formats the free space of the fullest disk.
func leastFree(disks []usage.Disk) string {
	d, ok := usage.Fullest(disks)
	if !ok {
		return "-"
	}
	return fmt.Sprintf("%s (%d%%)", shortSize(d.Free), d.Free*100/d.Total)
}

func shortSize(bytes int64) string { return units.BytesSize(float64(bytes)) }
