package raftstore

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/hashicorp/raft"

	"shoal/raftstore/state"
)

// check reads all that is on disk before any of it is used, so that damage is
// found while nobody relies on this manager. It fails with errdefs.ErrDataLoss.
//
// A snapshot that is damaged is no loss if the one before it and the log have it
// all: then it is removed. One that cannot be read for any other reason is kept, and
// fails the check with that reason unless a newer one is intact.
func (d *disk) check() error {
	if d.dir == "" {
		return nil
	}
	first, last, err := d.readLog()
	if err != nil {
		return err
	}
	whole, damaged, err := d.readSnapshots()
	if err != nil {
		return err
	}
	if last > 0 && first > whole+1 {
		return fmt.Errorf("the log in %s begins at %d, the snapshots end at %d: %w", d.dir, first, whole, errdefs.ErrDataLoss)
	}
	for path, index := range damaged {
		if index > max(whole, last) {
			return fmt.Errorf("snapshot %s is damaged and cannot be rebuilt from the log: %w", path, errdefs.ErrDataLoss)
		}
	}
	for path := range damaged {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	for _, key := range []string{termKey, voteTerm} {
		if _, err := d.stable.GetUint64([]byte(key)); err != nil && !notFound(err) {
			return fmt.Errorf("%s: %w", d.dir, err)
		}
	}
	return nil
}

// readLog reads all entries, of which none may be missing.
func (d *disk) readLog() (first, last uint64, err error) {
	if first, err = d.sealedLogs.FirstIndex(); err != nil {
		return 0, 0, err
	}
	if last, err = d.sealedLogs.LastIndex(); err != nil {
		return 0, 0, err
	}
	for i := first; i <= last && last > 0; i++ {
		var l raft.Log
		if err := d.sealedLogs.GetLog(i, &l); err != nil {
			return 0, 0, fmt.Errorf("%s: entry %d of the log is missing or damaged: %w: %w", d.dir, i, err, errdefs.ErrDataLoss)
		}
	}
	return first, last, nil
}

// readSnapshots reads all snapshots. It returns the index of the newest that is
// whole, and those of the damaged ones by their directories.
func (d *disk) readSnapshots() (whole uint64, damaged map[string]uint64, err error) {
	dir := filepath.Join(d.dir, "snapshots")
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, nil, err
	}
	damaged = map[string]uint64{}
	unreadable := map[uint64]error{}
	for _, e := range entries {
		if !e.IsDir() {
			continue // raft tries whether it may write there
		}
		path := filepath.Join(dir, e.Name())
		_, rest, _ := strings.Cut(e.Name(), "-") // term-index-milliseconds
		text, _, _ := strings.Cut(rest, "-")
		index, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return 0, nil, fmt.Errorf("%s is not a snapshot: %w", path, errdefs.ErrDataLoss)
		}
		switch err := d.readSnapshot(e.Name(), index); {
		case err == nil:
			whole = max(whole, index)
		case isCorrupt(err):
			damaged[path] = index
		default:
			unreadable[index] = fmt.Errorf("read snapshot %s: %w", path, err)
		}
	}
	for index, err := range unreadable {
		if index >= whole {
			return 0, nil, err
		}
	}
	return whole, damaged, nil
}

// isCorrupt reports whether err proves that a snapshot's files are missing or have
// wrong contents. Unknown errors do not.
func isCorrupt(err error) bool {
	return errors.Is(err, errSealed) || errors.Is(err, fs.ErrNotExist) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.As(err, new(*json.SyntaxError)) || errors.As(err, new(*json.UnmarshalTypeError)) ||
		errors.As(err, new(base64.CorruptInputError)) ||
		err.Error() == "CRC mismatch" // raft has no sentinel for it
}

func (d *disk) readSnapshot(id string, index uint64) error {
	meta, r, err := d.snapshots.Open(id)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r)
	if err == nil && (meta.Index != index || meta.ID != id) {
		err = errSealed
	}
	if err == nil && meta.Version > raft.SnapshotVersionMax { // raft would silently skip it
		err = fmt.Errorf("metadata version %d: %w: upgrade this manager", meta.Version, state.ErrNewer)
	}
	return errors.Join(err, r.Close())
}

// newestSnapshot hides older snapshots from raft, which falls back to one after any
// read error, even if the log no longer has the entries in between. Only check may
// decide to fall back.
type newestSnapshot struct{ raft.SnapshotStore }

// List implements raft.SnapshotStore.
func (n newestSnapshot) List() ([]*raft.SnapshotMeta, error) {
	list, err := n.SnapshotStore.List()
	return list[:min(1, len(list))], err
}
