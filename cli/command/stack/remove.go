package stack

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/client"
	"shoal/api/stackspec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
)

func stackRemove(s *command.Shell) *command.Command {
	var (
		w progress.WaitFlags
		o removeFlags
		f = &command.Flags{}
	)
	f.Toggle(&w.Detach, "detach,d", "Exit immediately instead of waiting for the removal to finish")
	f.Toggle(&o.dryRun, "dry-run", "List what would be removed without changing anything")
	f.Toggle(&o.volumes, "volumes,v", "Also move the stack's volumes to the trash, except external ones, and delete its saved logs")
	f.Toggle(&w.Quiet, "quiet,q", "Suppress progress output")
	f.Add(&command.Span{P: &w.Timeout}, "duration", "wait-timeout", "Stop waiting after this duration (exit code 124); the removal continues").Def("0 = no timeout")
	return &command.Command{
		Name: "rm", Aliases: []string{"remove", "down"}, Operands: "[OPTIONS] STACK [STACK...]", Short: "Remove one or more stacks",
		Long:  "Waits until the stack's tasks have stopped and its networks, secrets and configs are removed.\nVolumes are kept, unless --volumes is given. Generated secrets are kept while their data can be restored.",
		Flags: f, Min: 1, Max: -1, Completes: "stack",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			return removeStacks(ctx, s, api, w, args, o)
		}),
	}
}

type removeFlags struct{ dryRun, volumes bool }

// removeStacks removes stacks in the given order. One that is blocked is waited for at the end, because a later
// stack may be what uses its network.
func removeStacks(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, names []string, o removeFlags) error {
	var errs []error
	var blocked []*removal
	for i, name := range names {
		later := names[i+1:]
		r, err := startRemoval(ctx, s, api, name, o)
		if r != nil && !w.Detach {
			err = r.wait(ctx, s, api, w, len(later) > 0)
		}
		switch {
		case isAbandoned(err):
			if len(later) > 0 {
				fmt.Fprintln(s.Err, "Not removed:", strings.Join(later, ", "))
			}
			return err
		case errors.Is(err, errBlocked):
			blocked = append(blocked, r)
		default:
			errs = append(errs, err)
		}
	}
	for _, r := range blocked {
		err := r.wait(ctx, s, api, w, false)
		if isAbandoned(err) {
			return err
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// isAbandoned reports a timeout or Ctrl-C, which applies to all stacks.
func isAbandoned(err error) bool {
	return errors.As(err, new(*command.ExitError))
}

var errBlocked = errors.New("the removal waits for an object that is in use")

// removal is a stack that the cluster is removing.
type removal struct {
	name    string
	volumes []stackspec.Volume
}

// startRemoval returns nil if there is nothing to wait for.
func startRemoval(ctx context.Context, s *command.Shell, api *client.Client, name string, o removeFlags) (*removal, error) {
	if err := checkStack(name); err != nil {
		return nil, err
	}
	verb := "Would remove"
	remove := api.RemoveStack
	var volumes []stackspec.Volume
	had, err := api.InspectStack(ctx, name)
	mayHaveVolumes := err == nil || errdefs.IsNotFound(err)
	if o.volumes && errdefs.IsNotFound(err) { // only a stack's history names its plain volumes
		defer fmt.Fprintln(s.Err, "'shoal volume ls --orphans' lists the plain volumes that removed stacks have left.")
	}
	if o.volumes && mayHaveVolumes {
		remove = api.RemoveStackWithVolumes
		volumes, err = listVolumes(ctx, api, name, err)
	}
	if err == nil && !o.dryRun {
		verb = "Removing"
		err = remove(ctx, name)
	}
	isRemoved := err == nil || errdefs.IsNotFound(err)
	deletesLogs := o.volumes && isRemoved && !o.dryRun
	if deletesLogs && deleteLogs(ctx, s, api, name, had.CreatedAt) {
		defer fmt.Fprintln(s.Out, "Deleted the saved logs of stack", name)
		if err != nil { // they were all that was left
			return nil, nil
		}
	}
	if errdefs.IsNotFound(err) {
		fmt.Fprintln(s.Err, "Nothing found in stack:", name)
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	warnOfRelease(ctx, s, api, name)
	s.Warn(had.UsedBy)
	printRemoved(s, verb, had, volumes)
	if !o.dryRun {
		return &removal{name: name, volumes: volumes}, nil
	}
	if o.volumes {
		fmt.Fprintln(s.Out, "Would delete the saved logs of stack", name)
	}
	return nil, nil
}

func deleteLogs(ctx context.Context, s *command.Shell, api *client.Client, stack string, createdAt time.Time) (found bool) {
	deleted := api.DeleteLogs(ctx, stack, createdAt)
	s.Warn(deleted.Warnings)
	return deleted.Found
}

func printRemoved(s *command.Shell, verb string, had stackspec.Stack, volumes []stackspec.Volume) {
	for _, p := range had.Services {
		fmt.Fprintln(s.Out, verb, "service", p.Name)
	}
	for _, kind := range []struct {
		name string
		of   []string
	}{{"secret", had.Secrets}, {"config", had.Configs}, {"network", had.Networks}} {
		for _, object := range kind.of {
			fmt.Fprintln(s.Out, verb, kind.name, object)
		}
	}
	for _, name := range had.GeneratedSecrets {
		if had.Clone != nil && len(volumes) > 0 { // it is a copy of the source's
			fmt.Fprintln(s.Out, verb, "secret", name)
		} else {
			fmt.Fprintln(s.Out, "Keeping generated secret", name, "for the stack's data")
		}
	}
	for _, volume := range volumes {
		if volume.Kept != "" {
			s.Warn([]string{fmt.Sprintf("volume %s is kept, because %s", volume.Name, volume.Kept)})
			continue
		}
		fmt.Fprintln(s.Out, verb, "volume", volume.Name, "(to the trash)")
	}
}

// listVolumes returns stackErr, that of the stack's inspection, unless the stack has left volumes.
func listVolumes(ctx context.Context, api *client.Client, name string, stackErr error) ([]stackspec.Volume, error) {
	volumes, err := api.StackVolumes(ctx, name)
	if err == nil && len(volumes) == 0 {
		return nil, stackErr
	}
	return volumes, err
}

// wait ends when the stack no longer exists. With yields, it may return errBlocked instead.
func (r *removal) wait(ctx context.Context, s *command.Shell, api *client.Client, w progress.WaitFlags, yields bool) error {
	name := r.name
	err := progress.Watch(ctx, w.Timeout, progress.Display(s, w.Quiet), func(ctx context.Context) (progress.Outcome, error) {
		now, err := api.InspectStack(ctx, name)
		if errdefs.IsNotFound(err) {
			return progress.Outcome{Frame: format.Frame{Header: "stack " + name + ": removed"}, Done: true}, nil
		}
		if err != nil {
			return progress.Outcome{}, err
		}
		f := format.Frame{Header: fmt.Sprintf("stack %s: removing (services: %d, networks: %d)", name, len(now.Services), len(now.Networks)), Footer: now.Message}
		if now.Phase != stackspec.Removing {
			return progress.Outcome{Frame: f, Err: fmt.Errorf("stack %s was redeployed during removal", name)}, nil
		}
		if isBlocked(now) && yields {
			return progress.Outcome{Frame: f, Err: errBlocked}, nil
		}
		return progress.Outcome{Frame: f}, nil
	}, func(last format.Frame) error {
		if ctx.Err() == nil {
			return &command.ExitError{Code: command.CodeTimeout, Err: fmt.Errorf("%s after --wait-timeout %s; the removal continues in background", last.Header, w.Timeout)}
		}
		fmt.Fprintln(s.Err, "The removal continues in background.")
		return &command.ExitError{Code: command.CodeInterrupted}
	})
	if errors.Is(err, errBlocked) {
		return err
	}
	for _, volume := range r.volumes {
		s.WarnOfTrashedDisks(ctx, api, volume.Name)
	}
	return err
}

func isBlocked(removing stackspec.Stack) bool {
	if removing.Removal == "" { // a leader of 1.2.0 gives a removal a message only then
		return removing.Message != ""
	}
	return removing.Removal == stackspec.RemovalBlocked
}

func warnOfRelease(ctx context.Context, s *command.Shell, api *client.Client, name string) {
	release, _ := api.InspectRelease(ctx, name) // most stacks have none
	if _, deployed := release.Deployed(); deployed {
		s.Warn([]string{fmt.Sprintf("stack %s belongs to a release, which stays installed: remove it with 'shoal app uninstall %[1]s'", name)})
	}
}
