package app

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/containerd/errdefs"

	"shoal/api/appspec"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/core/specdiff"
)

func releaseCommands(s *command.Shell) []*command.Command {
	return []*command.Command{
		installCommand(s), upgradeCommand(s), rollbackCommand(s), uninstallCommand(s), listReleasesCommand(s), statusCommand(s),
		historyCommand(s), getCommand(s), diffCommand(s), testCommand(s), cancelCommand(s),
	}
}

// release is a release as it was when a command started.
type release struct {
	appspec.Release
	shell *command.Shell
	api   *client.Client
	// Reads are cached, because each is audited.
	contents map[uint64]appspec.Content
	rendered *appspec.Lookup

	showsValues bool
}

// findRelease returns a release, which has no history if it does not exist.
func findRelease(ctx context.Context, s *command.Shell, name string) (*release, error) {
	api, err := s.Connect()
	if err != nil {
		return nil, err
	}
	r := &release{shell: s, api: api, contents: map[uint64]appspec.Content{}}
	if r.Release, err = api.InspectRelease(ctx, name); errdefs.IsNotFound(err) {
		r.Release = appspec.Release{Name: name, NextRevision: 1}
		err = nil
	}
	return r, err
}

// openRelease returns a release that must exist.
func openRelease(ctx context.Context, s *command.Shell, name string) (*release, error) {
	r, err := findRelease(ctx, s, name)
	if err == nil && !r.exists() {
		err = errdefs.ErrNotFound.WithMessage(fmt.Sprintf("release %s not found; see 'shoal app ls --all'", name))
	}
	return r, err
}

// withRelease returns a Command.Run for a command whose first operand is a release.
func withRelease(s *command.Shell, run func(context.Context, *release) error) func(context.Context, []string) error {
	return func(ctx context.Context, args []string) error {
		r, err := openRelease(ctx, s, args[0])
		if err != nil {
			return err
		}
		return run(ctx, r)
	}
}

func (r *release) exists() bool { return len(r.History) > 0 }

func (r *release) installed() bool { return r.exists() && r.Latest().Status != appspec.Uninstalled }

// current returns the deployed revision, or else the latest.
func (r *release) current() appspec.Revision {
	if deployed, ok := r.Deployed(); ok {
		return deployed
	}
	return r.Latest()
}

// revision returns a stored revision. Number 0 means the latest.
func (r *release) revision(number uint64) (appspec.Revision, error) {
	if number == 0 {
		return r.Latest(), nil
	}
	if i := slices.IndexFunc(r.History, func(rev appspec.Revision) bool { return rev.Number == number }); i >= 0 {
		return r.History[i], nil
	}
	stored := make([]string, len(r.History))
	for i, rev := range r.History {
		stored[i] = strconv.FormatUint(rev.Number, 10)
	}
	return appspec.Revision{}, fmt.Errorf("revision %d of release %s not found; available revisions: %s", number, r.Name, strings.Join(stored, ", "))
}

// content returns the content of a stored revision. Number 0 means the latest.
func (r *release) content(ctx context.Context, number uint64) (appspec.Content, error) {
	rev, err := r.revision(number)
	if err != nil {
		return appspec.Content{}, err
	}
	c, cached := r.contents[rev.Number]
	if !cached {
		if c, err = r.api.ReleaseContent(ctx, r.Name, rev.Number); err != nil {
			return c, err
		}
		r.contents[rev.Number] = c
	}
	return c, nil
}

// lookup returns what the stored revisions have rendered, which is nothing for a new release.
func (r *release) lookup(ctx context.Context) (appspec.Lookup, error) {
	if r.rendered == nil && r.exists() {
		found, err := r.api.ReleaseLookup(ctx, r.Name)
		if err != nil {
			return found, err
		}
		r.rendered = &found
	}
	return *cmp.Or(r.rendered, &appspec.Lookup{}), nil
}

// masker hides the sensitive values of all stored revisions, and of more.
func (r *release) masker(ctx context.Context, more ...appspec.Content) (specdiff.Masker, error) {
	stored, err := r.lookup(ctx)
	stored.Names = append([]string{"release " + r.Name, "stack " + r.Name}, stored.Names...)
	mask := specdiff.NewReleaseMasker(stored, more...)
	mask.ShowsValues = r.showsValues
	return mask, err
}

// warn goes through the shell, from which a Git source collects the warnings.
func (r *release) warn(mask specdiff.Masker, warnings []string) {
	for _, warning := range warnings {
		r.shell.Warn([]string{mask.Text(warning)})
	}
}
