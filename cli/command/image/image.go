// Package image implements `shoal image` and `shoal registry`.
package image

import (
	"cmp"
	"context"

	"shoal/api/client"
	"shoal/api/imagespec"
	"shoal/cli/command"
	"shoal/cli/format"
)

const listHelp = `Asks the registries whether the tags of the services, and of the base images of their builds, have moved.
A deploy takes the new images; those of databases and base images need --pull. x-image-update does that automatically.
--format also supports .Stack, .Digest and .Newest.`

// Command returns `shoal image`.
func Command(s *command.Shell) *command.Command {
	return &command.Command{Name: "image", Short: "Check the images of services for updates", Commands: []*command.Command{list(s)}}
}

type row struct{ Service, Image, Status, Updates, Stack, Digest, Newest string }

func list(s *command.Shell) *command.Command {
	l, f := command.NewList("the names of services")
	table := format.Table{
		Default: "{{.Service}}\t{{.Image}}\t{{.Updates}}\t{{.Status}}",
		Quiet:   "{{.Service}}",
		Headers: map[string]string{
			"Service": "SERVICE", "Image": "IMAGE", "Updates": "UPDATES", "Status": "STATUS", "Stack": "STACK", "Digest": "DIGEST", "Newest": "NEWEST",
		},
	}
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS] [STACK...]", Short: "List the images of services, and whether their tags have moved",
		Long: listHelp, Flags: f, Max: -1, Completes: "stack",
		Run: s.Connected(func(ctx context.Context, api *client.Client, stacks []string) error {
			tags, err := api.ListImageTags(ctx, stacks...)
			if err != nil {
				return err
			}
			s.Report(tags)
			rows := make([]row, len(tags))
			for i, tag := range tags {
				rows[i] = rowOf(tag)
			}
			return format.Write(s.Out, table, l.Format, l.Quiet, rows)
		}),
	}
}

func rowOf(tag imagespec.Tag) row {
	r := row{Service: tag.Service, Image: tag.Image, Updates: cmp.Or(string(tag.Mode), "off"), Stack: tag.Stack, Digest: tag.Digest, Newest: tag.Newest}
	if tag.IsBase {
		r.Image = "FROM " + tag.Image
	}
	switch {
	case tag.Digest == "":
		r.Status = "not checked: no registry had it at the last deploy"
	case tag.Error != "":
		r.Status = "unknown: " + tag.Error
	case !tag.HasMoved():
		r.Status = "current"
	case tag.WaitsFor != "":
		r.Status = "new image; waits for " + tag.WaitsFor
	default:
		r.Status = "new image"
	}
	return r
}
