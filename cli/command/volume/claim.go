package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
)

func create(s *command.Shell) *command.Command {
	var (
		clone  volumespec.Clone
		source string
		f      = newClaimFlags()
	)
	f.Text(&f.given.Class, "class", "Volume class").Def("from 'shoal volume class ls'")
	f.Choice(&f.given.Per, "per", "One volume for all tasks, or one for each replica", volumespec.PerService, volumespec.PerReplica).Def(`"service"`)
	f.Func(f.labels.add, "list", "label", "Label of the claim, repeatable (format: KEY=VALUE)")
	f.Func(func(from string) error {
		var named bool
		if source, clone.Snapshot, named = strings.Cut(from, ":"); source == "" || named && clone.Snapshot == "" {
			return errors.New("must be VOLUME or VOLUME:SNAPSHOT")
		}
		return nil
	}, "string", "from", "Start with a copy of a volume or snapshot (format: VOLUME[:SNAPSHOT])")
	f.Text(&clone.Node, "node", "Node for the copy, with --from")
	wait := waitFlags(f.Flags)
	return &command.Command{
		Name: "create", Operands: "[OPTIONS] NAME", Short: "Create a volume claim",
		Long: "Services use the claim with --mount source=NAME,target=PATH. Its volume is created where the first task is placed.\n" +
			"An existing volume with this name is adopted with its data.",
		Flags: f.Flags, Min: 1, Max: 1,
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) (err error) {
			clone.Claim.Name = args[0]
			if err := f.applyTo(&clone.Claim); err != nil {
				return err
			}
			if source != "" {
				return runClone(ctx, s, api, *wait, source, clone)
			}
			if f.Changed("node") {
				return errors.New("--node requires --from; a new volume is created on the node of its first task")
			}
			if err := api.CreateClaim(ctx, clone.Claim); err != nil {
				return err
			}
			fmt.Fprintln(s.Out, args[0])
			return nil
		}),
	}
}

func runClone(ctx context.Context, s *command.Shell, api *client.Client, wait progress.WaitFlags, source string, clone volumespec.Clone) (err error) {
	if clone.Node, err = nodeRef(ctx, api, clone.Node); err != nil {
		return err
	}
	o, err := api.CloneVolume(ctx, source, clone)
	if err != nil {
		return err
	}
	return progress.WaitOperations(ctx, s, api, wait, o)
}

func update(s *command.Shell) *command.Command {
	f := newClaimFlags()
	f.Func(f.labels.add, "list", "label-add", "Add or update a label (format: KEY=VALUE)")
	f.Func(f.labels.remove, "list", "label-rm", "Remove a label by its key")
	return &command.Command{
		Name: "update", Operands: "[OPTIONS] CLAIM", Short: "Update a volume claim",
		Long:  "Options that are not given stay as they are. The next deploy of a stack resets its claims to the compose file.",
		Flags: f.Flags, Min: 1, Max: 1, Completes: "volume",
		Run: s.Each(func(ctx context.Context, api *client.Client, ref string) error {
			if len(f.Given()) == 0 {
				return errors.New("nothing to update; see 'shoal volume update --help'")
			}
			err := command.Reread(func() error { return updateClaim(ctx, api, ref, f) })
			if err != nil || !f.Changed("size") {
				return err
			}
			return progress.AwaitResize(ctx, s, api, ref)
		}),
	}
}

func updateClaim(ctx context.Context, api *client.Client, ref string, f *claimFlags) error {
	current, err := api.InspectClaim(ctx, ref)
	if errdefs.IsNotFound(err) {
		return fmt.Errorf("%w\nOnly claims have settings; 'shoal volume create NAME' turns a plain volume into a claim", err)
	}
	if err != nil {
		return err
	}
	if err := f.applyTo(&current.Claim); err != nil {
		return err
	}
	return api.UpdateClaim(ctx, current.Claim, current.Version)
}

func claimCommand(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "claim", Short: "Manage volume claims",
		Commands: []*command.Command{
			inspectCommand(s, "CLAIM", "claims", func(ctx context.Context, api *client.Client, ref string) (any, error) {
				return api.InspectClaim(ctx, ref)
			}),
			listClaims(s),
			{
				Name: "rm", Aliases: []string{"remove"}, Operands: "CLAIM [CLAIM...]", Short: "Remove one or more claims",
				Long: "The reclaim policy of the class decides whether the claim's volumes are kept, moved to the trash or deleted.",
				Min:  1, Max: -1, Completes: "volume",
				Run: s.ForEach((*client.Client).RemoveClaim),
			},
		},
	}
}

func listClaims(s *command.Shell) *command.Command {
	l, f := command.NewList("names", "class", "label", "name", "service")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List claims", Flags: f, Max: 0,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			claims, err := api.ListClaims(ctx)
			if err != nil {
				return err
			}
			filter := l.Filter.Value()
			claims = slices.DeleteFunc(claims, func(c volumespec.ClaimStatus) bool {
				return !hasPrefix(filter, "name", c.Name) || !equals(filter, "class", c.Class) || !equals(filter, "service", c.Services...) || !filter.MatchKVList("label", c.Labels)
			})
			s.Report(claims)
			return format.Write(s.Out, format.Claims(), l.Format, l.Quiet, format.ClaimRows(claims, time.Now()))
		}),
	}
}
