package pages

import (
	"context"

	"github.com/containerd/errdefs"

	"shoal/api/appspec"
	"shoal/api/gitspec"
	"shoal/api/stackspec"
)

// loadGitSource returns nil for a stack that has none.
func loadGitSource(ctx context.Context, r request, stack string) (*gitspec.Source, error) {
	sources, err := r.Client.ListGitSources(ctx, stack) // only the list reports changes by hand and a task that does not run
	if len(sources) == 0 {
		return nil, err
	}
	return &sources[0], nil
}

func (f *factList) addGitSource(source *gitspec.Source) {
	if source == nil {
		return
	}
	f.add("Git repository", source.URL)
	f.add("Branch", source.Branch)
	if source.Live.Hash != "" {
		f.add("Deployed commit", source.Live.Short()+" "+source.Live.Subject)
	}
	f.add("Changed by hand", source.Changed...)
	f.add("Source paused", source.Paused)
	f.add("Source waits for", source.WaitsFor)
	f.add("Source error", source.Failure.Error)
}

// lifecycleActions stop, start, sync and remove a stack or a release. source may be nil.
func lifecycleActions(r request, name string, phase stackspec.Phase, source *gitspec.Source, isRelease bool) (actions []action) {
	add := func(a action) {
		a.Title = a.Label + " " + name + "?"
		a.URL = objectPath("stacks", name, a.ID)
		a.Allowed = r.Identity.CanDeploy(name)
		actions = append(actions, a)
	}
	if source != nil {
		add(action{
			ID: "sync", Label: "Sync", Command: command("git", "sync", name),
			Text: "Deploys the newest commit, even if it has failed before. Changes made by hand are overwritten.",
		})
	}
	if phase.IsStopped() {
		add(action{ID: "start", Label: "Start", Command: command("stack", "start", name), Text: "Starts its services and schedules again."})
	} else {
		add(action{
			ID: "stop", Label: "Stop", Command: command("stack", "stop", name), Confirm: name,
			Text: "Stops all tasks and schedules. Routes respond with 503. Volumes and replica counts are kept.",
		})
	}
	if isRelease {
		add(action{
			ID: "uninstall", Label: "Uninstall", Command: command("app", "uninstall", name), Confirm: name,
			Text: "Runs the chart's hooks and removes its services. Volumes are kept, unless their claims say otherwise.",
		})
		return actions
	}
	add(action{
		ID: "remove", Label: "Remove", Command: command("stack", "rm", name) + " ", Confirm: name,
		Text:   "Removes its services, networks, secrets, configs and history. This cannot be rolled back.",
		Fields: []field{{Name: "volumes", Label: "Also move its volumes to the trash, and delete its logs", Type: "checkbox", Value: "--volumes"}},
	})
	return actions
}

// isInstalled reports whether a stack belongs to a release.
func isInstalled(ctx context.Context, r request, stack string) (bool, error) {
	release, err := r.Client.InspectRelease(ctx, stack)
	if errdefs.IsNotFound(err) {
		return false, nil
	}
	return err == nil && release.Latest().Status != appspec.Uninstalled, err
}

func stopStack(ctx context.Context, r request) (outcome, error) {
	_, err := r.Client.StopStack(ctx, r.name())
	return outcome{Message: "Stopping " + r.name() + "."}, err
}

func startStack(ctx context.Context, r request) (outcome, error) {
	_, err := r.Client.StartStack(ctx, r.name())
	return outcome{Message: "Starting " + r.name() + "."}, err
}

func syncStack(ctx context.Context, r request) (outcome, error) {
	return outcome{Message: "Requested a deploy of the newest commit."}, r.Client.SyncGitSource(ctx, r.name())
}

func removeStack(ctx context.Context, r request) (outcome, error) {
	removing := outcome{Message: "Removing " + r.name() + "."}
	if r.FormValue("volumes") == "" {
		return removing, r.Client.RemoveStack(ctx, r.name())
	}
	stack, err := r.Client.InspectStack(ctx, r.name())
	if err != nil {
		return removing, err
	}
	if err := r.Client.RemoveStackWithVolumes(ctx, r.name()); err != nil {
		return removing, err
	}
	removing.Warnings = r.Client.DeleteLogs(ctx, r.name(), stack.CreatedAt).Warnings
	return removing, nil
}

func uninstallRelease(ctx context.Context, r request) (outcome, error) {
	result, err := r.Client.UninstallRelease(ctx, r.name(), appspec.Uninstall{})
	return outcome{Message: "Uninstalling " + r.name() + ".", Warnings: result.Warnings}, err
}
