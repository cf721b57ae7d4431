package stack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/command/service"
	"shoal/cli/format"
	"shoal/cli/progress"
	"shoal/core/specdiff"
)

func stackRevisions(ctx context.Context, api *client.Client, name string) (all []stackspec.Revision, err error) {
	if all, err = api.StackRevisions(ctx, name); err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("stack %s has no revisions because it was not deployed with 'shoal stack deploy'; use 'shoal stack export %s' to see its current state", name, name)
	}
	return all, nil
}

func stackHistory(s *command.Shell) *command.Command {
	l, f := command.NewList("revision numbers")
	return &command.Command{
		Name: "history", Operands: "[OPTIONS] STACK", Short: "List the revisions of a stack",
		Long: "Each deployment that changes the stack creates a revision. The last 25 are kept. One with 'no image' cannot be restored.\n" +
			"A commit that ends in '+' had local changes. --format also supports .Author, .Subject, .Message, .Outcome, .Changed and .Images.\n" +
			"See also: shoal history, shoal stack diff, shoal stack rollback --to, shoal stack get --revision.",
		Flags: f, Min: 1, Max: 1, Completes: "stack",
		Run: onStack(s, func(ctx context.Context, api *client.Client, args []string) error {
			all, err := stackRevisions(ctx, api, args[0])
			if err != nil {
				return err
			}
			var missing progress.MissingImages
			if !l.Quiet && slices.ContainsFunc(all, hasBuiltImage) {
				images, err := api.ListMissingStackImages(ctx, args[0])
				missing = progress.CollectMissingImages(s, images, err)
			}
			defer missing.Explain(s)
			rows := format.StackRevisionRows(all, time.Now())
			for i, r := range all {
				rows[i].Status = missing.Mark(r.Number, rows[i].Status)
				rows[i].Note = missing.Mark(r.Number, rows[i].Note)
			}
			s.Report(historyEntries(all, missing))
			return format.Write(s.Out, format.StackRevisions(), l.Format, l.Quiet, rows)
		}),
	}
}

func hasBuiltImage(r stackspec.Revision) bool {
	return slices.ContainsFunc(r.Spec.Services, func(s stackspec.Service) bool { return progress.IsBuilt(s.Run) })
}

// historyEntry is a revision for --output. It has no spec, whose variables may be passwords.
type historyEntry struct {
	stackspec.Revision
	Spec      *stackspec.Spec `json:",omitempty"`
	NewImages []string
	// MissingImages names the services whose built image no node has.
	MissingImages []string `json:",omitempty"`
}

func historyEntries(all []stackspec.Revision, missing progress.MissingImages) (entries []historyEntry) {
	for i, r := range all {
		entries = append(entries, historyEntry{Revision: r, NewImages: append([]string{}, specdiff.NewImages(all, i)...), MissingImages: missing[r.Number]})
	}
	return entries
}

func stackDiff(s *command.Shell) *command.Command {
	var (
		c    composeFlags
		mask specdiff.Masker
		f    = &command.Flags{}
	)
	c.add(f)
	service.AddShowValues(f, &mask.ShowsValues)
	return &command.Command{
		Name: "diff", Reports: true, Operands: "[OPTIONS] STACK [REVISION [REVISION]]", Short: "Compare stack revisions, or a running stack with compose files",
		Long: "Compares the current revision with the previous one, with the revision given, or with --compose-file.\n" +
			"Removed lines start with '-' and added lines with '+'. Values that can be passwords are hidden.\n" +
			"See also: shoal stack history, shoal stack plan.",
		Flags: f, Min: 1, Max: 3, Completes: "stack",
		Run: withValidStack(func(ctx context.Context, args []string) error {
			isComposeFlag := func(name string) bool { return name != "show-values" }
			if slices.ContainsFunc(f.Given(), isComposeFlag) {
				if len(args) > 1 {
					return errors.New("--compose-file cannot be combined with revision numbers")
				}
				return diffFiles(ctx, s, &c, args[0], mask)
			}
			api, err := s.Connect()
			if err != nil {
				return err
			}
			numbers, err := service.RevisionNumbers(args[1:])
			if err != nil {
				return err
			}
			all, err := stackRevisions(ctx, api, args[0])
			if err != nil {
				return err
			}
			from, to, err := pickStackRevisions(args[0], all, numbers...)
			if err != nil {
				return err
			}
			for _, r := range []*stackspec.Revision{&from, &to} {
				if err := fillConfigs(ctx, api, &r.Spec); err != nil {
					return err
				}
			}
			s.Report(mask.CompareStacks(from.Spec, to.Spec))
			from.Spec, to.Spec = mask.Specs(from.Spec, to.Spec)
			return service.PrintMasked(ctx, s, args[0], func(w io.Writer) error {
				return format.WriteStackDiff(w, fmt.Sprintf("stack %s: revision %d to %d", args[0], from.Number, to.Number), from.Spec, to.Spec)
			})
		}),
	}
}

// fillConfigs gets the contents of a revision's configs, which are stored once
// and not with each revision.
func fillConfigs(ctx context.Context, api *client.Client, spec *stackspec.Spec) error {
	ids := map[string]string{}
	for _, service := range spec.AllServices() {
		if c := service.TaskTemplate.ContainerSpec; c != nil {
			for _, ref := range c.Configs {
				ids[ref.ConfigName] = ref.ConfigID
			}
		}
	}
	for i := range spec.Configs {
		c := &spec.Configs[i]
		if c.Data != nil {
			continue
		}
		found, _, err := api.ConfigInspectWithRaw(ctx, cmp.Or(ids[c.Name], c.Name))
		if errdefs.IsNotFound(err) {
			continue // removed by hand, with all its versions
		}
		if err != nil {
			return err
		}
		c.Data = found.Spec.Data
	}
	return nil
}

// pickStackRevisions finds the two that are to be compared.
func pickStackRevisions(name string, all []stackspec.Revision, numbers ...uint64) (from, to stackspec.Revision, err error) {
	return service.PickRevisions("stack "+name, all, numbers, func(r stackspec.Revision) (uint64, bool) { return r.Number, r.Current })
}
