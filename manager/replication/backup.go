package replication

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/backupkey"
	"shoal/internal/backoff"
	"shoal/internal/host/durable"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// This file encrypts backups of the cluster state, and writes one every hour. It owns Cluster.BackupKey.

// SealBackup returns a view as an encrypted backup, after having read it back.
func SealBackup(v *state.View) ([]byte, raftstore.Backup, error) {
	key, err := backupKey(v)
	if err != nil {
		return nil, raftstore.Backup{}, err
	}
	return raftstore.SealBackup(v, key, time.Now())
}

// BackupKeyText is what opens the backups, as users keep it.
func BackupKeyText(v *state.View) (string, error) {
	key, err := backupKey(v)
	if err != nil {
		return "", err
	}
	return backupkey.Text(key), nil
}

func backupKey(v *state.View) ([]byte, error) {
	if c := v.Cluster(); c != nil && len(c.BackupKey) > 0 {
		return c.BackupKey, nil
	}
	return nil, fmt.Errorf("the cluster has no backup key yet; retry after a leader is elected: %w", errdefs.ErrUnavailable)
}

// Backups owns the backup key and the automatic backups of this manager.
type Backups struct {
	Store *raftstore.Store
	Dir   string // none: there are no automatic backups
	Log   *slog.Logger

	backedUp atomic.Int64 // Unix seconds: when the newest backup was last known to have everything; 0: there are none
}

// UpToDateAt returns when the newest backup was last known to have everything, or the zero time without backups.
func (b *Backups) UpToDateAt() time.Time {
	if at := b.backedUp.Load(); at != 0 {
		return time.Unix(at, 0)
	}
	return time.Time{}
}

// EnsureKey makes the key of a cluster that began with a version of shoal
// which had none.
func (b *Backups) EnsureKey(ctx context.Context) error {
	return b.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		c := v.Cluster()
		if c == nil || len(c.BackupKey) > 0 {
			return nil, nil
		}
		next := *c
		next.BackupKey = backupkey.New()
		return []state.Change{state.Put(&next)}, nil
	})
}

const (
	// backupEvery is how often a manager backs up by itself.
	backupEvery = time.Hour
	// Of these backups the newest keepHours stay, and the last of keepDays days.
	keepHours = 24
	keepDays  = 7
	// backupName is a time in UTC. Names sort as times do.
	backupName = "20060102T150405Z.backup"
)

// Run writes a backup every hour, if there is anything new, and removes old
// ones. The first comes soon after the start: the last one may be old.
func (b *Backups) Run(ctx context.Context) error {
	if b.Dir == "" {
		<-ctx.Done()
		return ctx.Err()
	}
	saved := uint64(0)
	b.backedUp.Store(time.Now().Unix())
	for wait := time.Minute; ; wait = backupEvery {
		if err := backoff.Pause(ctx, wait); err != nil {
			return err
		}
		index := b.Store.View().Index()
		if index != saved {
			if err := b.save(time.Now()); err != nil {
				b.Log.Error("automatic backup failed", "dir", b.Dir, "error", err)
				continue
			}
			saved = index
		}
		b.backedUp.Store(time.Now().Unix())
	}
}

// Save writes an automatic backup now.
func (b *Backups) Save() error {
	if b.Dir == "" {
		return nil
	}
	return b.save(time.Now())
}

func (b *Backups) save(now time.Time) error {
	if b.Store.Stats().DiskLow {
		return errors.New("the disk is nearly full")
	}
	data, _, err := SealBackup(b.Store.View())
	if err != nil {
		return err
	}
	if err := os.MkdirAll(b.Dir, 0o700); err != nil {
		return err
	}
	if err := durable.Write(filepath.Join(b.Dir, now.UTC().Format(backupName)), data); err != nil {
		return err
	}
	entries, err := os.ReadDir(b.Dir)
	if err != nil {
		return err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	for _, name := range outdated(names) {
		err = errors.Join(err, os.Remove(filepath.Join(b.Dir, name)))
	}
	return err
}

// outdated are the backups among files that need not be kept. What has another
// name is somebody else's.
func outdated(files []string) (old []string) {
	type saved struct {
		name string
		day  string
	}
	var all []saved
	for _, name := range files {
		if at, err := time.Parse(backupName, name); err == nil {
			all = append(all, saved{name, at.Format(time.DateOnly)})
		}
	}
	slices.SortFunc(all, func(a, b saved) int { return strings.Compare(b.name, a.name) })
	days := map[string]bool{}
	for i, s := range all {
		last := !days[s.day] // of its day
		days[s.day] = true
		if i >= keepHours && (!last || len(days) > keepDays) {
			old = append(old, s.name)
		}
	}
	return old
}
