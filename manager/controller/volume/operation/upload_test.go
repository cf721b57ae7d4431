package operation

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/backoff"
	"shoal/raftstore/state"
)

// share is a repository that, like the agents of feature level 2, initializes whatever is missing.
type share struct {
	exists      bool
	initialized int
}

type shareAgent struct {
	agent
	*share
}

func (a shareAgent) ListBackups(ctx context.Context, r volumerpc.Repository) (_ []volumespec.Backup, err error) {
	a.w.locked(func() {
		if !a.exists {
			err = errdefs.ErrNotFound
		}
	})
	if err != nil {
		return nil, err
	}
	return a.agent.ListBackups(ctx, r)
}

func (a shareAgent) Backup(ctx context.Context, r volumerpc.BackupRequest, report volumerpc.Report) (volumerpc.Result, error) {
	if _, err := a.ListBackups(ctx, r.Repository); err != nil {
		backoff.Pause(ctx, 3*time.Second)
		a.w.locked(func() { a.exists, a.initialized = true, a.initialized+1 })
	}
	return a.agent.Backup(ctx, r, report)
}

func (w *world) useShare(s *share) {
	w.controller().config.Agent = func(nodeID string) volumerpc.Agent { return shareAgent{agent{w: w, nodeID: nodeID}, s} }
}

func TestFirstBackupsInitializeOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		s := &share{}
		w.useShare(s)
		var ops []*state.VolumeOperation
		for node, url := range map[string]string{"a": "/backup", "b": "/backup/", "c": "//backup"} {
			w.addVolume(node, func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Location.NodeID = node })
			ops = append(ops, w.start(backUp(node, volumespec.Repository{URL: url, PasswordSecret: "password"})))
		}
		var results string
		for _, op := range ops {
			results += w.wait(op).Result + "\n"
		}
		if s.initialized != 1 || strings.Count(results, "created backup") != 3 || strings.Count(results, "initialized a new repository") != 1 {
			t.Errorf("initialized %d times, with the results:\n%s", s.initialized, results)
		}
	})
}

func TestRepositoryWithBackupsIsNotInitializedAgain(t *testing.T) {
	inWorld(t, func(w *world) {
		s, r := &share{}, volumespec.Repository{URL: "/backup", PasswordSecret: "password"}
		w.useShare(s)
		w.addVolume("db")
		w.run(backUp("db", r))
		for i := range maxHistory + 1 {
			w.run(snapshot("db", fmt.Sprint("s", i)))
		}
		w.locked(func() { s.exists = false })
		wantError(t, w.wait(w.start(backUp("db", r))).Error, "mounted on this node, or add --init")
		r.Init = true
		if op := w.run(backUp("db", r)); s.initialized != 2 || !strings.HasSuffix(op.Result, "; initialized a new repository at /backup") {
			t.Errorf("initialized %d times; the last result is %q", s.initialized, op.Result)
		}
		w.checkClean()
	})
}

func TestRestoreDoesNotSkipAnUnreadableBackup(t *testing.T) {
	inWorld(t, func(w *world) {
		w.backups = []backup{backupOf(volumespec.Backup{ID: "old", Volume: "db"}, 7), backupOf(volumespec.Backup{ID: "new", Unreadable: true}, 8)}
		for _, id := range []string{"", "new"} {
			_, err := w.submit(w.restore("db", volumespec.Restore{Repository: new(repository()), Backup: id}))
			wantError(t, err, "backup new is unreadable")
		}
		w.run(w.restore("db", volumespec.Restore{Repository: new(repository()), Backup: "old"}))
		if got := w.data(w.volume("db").Location); got != 7 {
			t.Errorf("restored write %d, want 7", got)
		}
	})
}

func TestRestoreNeedsNoSpaceForHoles(t *testing.T) {
	inWorld(t, func(w *world) {
		w.backups = []backup{
			backupOf(volumespec.Backup{ID: "dense", Volume: "db", Bytes: 50 * gib, Allocated: new(int64(20 * gib))}, 7),
			backupOf(volumespec.Backup{ID: "sparse", Volume: "db", Bytes: 50 * gib, Allocated: new(int64(gib))}, 8),
		}
		_, err := w.submit(w.restore("db", volumespec.Restore{Repository: new(repository()), Backup: "dense"}))
		wantError(t, err, "20GiB needed")
		w.run(w.restore("db", volumespec.Restore{Repository: new(repository()), Backup: "sparse"}))
	})
}

func TestBackupWarnsIfItExceedsItsVolume(t *testing.T) {
	for size, want := range map[int64]bool{gib / 2: true, 2 * gib: false} {
		inWorld(t, func(w *world) {
			w.addVolume("db", func(p *state.PersistentVolume, _ *volumespec.Claim) {
				p.Location.Driver, p.Location.Size = volumespec.XFS, size
			})
			if got := w.run(backUp("db", repository())).Result; strings.Contains(got, "(1GiB); warning: a restore needs 1GiB") != want {
				t.Errorf("size %d: %s", size, got)
			}
		})
	}
}
