package operation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/backoff"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// store adds a backup to the world, which is locked.
func (a agent) store(o volumerpc.Origin, volume string, at time.Time, b backup) string {
	b.ID, b.Volume, b.TakenAt, b.Cluster, b.Series = fmt.Sprint("backup", a.w.stored), volume, at, o.Cluster, o.Series
	a.w.backups, a.w.stored = append(a.w.backups, b), a.w.stored+1
	return b.ID
}

func (a agent) OpenRepository(ctx context.Context, _ volumerpc.OpenRequest) error {
	return a.call(ctx, "open")
}

// ProbeRepository finds the repository once it has a backup.
func (a agent) ProbeRepository(ctx context.Context, r volumerpc.Repository) (p volumerpc.Probe, _ error) {
	err := a.call(ctx, "probe", func() error {
		p.Local = strings.HasPrefix(r.URL, "/local/")
		if len(a.w.backups) > 0 {
			p.ID = "id"
		}
		return nil
	})
	return p, err
}

func (a agent) Catalog(context.Context, volumerpc.Repository) (c volumerpc.Catalog, _ error) {
	a.w.locked(func() {
		for _, b := range a.w.backups {
			c.Entries = append(c.Entries, b.Entry)
		}
	})
	return c, nil
}

func (a agent) Forget(ctx context.Context, r volumerpc.ForgetRequest) error {
	return a.call(ctx, "forget", func() error {
		a.w.backups = slices.DeleteFunc(a.w.backups, func(b backup) bool { return slices.Contains(r.BackupIDs, b.ID) })
		return nil
	})
}

func (a agent) StartGeneration(ctx context.Context, r volumerpc.GenerationRequest) error {
	return a.call(ctx, "start-generation", func() error {
		a.w.backups = append(a.w.backups, backupOf(r.Generation.Record(), 0))
		return nil
	})
}

func (a agent) StoreState(ctx context.Context, r volumerpc.StateRequest) (volumerpc.Result, error) {
	out := volumerpc.Result{TakenAt: r.TakenAt}
	err := a.call(ctx, "store-state", func() error {
		out.BackupID = a.store(r.Origin, volumespec.ClusterState, r.TakenAt, backup{Needs: r.Needs, state: r.Data})
		return nil
	})
	return out, err
}

func (a agent) LoadState(_ context.Context, r volumerpc.ArchiveRequest) (data []byte, _ error) {
	a.w.locked(func() {
		data = a.w.backups[slices.IndexFunc(a.w.backups, func(b backup) bool { return b.ID == r.BackupID })].state
	})
	return data, nil
}

const builtName = "shop_pg"

// StoreImage finds images only on node c, and where they were pulled.
func (a agent) StoreImage(ctx context.Context, r volumerpc.ArchiveRequest) error {
	return a.call(ctx, "store-image", func() error {
		if a.nodeID != "c" && !slices.Contains(a.w.supplies.pulled, a.nodeID+"/"+builtName) {
			return errdefs.ErrNotFound
		}
		a.store(r.Origin, r.Image, time.Now(), backup{Image: r.Image})
		return nil
	})
}

func (a agent) VerifyImage(ctx context.Context, _ volumerpc.ArchiveRequest) error {
	return a.call(ctx, "verify-image")
}

func (a agent) LoadImage(ctx context.Context, _ volumerpc.ArchiveRequest) (bool, error) {
	return true, a.call(ctx, "load-image")
}

func (a agent) CheckData(ctx context.Context, _ volumerpc.CheckRequest) error {
	return a.call(ctx, "check")
}

func offsite() volumespec.StoredRepository {
	return volumespec.StoredRepository{
		Name: "offsite", URL: "s3:storage.invalid/bucket", PasswordSecret: "password",
		Cluster: &volumespec.BackupSchedule{Schedule: "@hourly", Keep: 2},
	}
}

func hourlyBackups(p *state.PersistentVolume, c *volumespec.Claim) {
	p.Hostname, c.Backup = "a", &volumespec.BackupPolicy{To: "offsite", BackupSchedule: *offsite().Cluster}
}

// withRepository is inWorld with the repository offsite. It starts at midnight.
func withRepository(t *testing.T, test func(*world)) {
	t.Helper()
	inWorld(t, func(w *world) {
		cluster := *w.View().Cluster()
		cluster.FeatureLevel, cluster.BackupKey = state.Level, make([]byte, 32)
		w.Put(&cluster)
		w.Put(&state.BackupRepository{Spec: offsite()})
		test(w)
	})
}

// wantBackups compares the hours at which the backups of a volume were taken.
func (w *world) wantBackups(volume string, want ...int) {
	w.t.Helper()
	var hours []int
	w.locked(func() {
		for _, b := range w.backups {
			if b.Volume == volume {
				hours = append(hours, b.TakenAt.UTC().Hour())
			}
		}
	})
	if !slices.Equal(hours, want) {
		w.t.Errorf("%s has backups of the hours %v, want %v", volume, hours, want)
	}
}

func (w *world) wantProblems(want ...string) {
	w.t.Helper()
	var got []string
	problems := query.BackupProblems(w.View(), time.Now())
	for _, p := range problems {
		got = append(got, p.Object+" "+string(p.Kind))
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the problems are %q (%v), want %q", got, problems, want)
	}
}

// disturb delays the calls with a name, and then has them return err.
func (w *world) disturb(call string, delay time.Duration, err error) {
	w.setHook(func(ctx context.Context, point string) error {
		if point != call+" 0" {
			return nil
		}
		return cmp.Or(backoff.Pause(ctx, delay), err)
	})
}
