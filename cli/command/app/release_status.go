package app

import (
	"context"
	"io"
	"math"
	"time"

	"shoal/api/appspec"
	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
)

func listReleasesCommand(s *command.Shell) *command.Command {
	var (
		output     releaseOutput
		all, quiet bool
		f          = &command.Flags{}
	)
	output.add(f)
	f.Toggle(&all, "all,a", "Include uninstalled releases")
	f.Toggle(&quiet, "quiet,q", "Only display names")
	f.Toggle(&quiet, "short", "Alias for --quiet")
	return &command.Command{
		Name: "ls", Aliases: []string{"list"}, Operands: "[OPTIONS]", Short: "List releases", Flags: f,
		Run: s.Connected(func(ctx context.Context, api *client.Client, _ []string) error {
			releases, err := api.ListReleases(ctx)
			if err != nil {
				return err
			}
			rows, names := []format.ReleaseRow{}, []string{}
			for _, r := range releases {
				if all || r.Latest().Status != appspec.Uninstalled {
					rows, names = append(rows, format.NewReleaseRow(r.Name, r.Latest(), time.Now())), append(names, r.Name)
				}
			}
			if err := markStopped(ctx, api, rows); err != nil {
				return err
			}
			if quiet && output.template == "" && output.structured() {
				return printObject(s, output, names, nil)
			}
			return printListing(s, output, format.Releases(), quiet, rows)
		}),
	}
}

// markStopped replaces the status of the releases whose stacks are stopped.
func markStopped(ctx context.Context, api *client.Client, rows []format.ReleaseRow) error {
	stacks, err := api.ListStacks(ctx)
	phases := map[string]stackspec.Phase{}
	for _, s := range stacks {
		phases[s.Name] = s.Phase
	}
	for i, row := range rows {
		if phase := phases[row.Name]; phase.IsStopped() {
			rows[i].Status = string(phase)
		}
	}
	return err
}

func historyCommand(s *command.Shell) *command.Command {
	var (
		output releaseOutput
		quiet  bool
		limit  = int64(appspec.MaxHistory)
		f      = &command.Flags{}
	)
	output.add(f)
	f.Toggle(&quiet, "quiet,q", "Only display revision numbers")
	f.Add(&command.Integer{P: &limit, Min: 1, Max: math.MaxInt64}, "int", "max", "List only this many of the newest revisions")
	return &command.Command{
		Name: "history", Aliases: []string{"hist"}, Operands: "[OPTIONS] NAME", Short: "List the revisions of a release",
		Long:  "A revision with a snapshot can be restored with its data: shoal app rollback NAME REVISION --with-data.",
		Flags: f, Min: 1, Max: 1, Completes: "release",
		Run: withRelease(s, func(_ context.Context, r *release) error {
			var rows []format.ReleaseRow
			for _, rev := range r.History[max(int64(len(r.History))-limit, 0):] {
				rows = append(rows, format.NewReleaseRow(r.Name, rev, time.Now()))
			}
			return printListing(s, output, format.ReleaseHistory(), quiet, rows)
		}),
	}
}

func statusCommand(s *command.Shell) *command.Command {
	var (
		output   releaseOutput
		revision revisionsValue
		f        = &command.Flags{}
	)
	output.add(f)
	f.Add(&revision, "uint", "revision", "Revision to show").Def("the latest")
	return &command.Command{
		Name: "status", Operands: "[OPTIONS] NAME", Short: "Show the status of a release",
		Long: "Shows the revision, the services, the operation in progress, the logs of a failed hook, and the chart's notes.\n" +
			"Sensitive values are hidden; 'shoal app get notes' prints the notes unchanged.",
		Flags: f, Min: 1, Max: 1, Completes: "release",
		Run: withRelease(s, func(ctx context.Context, r *release) error {
			status, err := r.status(ctx, revision.last())
			if err != nil {
				return err
			}
			return printStatus(s, output, status)
		}),
	}
}

func printStatus(s *command.Shell, output releaseOutput, status format.ReleaseStatus) error {
	return printObject(s, output, status, func(w io.Writer) error { return format.WriteReleaseStatus(w, status, time.Now()) })
}

// status describes a revision. Only the latest has services and an operation.
func (r *release) status(ctx context.Context, number uint64) (status format.ReleaseStatus, err error) {
	rev, err := r.revision(number)
	if err != nil {
		return status, err
	}
	details, err := r.api.ReleaseDetails(ctx, r.Name, rev.Number)
	if err != nil {
		return status, err
	}
	status = format.ReleaseStatus{
		Name: r.Name, Revision: rev.Number, Status: rev.Status, Chart: rev.Chart, UpdatedAt: rev.UpdatedAt,
		Description: rev.Description, Notes: details.Notes,
	}
	if rev.FailedHook != nil {
		status.FailedHooks = []appspec.Step{*rev.FailedHook}
	}
	if rev.Number != r.Latest().Number {
		return status, nil
	}
	if failed := failedHooks(r.Operation); len(failed) > 0 {
		status.FailedHooks = failed
	}
	status.Operation, status.KeptVolumes = &r.Operation, r.Volumes
	if r.installed() {
		status.Services = details.Services
		stack, _ := r.api.InspectStack(ctx, r.Name) // a failed install may have none
		if stack.Phase.IsStopped() {
			status.Status = appspec.Status(stack.Phase)
		}
	} else {
		status.Notes = ""
	}
	return status, nil
}
