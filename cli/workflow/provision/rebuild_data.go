package provision

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/api/volumespec"
	"shoal/cli/progress"
)

// restoreData restores the images and the volumes. A failure of one is kept for the report, because the others serve.
func (f *formation) restoreData(ctx context.Context) error {
	fmt.Fprintln(f.shell.Out, "Restoring images and volumes")
	earlier, err := f.earlierRestores(ctx)
	if err != nil {
		return err
	}
	started, err := f.manager.RestoreLost(ctx)
	if err != nil {
		return fmt.Errorf("restore the volumes: %w", err)
	}
	err = progress.WaitOperations(ctx, f.shell, f.manager, progress.WaitFlags{}, append(earlier, started...)...)
	if errors.As(err, new(progress.FailedOperationError)) {
		f.failedRestores = err
		return nil
	}
	return err
}

// earlierRestores returns those that an interrupted run has started, and that have not failed.
func (f *formation) earlierRestores(ctx context.Context) ([]volumespec.Operation, error) {
	cluster, err := f.manager.InspectSwarm(ctx)
	if err != nil {
		return nil, err
	}
	operations, err := f.manager.ListVolumeOperations(ctx)
	return slices.DeleteFunc(operations, func(o volumespec.Operation) bool {
		hasFailed := o.Done && o.Error != ""
		return o.Type != "restore" || o.CreatedAt.Before(cluster.RestoredAt) || hasFailed
	}), err
}
