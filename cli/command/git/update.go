package git

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/cli/command"
	"shoal/cli/progress"
)

const updateHelp = `Changes only what is given; an empty value removes a setting. --grant and --age-key add to those of the source.
The newest commit is deployed if the change affects its files, or if it was refused before.
If a source that worked cannot be read or is refused with the new settings, it gets the former ones again.

` + pathHelp

type updateFlags struct {
	*specFlags
	removedGrants []access.Grant
}

func update(s *command.Shell) *command.Command {
	f := &updateFlags{specFlags: newSpecFlags()}
	command.AddListTo(f.Flags, &f.removedGrants, "grant-rm", "Remove a grant")
	return &command.Command{
		Name: "update", Operands: "[OPTIONS] STACK [URL]", Short: "Change a source, which keeps its keys and its record of commits",
		Long: updateHelp, Flags: f.Flags, Min: 1, Max: 2, Completes: "stack",
		Run: s.Connected(func(ctx context.Context, api *client.Client, args []string) error {
			f.given.URL = strings.Join(args[1:], "")
			return f.run(ctx, s, api, args[0])
		}),
	}
}

func (f *updateFlags) run(ctx context.Context, s *command.Shell, api *client.Client, name string) error {
	ageKey, err := f.readFiles(s)
	if err != nil {
		return err
	}
	old, err := api.InspectGitSource(ctx, name)
	if err != nil {
		return err
	}
	if f.Changed("age-key") && ageKey == "" {
		return command.BadFlag("age-key", "", "it only adds a key; 'shoal secret set %s-age-key FILE' replaces all", old.Service)
	}
	spec := f.applyTo(old.Spec)
	if !f.Changed("secret") && sendsSecretElsewhere(old.Spec, spec) {
		return fmt.Errorf(`the URL is on another server, which would get the secret %s: name the secret for it with --secret, or pass --secret ""`, spec.Secret)
	}
	if spec.Grants, err = f.grantsAfter(old.Grants); err != nil {
		return err
	}
	updated, err := api.UpdateGitSource(ctx, gitspec.Update{Spec: spec, AgeKey: ageKey, Generation: old.Generation})
	if err != nil {
		return err
	}
	if updated.Paused != "" || updated.WaitsFor != "" {
		fmt.Fprintf(s.Out, "stack %s: the source is changed, and reads the repository after %s\n", name, cmp.Or(updated.WaitsFor, "'shoal git resume "+name+"'"))
		return nil
	}
	return f.awaitOrUndo(ctx, s, api, old, updated)
}

func (f *updateFlags) awaitOrUndo(ctx context.Context, s *command.Shell, api *client.Client, old, updated gitspec.Source) error {
	last, err := await(ctx, s, api, f.wait, old.Stack, updated.SyncsRequested)
	if err == nil {
		return nil
	}
	hasBroken := old.Failure.Error == "" && last.Failure.Error != "" && last.SyncsDone >= updated.SyncsRequested
	if !hasBroken || len(f.removedGrants) > 0 { // an admin's restriction stays
		fmt.Fprintf(s.Err, "The source of stack %s keeps the new settings.\n", old.Stack)
		return err
	}
	restored, errUndo := api.UpdateGitSource(context.WithoutCancel(ctx), gitspec.Update{Spec: old.Spec, Generation: updated.Generation})
	if errUndo != nil {
		return fmt.Errorf("%w\nthe source keeps the new settings: %w", err, errUndo)
	}
	// Until its next poll, a corrected command would take the source for one that was failing anyway.
	_, _ = await(ctx, s, api, progress.WaitFlags{Quiet: true, Timeout: time.Minute}, old.Stack, restored.SyncsRequested)
	return fmt.Errorf("%w\nthe source has its former settings again", err)
}

// sendsSecretElsewhere reports whether a token would go to another server. An SSH key is never sent.
func sendsSecretElsewhere(old, next gitspec.Spec) bool {
	if next.Secret == "" || next.UsesSSH() {
		return false
	}
	from, errFrom := url.Parse(old.URL)
	to, errTo := url.Parse(next.URL)
	return cmp.Or(errFrom, errTo) == nil && !strings.EqualFold(from.Hostname(), to.Hostname())
}

func replace[T any](isGiven bool, setting *T, value T) {
	if isGiven {
		*setting = value
	}
}

func (f *updateFlags) applyTo(spec gitspec.Spec) gitspec.Spec {
	given := f.given
	withoutEmpty := func(list []string) []string {
		return slices.DeleteFunc(list, func(item string) bool { return item == "" })
	}
	hasOtherProtocol := given.URL != "" && given.UsesSSH() != spec.UsesSSH()
	replace(given.URL != "", &spec.URL, given.URL)
	replace(f.Changed("branch") || given.Tag != "", &spec.Branch, given.Branch)
	replace(f.Changed("tag", "branch"), &spec.Tag, given.Tag)
	replace(f.Changed("interval"), &spec.Interval, given.Interval)
	replace(f.Changed("compose-file"), &spec.Files, withoutEmpty(given.Files))
	replace(f.Changed("env-file"), &spec.EnvFiles, withoutEmpty(given.EnvFiles))
	replace(f.Changed("profile"), &spec.Profiles, withoutEmpty(given.Profiles))
	replace(f.Changed("prune"), &spec.Prune, given.Prune)
	replace(f.Changed("chart"), &spec.Chart, given.Chart)
	replace(f.Changed("values"), &spec.Values, withoutEmpty(given.Values))
	replace(f.Changed("registry-secret"), &spec.RegistrySecret, given.RegistrySecret)
	replace(f.Changed("secret") || hasOtherProtocol, &spec.Secret, given.Secret)
	replace(f.Changed("known-hosts") || hasOtherProtocol, &spec.KnownHosts, given.KnownHosts)
	replace(f.Changed("ca-file") || hasOtherProtocol, &spec.CACert, given.CACert)
	return spec
}

func (f *updateFlags) grantsAfter(had []access.Grant) (grants []access.Grant, _ error) {
	for _, grant := range f.removedGrants {
		if !slices.Contains(had, grant) {
			return nil, command.BadFlag("grant-rm", string(grant), "the source has only the grants %s", had)
		}
	}
	for _, grant := range slices.Concat(had, f.given.Grants) {
		if !slices.Contains(grants, grant) && !slices.Contains(f.removedGrants, grant) {
			grants = append(grants, grant)
		}
	}
	return grants, nil
}
