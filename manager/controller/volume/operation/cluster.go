package operation

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// clusterWide reports whether an operation is about the cluster's backups, and not about volumes.
func clusterWide(op *state.VolumeOperation) bool {
	return len(op.Parts) == 0 && clusterSteps(op.Type) != nil
}

func clusterSteps(kind string) []string {
	return map[string][]string{
		typeBackup:  {stepStoreState, stepStoreImages},
		typeVerify:  {stepReadCluster},
		typePrune:   {stepForget},
		typeImages:  {stepLoadImages},
		typeRebuild: {stepRestores},
	}[kind]
}

func describeClusterStep(step string) string {
	return map[string]string{
		stepStoreState:  "uploading the cluster's state",
		stepStoreImages: "uploading built images",
		stepReadCluster: "reading the state and the images",
		stepForget:      "removing old backups",
		stepLoadImages:  "downloading built images",
		stepRestores:    "waiting for the volumes",
	}[step]
}

// clusterOperations returns the current and recent cluster-wide operations on a stored repository.
func clusterOperations(v *state.View, name string) []*state.VolumeOperation {
	return slices.DeleteFunc(slices.Collect(v.VolumeOperations("")), func(op *state.VolumeOperation) bool {
		return !clusterWide(op) || op.Repository == nil || op.Repository.Name != name
	})
}

// BackupCluster plans a backup of the cluster's state and built images.
func (pl *Planner) BackupCluster(repository string) (*state.VolumeOperation, error) {
	r, err := findRepository(pl.v, repository)
	if err != nil {
		return nil, err
	}
	if pl.v.Cluster().Rebuilding {
		return nil, apierr.Conflict(`the cluster is being rebuilt; finish that with "shoal volume restore-lost"`)
	}
	return pl.start(&state.VolumeOperation{Type: typeBackup, Repository: &r.Spec.Repository}, nil), nil
}

// VerifyCluster plans to decode the last backup of the cluster's state, and to read its images.
func (pl *Planner) VerifyCluster(repository string) (*state.VolumeOperation, error) {
	r, err := findRepository(pl.v, repository)
	if err != nil {
		return nil, err
	}
	last := r.Backups.Last
	if last.ID == "" {
		return nil, apierr.Conflict(`the cluster has no backup there yet; run "shoal backup --repo %s"`, repository)
	}
	op := &state.VolumeOperation{Type: typeVerify, Repository: &r.Spec.Repository, BackupID: last.ID, TakenAt: last.TakenAt}
	return pl.start(op, nil), nil
}

// session is one step of a cluster-wide operation, on a node that has read the repository.
type session struct {
	c          *Controller
	op         *state.VolumeOperation
	archiver   volumerpc.Archiver
	repository volumerpc.Repository
	history    volumerpc.History
	entries    []volumerpc.Entry
}

func (c *Controller) clusterStep(ctx context.Context, op *state.VolumeOperation) (r volumerpc.Result, _ error) {
	if op.Step == stepRestores {
		return c.awaitRestores(ctx, op)
	}
	if op.Step == stepLoadImages && !op.Background { // both would download the same images
		c.await(ctx, time.Time{}, func(v *state.View) bool { return !isLoadingInBackground(v) })
	}
	repository, err := credentials(c.config.Store.View(), *op.Repository)
	if err != nil {
		return r, err
	}
	run := map[string]func(session, context.Context) (volumerpc.Result, error){
		stepStoreState: session.storeState, stepStoreImages: session.storeImages, stepReadCluster: session.verify,
		stepForget: session.forget, stepLoadImages: session.loadImages,
	}[op.Step]
	err = c.onAnyNode(ctx, path.IsAbs(repository.URL), func(ctx context.Context, a volumerpc.Archiver) error {
		catalog, err := a.Catalog(ctx, repository)
		if err == nil {
			history := catalog.History()
			entries := ownHistory(c.config.Store.View(), repository.URL, history).Entries(catalog)
			r, err = run(session{c, op, a, repository, history, entries}, ctx)
		}
		return err
	})
	return r, err
}

func (s session) storeState(ctx context.Context) (r volumerpc.Result, _ error) {
	generation, err := s.c.enterGeneration(ctx, s.repository, s.history)
	if err != nil {
		return r, err
	}
	v, now := s.c.config.Store.View(), time.Now().UTC()
	data, _, err := raftstore.SealBackup(v, v.Cluster().BackupKey, now)
	if err != nil {
		return r, err
	}
	if len(data) > volumerpc.MaxStateBytes {
		return r, fmt.Errorf(`the state exceeds %s; use "shoal backup FILE"`, bytesText(volumerpc.MaxStateBytes))
	}
	return s.archiver.StoreState(ctx, volumerpc.StateRequest{
		Repository: s.repository, Origin: originOf(v, s.op, 0, generation), Data: data, TakenAt: now, Needs: keptImages(v),
	})
}

func (s session) verify(ctx context.Context) (r volumerpc.Result, _ error) {
	data, err := s.archiver.LoadState(ctx, volumerpc.ArchiveRequest{Repository: s.repository, BackupID: s.op.BackupID})
	if err != nil {
		return r, err
	}
	_, backup, err := raftstore.OpenBackup(bytes.NewReader(data), s.c.config.Store.View().Cluster().BackupKey)
	if err != nil {
		return r, errdefs.ErrDataLoss.WithMessage(err.Error())
	}
	count, err := s.eachImage(backup, func(image volumerpc.ArchiveRequest) error {
		if image.BackupID == "" {
			return errImageNotStored
		}
		return s.archiver.VerifyImage(ctx, image)
	})
	r.Note = fmt.Sprintf("verified backup %s of the cluster's state (built images: %d); read back and decoded", s.op.BackupID, count)
	r.Check = volumespec.CheckReadBack
	return r, err
}
