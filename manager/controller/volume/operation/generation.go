package operation

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// errReplaced refuses a change to a repository that a later generation of the cluster uses.
var errReplaced = errdefs.ErrConflict.WithMessage("this cluster no longer writes to the repository")

// ownGeneration returns the number of the cluster's generation in a repository. Every restore starts one, so the cluster
// that was restored last has the repository, unless another has taken it over since.
func ownGeneration(v *state.View, url string) int64 {
	number := query.Deref(storedAt(v, url)).Generation
	if at := v.Cluster().RestoredAt; !at.IsZero() {
		number = max(number, at.UnixMilli())
	}
	return number
}

// ownHistory returns a repository's history without the generations that have replaced this cluster.
func ownHistory(v *state.View, url string, h volumerpc.History) volumerpc.History {
	return h.Until(v.Cluster().ID, ownGeneration(v, url))
}

// isOwnBackup reports whether a backup is of this cluster, or of its past.
func isOwnBackup(v *state.View, b volumespec.Backup) bool {
	return b.Cluster == v.Cluster().ID && !b.Diverged
}

// checkGeneration returns errReplaced if a repository has a later generation, and pauses the schedules that use it.
func (c *Controller) checkGeneration(ctx context.Context, url string, h volumerpc.History) error {
	v := c.config.Store.View()
	newest := h.Newest(v.Cluster().ID)
	if newest <= ownGeneration(v, url) {
		return nil
	}
	at := time.UnixMilli(newest).UTC()
	err := c.config.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		stored := storedAt(v, url)
		isNews := stored != nil && !stored.Backups.ReplacedAt.Equal(at) && newest > ownGeneration(v, url)
		if !isNews || v.Cluster().FeatureLevel < state.GenerationLevel {
			return nil, nil
		}
		next := *stored
		next.Backups.ReplacedAt = at
		return []state.Change{state.Put(&next)}, nil
	})
	if err != nil {
		return err
	}
	if stored := storedAt(v, url); stored != nil {
		return fmt.Errorf("%w: %s", errReplaced, query.ReplacedText(at, stored.Spec.Name))
	}
	return fmt.Errorf(`%w: %s after "shoal volume repository create NAME"`, errReplaced, query.ReplacedText(at, "NAME"))
}

// enterGeneration precedes every write to a repository. It records the cluster's generation if that is new there.
func (c *Controller) enterGeneration(ctx context.Context, r volumerpc.Repository, h volumerpc.History) (volumerpc.Generation, error) {
	v := c.config.Store.View()
	cluster := v.Cluster()
	newest, own := h.Newest(cluster.ID), ownGeneration(v, r.URL)
	current := volumerpc.Generation{Cluster: cluster.ID, Number: newest}
	if err := c.checkGeneration(ctx, r.URL, h); err != nil || newest == own {
		return current, err
	}
	// A manager of 1.2.0 would not find the backups of a generation. A restore on a new host leaves no such manager.
	mayHaveOldManagers := cluster.FeatureLevel < state.GenerationLevel && !cluster.SuspendsAccess()
	if newest == 0 && mayHaveOldManagers {
		return current, nil
	}
	next := h.Next(cluster.ID, own, newest)
	return next, c.onAnyNode(ctx, path.IsAbs(r.URL), func(ctx context.Context, a volumerpc.Archiver) error {
		return a.StartGeneration(ctx, volumerpc.GenerationRequest{Repository: r, Generation: next})
	})
}

// withHistory reads a stored repository on any node.
func (c *Controller) withHistory(ctx context.Context, name string, call func(context.Context, volumerpc.Archiver, volumerpc.Repository, volumerpc.History) error) error {
	v := c.config.Store.View()
	stored, err := findRepository(v, name)
	if err != nil {
		return err
	}
	r, err := credentials(v, stored.Spec.Repository)
	if err != nil {
		return err
	}
	return c.onAnyNode(ctx, path.IsAbs(r.URL), func(ctx context.Context, a volumerpc.Archiver) error {
		catalog, err := a.Catalog(ctx, r)
		if err != nil {
			return err
		}
		return call(ctx, a, r, catalog.History())
	})
}

// enterRepositories lets a new leader record a restore, or learn that its cluster was replaced, before a backup is due.
func (c *Controller) enterRepositories(ctx context.Context) {
	enter := func(ctx context.Context, _ volumerpc.Archiver, r volumerpc.Repository, h volumerpc.History) error {
		_, err := c.enterGeneration(ctx, r, h)
		return err
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	for r := range c.config.Store.View().BackupRepositories() {
		wg.Go(func() {
			delay := backoff.Backoff{Min: time.Second, Max: maxBackupRetry}
			for c.config.Store.View().BackupRepository(r.Spec.Name) != nil {
				err := c.withHistory(ctx, r.Spec.Name, enter) // the next backup reports a failure
				if err == nil || errors.Is(err, errReplaced) || delay.Wait(ctx) != nil {
					return
				}
			}
		})
	}
}

// StartGeneration records a generation that follows all others in a repository, and continues this cluster's backups.
// It returns its number for TakeOver. That is the current one if the cluster has not been replaced.
func (c *Controller) StartGeneration(ctx context.Context, pl *Planner, name string) (number int64, _ error) {
	cluster := pl.v.Cluster()
	if cluster.FeatureLevel < state.GenerationLevel {
		return 0, apierr.Precondition(`a take-over needs a finalized upgrade; upgrade all managers, then run "shoal cluster finalize"`)
	}
	err := c.withHistory(ctx, name, func(ctx context.Context, a volumerpc.Archiver, r volumerpc.Repository, h volumerpc.History) error {
		newest := h.Newest(cluster.ID)
		if number = ownGeneration(pl.v, r.URL); number >= newest {
			return nil
		}
		number = max(time.Now().UnixMilli(), newest+1)
		next := h.Next(cluster.ID, number, ownHistory(pl.v, r.URL, h).Newest(cluster.ID))
		return a.StartGeneration(ctx, volumerpc.GenerationRequest{Repository: r, Generation: next})
	})
	return number, err
}

// TakeOver plans to continue the backups to a repository in the generation that StartGeneration has recorded.
func (pl *Planner) TakeOver(name string, number int64) error {
	stored, err := findRepository(pl.v, name)
	if err != nil {
		return err
	}
	next := *stored
	next.Generation = max(number, stored.Generation)
	next.Backups.ReplacedAt = time.Time{}
	if !next.Backups.DueAt.IsZero() { // a rebuild needs a state that has this generation
		next.Backups.DueAt = pl.now.UTC().Round(0)
	}
	pl.put(&next)
	return nil
}
