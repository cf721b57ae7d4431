package manager

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"

	"shoal/internal/backoff"
	"shoal/internal/durable"
	"shoal/manager/ca"
	"shoal/manager/query"
	"shoal/overlay/check"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// Backup returns the state as this manager has it, sealed, after having read it
// back. It needs no leader, and no write waits for it.
func (m *Manager) Backup() ([]byte, raftstore.Backup, error) { return sealBackup(m.store.View()) }

func sealBackup(v *state.View) ([]byte, raftstore.Backup, error) {
	key, err := backupKey(v)
	if err != nil {
		return nil, raftstore.Backup{}, err
	}
	return raftstore.SealBackup(v, key, time.Now())
}

// BackupKey is what opens the backups, as users keep it.
func (m *Manager) BackupKey() (string, error) {
	key, err := backupKey(m.store.View())
	if err != nil {
		return "", err
	}
	return ca.BackupKeyText(key), nil
}

func backupKey(v *state.View) ([]byte, error) {
	if c := v.Cluster(); c != nil && len(c.BackupKey) > 0 {
		return c.BackupKey, nil
	}
	return nil, fmt.Errorf("the cluster has no backup key yet; retry after a leader is elected: %w", errdefs.ErrUnavailable)
}

// backups owns the backup key and the automatic backups of this manager.
type backups struct {
	*local
	backedUp atomic.Int64 // Unix seconds: when the newest backup was last known to have everything; 0: there are none
}

// ensureKey makes the key of a cluster that began with a version of shoal
// which had none.
func (b *backups) ensureKey(ctx context.Context) error {
	return b.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		c := v.Cluster()
		if c == nil || len(c.BackupKey) > 0 {
			return nil, nil
		}
		next := *c
		next.BackupKey = ca.NewBackupKey()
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

// run writes a backup every hour, if there is anything new, and removes old
// ones. The first comes soon after the start: the last one may be old.
func (b *backups) run(ctx context.Context) error {
	if b.cfg.BackupDir == "" {
		<-ctx.Done()
		return ctx.Err()
	}
	saved := uint64(0)
	b.backedUp.Store(time.Now().Unix())
	for wait := time.Minute; ; wait = backupEvery {
		if err := backoff.Pause(ctx, wait); err != nil {
			return err
		}
		index := b.store.View().Index()
		if index != saved {
			if err := b.save(time.Now()); err != nil {
				b.log.Error("automatic backup failed", "dir", b.cfg.BackupDir, "error", err)
				continue
			}
			saved = index
		}
		b.backedUp.Store(time.Now().Unix())
	}
}

func (b *backups) save(now time.Time) error {
	if b.store.Stats().DiskLow {
		return errors.New("the disk is nearly full")
	}
	data, _, err := sealBackup(b.store.View())
	if err != nil {
		return err
	}
	if err := os.MkdirAll(b.cfg.BackupDir, 0o700); err != nil {
		return err
	}
	if err := durable.Write(filepath.Join(b.cfg.BackupDir, now.UTC().Format(backupName)), data); err != nil {
		return err
	}
	entries, err := os.ReadDir(b.cfg.BackupDir)
	if err != nil {
		return err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	for _, name := range outdated(names) {
		err = errors.Join(err, os.Remove(filepath.Join(b.cfg.BackupDir, name)))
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

// backupHealth reports the problems of scheduled backups, and the ages of the most outdated ones.
func backupHealth(v *state.View, now time.Time) []check.Finding {
	found := warnFirst("backups", query.BackupProblems(v, now), "run `shoal volume repository ls` and `shoal volume ls`")
	var last, verified []time.Time
	for _, s := range query.BackupSubjects(v) {
		last, verified = append(last, s.Record.Last.TakenAt), append(verified, s.Record.Verified.TakenAt)
	}
	if len(last) == 0 {
		return found
	}
	age := func(times []time.Time) string {
		oldest := slices.MinFunc(times, time.Time.Compare)
		if oldest.IsZero() {
			return "pending"
		}
		return "at most " + max(now.Sub(oldest), 0).Round(time.Second).String() + " old"
	}
	detail := fmt.Sprintf("%d scheduled; last backup %s, last verified backup %s", len(last), age(last), age(verified))
	if len(found) == 0 {
		return []check.Finding{{Check: "backups", Level: check.OK, Detail: detail}}
	}
	found[0].Detail += " (" + detail + ")"
	return found
}
