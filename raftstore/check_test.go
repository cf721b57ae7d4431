package raftstore

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"
	"reflect"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/containerd/errdefs"
	"github.com/hashicorp/raft"

	"shoal/raftstore/state"
)

// faultySnapshots alters what is read from one snapshot.
type faultySnapshots struct {
	raft.SnapshotStore
	id    string
	alter func([]byte) (io.Reader, error)
}

func (f faultySnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, file, err := f.SnapshotStore.Open(id)
	if err != nil || id != f.id {
		return meta, file, err
	}
	defer file.Close()
	data, _ := io.ReadAll(file)
	r, err := f.alter(data)
	return meta, io.NopCloser(r), err
}

func TestUnreadableSnapshotIsKept(t *testing.T) {
	t.Parallel()
	cfg := agedManager(t)
	d, err := openDisk(cfg, testLog(), func(time.Duration) {})
	must(t, err)
	defer d.close()
	files, dir := d.sealedSnapshots.SnapshotStore, filepath.Join(cfg.Dir, "snapshots")
	list, err := files.List()
	must(t, err)
	before := readFiles(t, dir)
	for want, alter := range map[error]func([]byte) (io.Reader, error){
		syscall.EMFILE: func([]byte) (io.Reader, error) { return nil, syscall.EMFILE },
		syscall.EIO: func(data []byte) (io.Reader, error) {
			return io.MultiReader(bytes.NewReader(data[:100]), iotest.ErrReader(syscall.EIO)), nil
		},
		state.ErrNewer: func(data []byte) (io.Reader, error) {
			data[0] = snapshotVersion + 1
			return bytes.NewReader(data), nil
		},
	} {
		d.sealedSnapshots.SnapshotStore = faultySnapshots{files, list[0].ID, alter}
		if err := d.check(); !errors.Is(err, want) || errdefs.IsDataLoss(err) {
			t.Errorf("newest snapshot: check = %v, want %v", err, want)
		}
		d.sealedSnapshots.SnapshotStore = faultySnapshots{files, list[1].ID, alter}
		must(t, d.check())
		if !reflect.DeepEqual(readFiles(t, dir), before) {
			t.Fatalf("%v: a snapshot was deleted", want)
		}
	}
}

// G18: recovery leaves a snapshot and an empty log, so nothing else would reveal the gap.
func TestReadErrorDoesNotRestoreAnOlderSnapshot(t *testing.T) {
	t.Parallel()
	cfg := agedManager(t)
	must(t, Recover(cfg, count))
	cfg.setDefaults()
	s, err := newStore(cfg)
	must(t, err)
	defer s.disk.close()
	defer s.cancel()
	must(t, s.raft.Load().Shutdown().Error())
	files := s.disk.sealedSnapshots.SnapshotStore
	list, err := files.List()
	must(t, err)
	s.disk.sealedSnapshots.SnapshotStore = faultySnapshots{files, list[0].ID, func([]byte) (io.Reader, error) { return nil, syscall.EIO }}
	if s.start() == nil {
		t.Error("raft started without its newest snapshot")
		must(t, s.raft.Load().Shutdown().Error())
	}
}
