package service

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
	"shoal/core/sensitive"
	"shoal/core/specdiff"
)

func serviceHistory(s *command.Shell) *command.Command {
	l, f := command.NewList("revision numbers")
	return &command.Command{
		Name: "history", Operands: "[OPTIONS] SERVICE", Short: "List the revisions of a service",
		Long: "Each change to a service's specification creates a revision. The last 10 are kept, plus any that still have tasks.\n" +
			"One with 'no image' cannot be restored. See also: shoal service diff, shoal service rollback --to.",
		Flags: f, Min: 1, Max: 1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			h, err := apiClient.ServiceRevisions(ctx, args[0])
			if err != nil {
				return err
			}
			var missing progress.MissingImages
			if !l.Quiet && slices.ContainsFunc(h.Revisions, func(r api.Revision) bool { return progress.IsBuilt(r.Run) }) {
				images, err := apiClient.ListMissingServiceImages(ctx, h.ServiceID)
				missing = progress.CollectMissingImages(s, images, err)
			}
			defer missing.Explain(s)
			rows := format.RevisionRows(h, time.Now())
			entries := make([]historyEntry, len(h.Revisions))
			for i, r := range h.Revisions {
				rows[i].Note = missing.Mark(r.Number, rows[i].Note)
				entries[i] = historyEntry{Revision: r, MissingImages: missing[r.Number]}
			}
			s.ReportSpecs(entries)
			table := format.RevisionTable()
			if slices.ContainsFunc(h.Revisions, func(r api.Revision) bool { return r.StackRevision != 0 && r.StackRevision != r.Number }) {
				table.Default += "\t{{.StackRevision}}"
			}
			return format.Write(s.Out, table, l.Format, l.Quiet, rows)
		}),
	}
}

// historyEntry is a revision for --output.
type historyEntry struct {
	api.Revision
	// MissingImages has the service's name if no node has its built image, as in the history of a stack.
	MissingImages []string `json:",omitempty"`
}

func serviceDiff(s *command.Shell) *command.Command {
	var mask specdiff.Masker
	f := &command.Flags{}
	AddShowValues(f, &mask.ShowsValues)
	return &command.Command{
		Name: "diff", Reports: true, Operands: "[OPTIONS] SERVICE [REVISION [REVISION]]", Short: "Show what changed between two revisions of a service",
		Long: "Compares the current revision with the previous one, or with the revision given.\n" +
			"Removed lines start with '-' and added lines with '+'. See also: shoal service history.",
		Flags: f, Min: 1, Max: 3, Completes: "service",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			numbers, err := RevisionNumbers(args[1:])
			if err != nil {
				return err
			}
			h, err := apiClient.ServiceRevisions(ctx, args[0])
			if err != nil {
				return err
			}
			from, to, err := PickRevisions("service "+h.Name, h.Revisions, numbers, func(r api.Revision) (uint64, bool) { return r.Number, r.Current })
			if err != nil {
				return err
			}
			if from.Routes == nil || to.Routes == nil { // unknown routes are no difference
				from.Routes = nil
				to.Routes = nil
			}
			s.Report(mask.CompareStacks(asStack(from), asStack(to)))
			if !mask.ShowsValues {
				from, to = sensitive.HideChange(from, to)
			}
			return PrintMasked(ctx, s, to.Spec.Labels[stackspec.Label], func(w io.Writer) error { return format.WriteDiff(w, h.Name, from, to) })
		}),
	}
}

func asStack(r api.Revision) stackspec.Spec {
	return stackspec.Spec{Services: []api.ServiceSpec{{ServiceSpec: r.Spec, Run: r.Run, Routes: r.Routes}}}
}

// RevisionNumbers parses operands that are revision numbers.
func RevisionNumbers(args []string) (numbers []uint64, err error) {
	for _, arg := range args {
		var n command.Count
		if err := n.Set(arg); err != nil || n == 0 {
			return nil, fmt.Errorf("invalid revision %q: must be a positive integer", arg)
		}
		numbers = append(numbers, uint64(n))
	}
	return numbers, nil
}

// PickRevisions returns the revisions to compare, from a history that starts with the newest.
// from defaults to the one before the current revision, and to defaults to the current one.
func PickRevisions[R any](owner string, all []R, numbers []uint64, describe func(R) (number uint64, current bool)) (from, to R, err error) {
	kept, current := make([]string, len(all)), 0
	for i, r := range all {
		number, isCurrent := describe(r)
		kept[i] = fmt.Sprint(number)
		if isCurrent {
			current = i
		}
	}
	picked := [2]int{current + 1, current}
	for i, n := range numbers {
		picked[i] = slices.Index(kept, fmt.Sprint(n))
		if picked[i] < 0 {
			return from, to, fmt.Errorf("revision %d of %s not found; available revisions: %s", n, owner, strings.Join(kept, ", "))
		}
	}
	switch {
	case len(all) == 0:
		return from, to, fmt.Errorf("%s has no current revision", owner)
	case picked[0] == len(all):
		return from, to, fmt.Errorf("%s has no revision before %s", owner, kept[current])
	}
	return all[picked[0]], all[picked[1]], nil
}

// ExitCodes is the help paragraph of commands that wait for convergence.
const ExitCodes = "\n\nExit codes: 0 converged, 1 rejected, paused or failed, 124 timed out, 125 bad flag, 130 interrupted (the operation continues)."

func serviceRollback(s *command.Shell) *command.Command {
	var (
		w  progress.WaitFlags
		to command.Count
		f  = &command.Flags{}
	)
	f.Add(&to, "uint", "to", `Revision to roll back to (see "shoal service history")`).Def("the previous specification")
	w.Add(f)
	return &command.Command{
		Name: "rollback", Operands: "[OPTIONS] SERVICE", Short: "Revert changes to a service's configuration",
		Long:  "Waits until the service has converged, unless --detach is given." + ExitCodes,
		Flags: f, Min: 1, Max: 1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			if f.Changed("to") && to == 0 {
				return command.BadFlag("to", "0", "must be a positive integer")
			}
			w.Rollback = true
			return steer(ctx, s, apiClient, w, args[0], func(c *client.Client, ctx context.Context, ref string) (api.UpdateResponse, error) {
				return c.RollbackService(ctx, ref, uint64(to))
			})
		}),
	}
}

func servicePause(s *command.Shell) *command.Command {
	return &command.Command{
		Name: "pause", Operands: "SERVICE", Short: "Pause the update of a service",
		Long: "Replacements in progress finish, and no new ones start. Also pauses a rollback.\n" +
			"A canary or blue-green update stays at its step, and can still be aborted automatically.\n" +
			"See also: shoal service resume, shoal service abort.",
		Min: 1, Max: 1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			return steer(ctx, s, apiClient, progress.WaitFlags{Detach: true}, args[0], (*client.Client).PauseUpdate)
		}),
	}
}

func serviceResume(s *command.Shell) *command.Command {
	return steering(s, (*client.Client).ResumeUpdate, "resume", "Resume the paused update of a service",
		"Continues an update or rollback that was paused manually or by a failure. Earlier task failures are no longer counted.\n"+
			"A canary or blue-green update continues at its step."+untilPromotion)
}

const untilPromotion = "\nIf the update needs promotion again, the command says so and exits with 0."

// FullUsage is the help of --full, for a service or a stack.
const FullUsage = "Skip all remaining steps of a canary"

func servicePromote(s *command.Shell) *command.Command {
	var full bool
	promote := func(c *client.Client, ctx context.Context, ref string) (api.UpdateResponse, error) {
		return c.PromoteUpdate(ctx, ref, full)
	}
	c := steering(s, promote, "promote", "Promote the canary or blue-green update of a service",
		"Moves a canary to its next weight. Switches a blue-green update once it is ready, with the others of its stack."+untilPromotion)
	c.Flags.Toggle(&full, "full", FullUsage)
	return c
}

func serviceAbort(s *command.Shell) *command.Command {
	return steering(s, (*client.Client).AbortUpdate, "abort", "Abort the update of a service",
		"Rolls the service back to its previous specification, using its rollback settings.\n"+
			"A canary or blue-green update returns all traffic to the old tasks at once, also while they are retained after a switch.\n"+
			"The blue-green updates of a stack are aborted together.")
}

// updateAction is a client method that controls the update of a service.
type updateAction func(*client.Client, context.Context, string) (api.UpdateResponse, error)

func steering(s *command.Shell, action updateAction, name, short, long string) *command.Command {
	var (
		w = progress.WaitFlags{UntilPromotion: true}
		f = &command.Flags{}
	)
	w.Add(f)
	return &command.Command{
		Name: name, Operands: "[OPTIONS] SERVICE", Short: short,
		Long:  long + "\nWaits until the service has converged, unless --detach is given." + ExitCodes,
		Flags: f, Min: 1, Max: 1, Completes: "service",
		Run: s.Connected(func(ctx context.Context, apiClient *client.Client, args []string) error {
			return steer(ctx, s, apiClient, w, args[0], action)
		}),
	}
}

// steer asks for something to be done to the update of a service, and waits for
// what comes of it.
func steer(ctx context.Context, s *command.Shell, apiClient *client.Client, w progress.WaitFlags, ref string, action updateAction) error {
	answer, err := action(apiClient, ctx, ref)
	if err != nil {
		return err
	}
	if answer.Warning != "" {
		s.Warn([]string{answer.Warning})
	}
	fmt.Fprintln(s.Out, ref)
	if w.Detach {
		return nil
	}
	// Whoever resumes a rollback has asked for it as well.
	w.Rollback = w.Rollback || answer.UpdateStatus != nil && answer.UpdateStatus.State == swarm.UpdateStateRollbackStarted
	return progress.Wait(ctx, s, apiClient, w, ref)
}
