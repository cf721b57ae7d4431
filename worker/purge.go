package worker

import (
	"context"
	"errors"
	"log/slog"

	"shoal/overlay"
	"shoal/worker/engine"
	"shoal/worker/executor"
	"shoal/worker/executor/taskvolume"
	"shoal/worker/file"
	"shoal/worker/network"
	"shoal/worker/volume"
)

// Purge stops and removes all containers of a cluster, then its networks on the
// engine and in the kernel, and the files of its tasks, for a node that leaves
// it: also one whose worker cannot start any more. Engine is used instead of the
// one at engineHost, and the kernel is left alone, if it is not nil. No worker
// may run.
func Purge(ctx context.Context, engineHost string, eng Engine, clusterID, fileDir string) error {
	files, err := file.New(fileDir)
	if err != nil {
		return err
	}
	// Scratch volumes on disk are removed with the worker's directory.
	volumes := taskvolume.New(taskvolume.Config{RunDir: taskVolumeDir(fileDir)})
	if host, isSimulated := eng.(volume.Host); isSimulated {
		eng = simulatedEngine{Engine: eng, volumes: volume.New(volume.Config{Host: host, Log: slog.Default()})}
	}
	if eng != nil {
		return errors.Join(purgeEngine(ctx, eng, clusterID), files.Close(), volumes.Close())
	}
	docker, err := engine.New(engine.Config{Host: engineHost})
	if err != nil {
		return errors.Join(err, files.Close(), volumes.Close())
	}
	defer docker.Close() //nolint:errcheck // nothing is written to its connections then
	trashing := trashingEngine{Engine: docker, volumes: volume.New(volume.Config{Engine: docker, Log: slog.Default()})}
	// What is in the kernel and in memory goes even if the engine does not answer.
	return errors.Join(purgeEngine(ctx, trashing, clusterID), overlay.Purge(), files.Close(), volumes.Close())
}

// ReleaseVolumes lets Compose use the volumes of a node that has left, and unmounts its storage as far as that is
// unused. Call it after Purge. The notes are those of volume.Agent.Release.
func ReleaseVolumes(ctx context.Context, engineHost string, log *slog.Logger) (notes []string, _ error) {
	docker, err := engine.New(engine.Config{Host: engineHost})
	if err != nil {
		return nil, err
	}
	defer docker.Close() //nolint:errcheck // nothing is written to its connections then
	agent := volume.New(volume.Config{Engine: docker, Log: log})
	notes, err = agent.Release(ctx)
	return notes, errors.Join(err, agent.UnmountAll(ctx))
}

func purgeEngine(ctx context.Context, eng Engine, clusterID string) error {
	if err := executor.Purge(ctx, eng, clusterID); err != nil {
		return err
	}
	return network.Purge(ctx, eng, clusterID)
}
