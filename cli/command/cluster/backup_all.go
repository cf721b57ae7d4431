package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/progress"
)

// backUpEverything backs up the volumes of each repository, and then the state, which has a record of them.
// One failure does not keep the rest from being backed up.
func backUpEverything(ctx context.Context, s *command.Shell, api *client.Client) error {
	repositories, err := api.ListRepositories(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the repositories: %w; to back up the state to a file, run 'shoal backup FILE'", err)
	}
	if len(repositories) == 0 {
		return errors.New("backups are not set up: run 'shoal backup setup s3://ENDPOINT/BUCKET', or back up the state with 'shoal backup FILE'")
	}
	// A repository without a schedule for the state gets it only if no other does.
	hasSchedule := func(r volumespec.RepositoryStatus) bool { return r.Cluster != nil }
	var steps []func() error
	for _, r := range repositories {
		for _, volume := range r.Volumes {
			steps = append(steps, func() error { return backUpSet(ctx, s, api, r.Name, volume) })
		}
	}
	for _, r := range repositories {
		if hasSchedule(r) || !slices.ContainsFunc(repositories, hasSchedule) {
			steps = append(steps, func() error { return backUpToRepository(ctx, s, api, r.Name) })
		}
	}
	var failures []error
	for _, step := range steps { // one at a time, because each needs room for a copy of its data
		err := step()
		if ctx.Err() != nil {
			return err
		}
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

// backUpSet does not count a backup that is already running, because it may lack the latest writes.
func backUpSet(ctx context.Context, s *command.Shell, api *client.Client, repository, volume string) error {
	isAnnounced := false
	err := progress.Until(ctx, func(ctx context.Context) (bool, error) {
		operations, err := api.ListVolumeOperations(ctx)
		_, isRunning := runningBackup(operations, volume)
		if isRunning && !isAnnounced {
			fmt.Fprintf(s.Err, "Waiting for the running backup of %s.\n", volume)
			isAnnounced = true
		}
		return !isRunning, err
	})
	if err != nil {
		return err
	}
	o, err := api.BackupVolume(ctx, volume, volumespec.Repository{Name: repository})
	if err != nil {
		return fmt.Errorf("cannot back up %s: %w", volume, err)
	}
	return progress.WaitOperations(ctx, s, api, progress.WaitFlags{}, o)
}

func isRunningBackup(o volumespec.Operation) bool { return o.Type == "backup" && !o.Done }

func runningBackup(operations []volumespec.Operation, volume string) (volumespec.Operation, bool) {
	for _, o := range operations {
		if isRunningBackup(o) && slices.Contains(o.Volumes, volume) {
			return o, true
		}
	}
	return volumespec.Operation{}, false
}
