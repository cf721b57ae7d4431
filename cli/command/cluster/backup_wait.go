package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/cli/command"
	"shoal/cli/format"
	"shoal/cli/progress"
)

// maxBackupIdle is how long to wait while no backup or verification runs.
const maxBackupIdle = volumespec.FirstBackupDelay + 30*time.Second

// dueBackups is the progress of the scheduled backups in a repository.
type dueBackups struct {
	bars      []format.Bar
	pending   []string
	postponed []string // not waited for
	failures  []error
}

// awaitScheduledBackups waits until the state and every volume have a backup in a repository, and none is due.
func awaitScheduledBackups(ctx context.Context, s *command.Shell, api *client.Client, repository string) error {
	const continues = "backups are set up and continue in the background; see 'shoal backup ls'"
	var due dueBackups
	activeAt := time.Now()
	err := progress.Watch(ctx, 0, progress.Display(s, false), func(ctx context.Context) (o progress.Outcome, _ error) {
		// In this order, because the first backup of a volume makes one of the state due.
		volumes, errVolumes := api.ListVolumes(ctx, false)
		repositories, errRepositories := api.ListRepositories(ctx)
		operations, errOperations := api.ListVolumeOperations(ctx)
		if err := cmp.Or(errVolumes, errRepositories, errOperations); err != nil {
			return o, err
		}
		i := slices.IndexFunc(repositories, func(r volumespec.RepositoryStatus) bool { return r.Name == repository })
		if i < 0 {
			return progress.Outcome{Err: fmt.Errorf("repository %s was removed", repository)}, nil
		}
		if slices.ContainsFunc(operations, func(o volumespec.Operation) bool { return isRunningBackup(o) || o.Type == "verify" && !o.Done }) {
			activeAt = time.Now()
		}
		due = dueBackupsOf(repositories[i], volumes, operations, time.Now())
		finished := len(due.bars) - len(due.pending)
		o.Frame = format.Frame{Header: fmt.Sprintf("overall progress: %d out of %d backups", finished, len(due.bars)), Bars: due.bars}
		o.Done = len(due.pending) == 0 || time.Since(activeAt) > maxBackupIdle
		return o, nil
	}, progress.Abandoned(ctx, errors.New(continues)))
	if err != nil {
		return err
	}
	if len(due.pending) > 0 {
		due.failures = append(due.failures, fmt.Errorf("the backup of %s has not started", strings.Join(due.pending, ", ")))
	}
	if len(due.failures) > 0 {
		return errors.Join(append(due.failures, errors.New(continues))...)
	}
	fmt.Fprintln(s.Out, "Backups are set up. 'shoal backup ls' shows the last one of the state and of each volume.")
	if len(due.postponed) > 0 {
		fmt.Fprintf(s.Out, "These new volumes have no service, and get their first backup within %.0f minutes: %s.\n",
			volumespec.MaxFirstStart.Minutes(), strings.Join(due.postponed, ", "))
	}
	return nil
}

func dueBackupsOf(r volumespec.RepositoryStatus, volumes []volumespec.Volume, operations []volumespec.Operation, now time.Time) (due dueBackups) {
	add := func(name string, status volumespec.BackupStatus, waiting string) {
		bar := format.Bar{Name: name, Text: "backed up"}
		o, isRunning := runningBackup(operations, name)
		switch {
		case isRunning:
			bar.Text = o.Step
			due.pending = append(due.pending, name)
		case status.Error != "":
			bar.Text = "failed"
			due.failures = append(due.failures, fmt.Errorf("the backup of %s failed: %s", name, status.Error))
		case status.Last.ID == "" || status.DueAt.Before(now):
			bar.Text = cmp.Or(waiting, "waiting")
			due.pending = append(due.pending, name)
		}
		due.bars = append(due.bars, bar)
	}
	if r.Cluster != nil {
		add(volumespec.ClusterState, r.Backups, "")
	}
	for _, v := range volumes {
		hasData := v.Phase != volumespec.Pending
		switch {
		case v.BackupTo != r.Name || v.Backups == nil || !hasData:
		case len(v.Services) == 0 && now.Before(v.BackupPostponedUntil):
			due.postponed = append(due.postponed, v.Ref)
		default:
			add(v.Ref, *v.Backups, pendingBackup(v))
		}
	}
	return due
}
