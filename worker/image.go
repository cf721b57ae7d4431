package worker

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/opencontainers/go-digest"

	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/internal/docker/imagearchive"
	"shoal/internal/net/httperr"
	"shoal/worker/engine"
	"shoal/worker/executor"
	"shoal/worker/usage"
)

const maxPrepullBytes = 1 << 20

// StoredImages lists this node's images for the leader.
func (w *Worker) StoredImages(_ http.ResponseWriter, r *http.Request) (assignment.ImageInventory, error) {
	if w.images == nil {
		return assignment.ImageInventory{}, nil
	}
	return w.images.Inventory(r.Context())
}

// Prepull pulls an image for the leader, before a task needs it.
func (w *Worker) Prepull(_ http.ResponseWriter, r *http.Request) error {
	var image assignment.Prepull
	if err := json.NewDecoder(io.LimitReader(r.Body, maxPrepullBytes)).Decode(&image); err != nil {
		return apierr.Invalid("invalid image request: %v", err)
	}
	if image.Policy == "" && w.spareImageSpace() < 0 {
		return apierr.Precondition("the engine's disk is nearly full")
	}
	return w.executor.Prepull(r.Context(), image)
}

// ExportImage sends a built image to a manager, without the layers that the receiving node has.
func (w *Worker) ExportImage(out http.ResponseWriter, r *http.Request) {
	id := strings.TrimPrefix(r.URL.Path, assignment.ImageExportPath)
	without, err := strconv.Atoi(r.URL.Query().Get(assignment.ParamWithout))
	if err != nil || digest.Digest(id).Validate() != nil {
		httperr.Write(out, apierr.Invalid("an export needs an image ID and a number of layers"))
		return
	}
	if w.exports == nil {
		httperr.Write(out, errdefs.ErrNotImplemented.WithMessage("this node's engine exports only whole images"))
		return
	}
	archive, release, err := w.exports.Open(r.Context(), id, without)
	if err != nil {
		httperr.Write(out, err)
		return
	}
	defer release()
	if _, err := io.Copy(out, archive); err != nil {
		panic(http.ErrAbortHandler) // any other end would look like the image's
	}
}

// spoolImage exports an image to the engine's disk. That of the state directory may be small, and Raft needs it.
func spoolImage(ctx context.Context, docker *engine.Engine, id string) (*imagearchive.Archive, error) {
	image, err := docker.Image(ctx, id)
	if err != nil {
		return nil, err
	}
	const copies = 3 // the classic image store writes a temporary one too, and the third is a margin
	root := docker.LastDataRoot()
	if disks := usage.Disks(root); len(disks) == 0 || disks[0].Free < copies*image.Size {
		return nil, apierr.Precondition("the engine's data root has no space for a temporary copy of the image")
	}
	archive, err := docker.Save(ctx, id)
	if err != nil {
		return nil, err
	}
	defer archive.Close()
	return imagearchive.Spool(root, archive)
}

// fetchMissing returns a function that opens a built image without the layers that the engine has, or nil.
func (w *Worker) fetchMissing() func(context.Context, string) (io.ReadCloser, error) {
	docker, ok := w.engine.(*engine.Engine)
	if !ok || w.cfg.FetchLayers == nil {
		return nil
	}
	return func(ctx context.Context, imageID string) (io.ReadCloser, error) {
		return w.cfg.FetchLayers(ctx, imageID, func(layers []string) int {
			held, err := docker.HeldLayers(ctx, layers, func(string) bool { return true })
			if err != nil {
				w.log.Info("cannot list the layers of this node's images", "error", err)
			}
			return held
		})
	}
}

func (w *Worker) imageExpiry() time.Duration {
	if w.cfg.ImageGCFree == 0 {
		return 0
	}
	return w.cfg.ImageExpiry
}

// spareImageSpace returns the free bytes of the engine's disk above the threshold.
func (w *Worker) spareImageSpace() int64 {
	const unlimited = 1 << 60
	docker, ok := w.engine.(*engine.Engine)
	if !ok || w.cfg.ImageGCFree == 0 {
		return unlimited
	}
	disks := usage.Disks(docker.LastDataRoot())
	if len(disks) == 0 {
		return unlimited
	}
	return disks[0].Free - disks[0].Total/100*w.cfg.ImageGCFree
}

// vacateImage removes the containers of an image if all belong to ended tasks, which keep them only as history.
func (w *Worker) vacateImage(ctx context.Context, imageID string) error {
	docker, ok := w.engine.(*engine.Engine)
	if !ok {
		return nil
	}
	containers, err := docker.ContainersOf(ctx, imageID)
	if err != nil {
		return err
	}
	for _, c := range containers {
		taskID := c.Labels[executor.TaskLabel]
		isTask := taskID != "" && c.Labels[executor.ClusterLabel] == w.cfg.ClusterID
		if !isTask || c.State == engine.Running || w.held.wanted(taskID) {
			return nil
		}
	}
	trashing := trashingEngine{Engine: docker, volumes: w.volumes}
	for _, c := range containers {
		if err := w.saveLog(ctx, c.ID); err != nil {
			return err
		}
		if err := trashing.Remove(ctx, c.ID); err != nil && !errdefs.IsNotFound(err) {
			return err
		}
	}
	return nil
}

// findLoaded returns nil for a simulated engine, whose images no manager can inspect.
func (w *Worker) findLoaded() func(context.Context, string) (string, error) {
	if _, isReal := w.engine.(*engine.Engine); !isReal {
		return nil
	}
	return w.cfg.FindLoaded
}
