package worker

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"syscall"

	apiusage "shoal/api/usage"
	"shoal/internal/apierr"
	"shoal/worker/engine"
	"shoal/worker/usage"
)

// measureSpace says what occupies the disks of the engine and of the state directory.
func (w *Worker) measureSpace(_ http.ResponseWriter, r *http.Request) (space apiusage.Space, _ error) {
	ctx := r.Context()
	docker, ok := w.engine.(*engine.Engine)
	if !ok || w.cfg.UnusedImages == nil {
		return space, apierr.Precondition("this node's engine cannot measure its disk usage")
	}
	measured, err := docker.DiskUsage(ctx)
	if err != nil {
		return space, fmt.Errorf("measure the engine's disk usage: %w", err)
	}
	space, err = w.images.Space(ctx, measured, docker.LayerSizes)
	if err != nil {
		return space, fmt.Errorf("measure the images: %w", err)
	}
	root := docker.LastDataRoot()
	if root == "" {
		return space, apierr.Unavailable("the node is starting; try again")
	}
	stateDir := filepath.Dir(w.cfg.Dir)
	space.Containers = measured.WritableLayers + treeSize(ctx, filepath.Join(root, "containers"))
	if space.Volumes, err = w.unmeasuredVolumes(ctx, root); err != nil {
		return space, fmt.Errorf("list the volumes: %w", err)
	}
	space.Volumes += measured.Volumes
	space.SavedLogs = treeSize(ctx, filepath.Join(w.cfg.Dir, "logs"))
	space.State = max(treeSize(ctx, stateDir)-space.SavedLogs, 0)
	space.Disks = usage.Disks(root, stateDir)
	space.Other = otherSpace(space)
	return space, ctx.Err()
}

// unmeasuredVolumes returns the size of the volumes in the engine's data root that the engine does not measure.
func (w *Worker) unmeasuredVolumes(ctx context.Context, root string) (size int64, err error) {
	var dirs []string
	if w.volumes != nil {
		dirs, err = w.volumes.ProtectedDirs(ctx)
	}
	for _, dir := range append(dirs, filepath.Join(root, "shoal-volumes")) {
		size += treeSize(ctx, dir)
	}
	return size, err
}

func otherSpace(s apiusage.Space) int64 {
	var used int64
	for _, disk := range s.Disks {
		used += disk.Total - disk.Free
	}
	images := s.ImagesInUse + s.ImagesKept + s.ImagesReclaimable + s.ForeignImages
	known := images + s.BuildCache + s.ForeignBuildCache + s.Containers + s.Volumes + s.SavedLogs + s.State
	return max(used-known, 0)
}

// treeSize returns the bytes that the readable files below dir occupy. A file with several links counts once.
func treeSize(ctx context.Context, dir string) (size int64) {
	const blockBytes = 512
	linked := map[uint64]bool{}
	var device uint64
	_ = filepath.WalkDir(dir+"/", func(path string, entry fs.DirEntry, _ error) error { // it fails only with ctx
		var file syscall.Stat_t
		if entry == nil || syscall.Lstat(path, &file) != nil || linked[file.Ino] {
			return ctx.Err() // files come and go during the walk
		}
		if device == 0 {
			device = file.Dev
		}
		if entry.IsDir() && file.Dev != device {
			return filepath.SkipDir // a mount, such as that of an image file that counts itself
		}
		if !entry.IsDir() && file.Nlink > 1 {
			linked[file.Ino] = true
		}
		size += file.Blocks * blockBytes
		return ctx.Err()
	})
	return size
}
