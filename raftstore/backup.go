package raftstore

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"runtime"
	"time"

	"github.com/containerd/errdefs"

	"shoal/raftstore/state"
)

// BackupVersion is the format of the backups that this code writes.
const BackupVersion = 1

const backupFormat = "shoal backup"

// Backup is what the first line of a backup says, in clear. It is bound to
// the rest: a backup with another first line does not open.
type Backup struct {
	Format  string    `json:"format"` // "shoal backup"
	Version int       `json:"v"`
	Cluster string    `json:"cluster"`
	Index   uint64    `json:"index"` // of the last update that it contains
	At      time.Time `json:"at"`
	Salt    []byte    `json:"salt"`
}

func writeBackup(w io.Writer, v *state.View, key []byte, now time.Time) error {
	cluster := v.Cluster()
	if cluster == nil {
		return fmt.Errorf("back up: the cluster state has not been replicated yet: %w", errdefs.ErrUnavailable)
	}
	var with salt
	rand.Read(with[:]) // never fails
	head, err := json.Marshal(Backup{backupFormat, BackupVersion, cluster.ID, v.Index(), now.UTC().Truncate(time.Second), with[:]})
	if err != nil {
		return err
	}
	head = append(head, '\n')
	seal, err := backupChunks(key, with, head)
	if err != nil {
		return err
	}
	if _, err := w.Write(head); err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	sink := &sealedSink{SnapshotSink: plainSink{w}, done: func() {}, chunks: seal, buf: make([]byte, 0, chunkSize+tagSize)}
	small, err := gzip.NewWriterLevel(sink, gzip.BestSpeed)
	if err != nil {
		return err
	}
	if err := v.WriteSnapshot(small); err != nil {
		return err
	}
	if err := small.Close(); err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return sink.Close()
}

// backupChunks seals or opens what follows the first line.
func backupChunks(key []byte, with salt, head []byte) (chunks, error) {
	if len(key) != keySize {
		return chunks{}, fmt.Errorf("a backup key must be %d bytes, not %d: %w", keySize, len(key), errdefs.ErrInvalidArgument)
	}
	aead, err := newSealer(key, "backup").derive(key, with)
	sum := sha256.Sum256(head)
	return chunks{aead: aead, place: sum[:]}, err
}

// maxBackupHead is far above what a first line takes.
const maxBackupHead = 4 << 10

// PeekBackup returns what the first line of a backup claims, and a reader of the whole backup.
func PeekBackup(r io.Reader) (Backup, io.Reader, error) {
	in := bufio.NewReaderSize(r, maxBackupHead)
	b, head, err := readBackupHead(in)
	return b, io.MultiReader(bytes.NewReader(bytes.Clone(head)), in), err
}

func readBackupHead(in *bufio.Reader) (b Backup, head []byte, _ error) {
	head, err := in.ReadSlice('\n')
	if err != nil || json.Unmarshal(head, &b) != nil || b.Format != backupFormat || len(b.Salt) != saltSize {
		return b, nil, fmt.Errorf("not a shoal backup: %w", errdefs.ErrInvalidArgument)
	}
	return b, head, nil
}

// readBackup reads the first line of a backup and returns the snapshot behind
// it, which is checked as it is read.
func readBackup(r io.Reader, key []byte) (Backup, io.Reader, error) {
	in := bufio.NewReaderSize(r, maxBackupHead)
	b, head, err := readBackupHead(in)
	if err != nil {
		return b, nil, err
	}
	if b.Version != BackupVersion {
		return b, nil, fmt.Errorf("the backup has format %d, this version of shoal supports %d: upgrade shoal: %w", b.Version, BackupVersion, errdefs.ErrInvalidArgument)
	}
	open, err := backupChunks(key, salt(b.Salt), head)
	if err != nil {
		return b, nil, err
	}
	// The first chunk tells a wrong key before anything is done with the rest.
	rest := &sealedReader{chunks: open, r: bufio.NewReaderSize(in, chunkSize+tagSize)}
	if err := rest.chunk(); err != nil {
		return b, nil, fmt.Errorf("wrong backup key, or the backup is damaged: %w", errdefs.ErrPermissionDenied)
	}
	plain, err := gzip.NewReader(rest)
	if err != nil {
		return b, nil, fmt.Errorf("read backup: %w: %w", err, errdefs.ErrDataLoss)
	}
	return b, plain, nil
}

// OpenBackup reads a backup to its end and returns the state in it.
func OpenBackup(r io.Reader, key []byte) (Backup, *state.View, error) {
	db, err := state.NewAt(math.MaxInt) // Restore looks whether a manager can take it
	if err != nil {
		return Backup{}, nil, err
	}
	b, err := checkBackup(r, key, func(snapshot io.Reader) (*state.Cluster, uint64, error) {
		err := db.Restore(snapshot)
		return db.View().Cluster(), db.View().Index(), err
	})
	if err != nil {
		return b, nil, err
	}
	return b, db.View(), nil
}

// checkBackup compares the cluster and the index that read finds in the snapshot of a
// backup with what the backup says.
func checkBackup(r io.Reader, key []byte, read func(io.Reader) (*state.Cluster, uint64, error)) (Backup, error) {
	b, snapshot, err := readBackup(r, key)
	if err != nil {
		return b, err
	}
	cluster, index, err := read(snapshot)
	if err == nil {
		_, err = io.Copy(io.Discard, snapshot) // what follows has to be whole, too
	}
	if err != nil {
		return b, fmt.Errorf("the backup is damaged: %w: %w", err, errdefs.ErrDataLoss)
	}
	if index != b.Index || cluster == nil || cluster.ID != b.Cluster {
		return b, fmt.Errorf("the backup does not match its header: %w", errdefs.ErrDataLoss)
	}
	return b, nil
}

// SealBackup returns a backup of a view, sealed with a key of 32 bytes, after
// having read it back.
func SealBackup(v *state.View, key []byte, now time.Time) ([]byte, Backup, error) {
	var out pieces
	if err := writeBackup(&out, v, key, now); err != nil {
		return nil, Backup{}, err
	}
	data := out.join()
	b, err := checkBackup(bytes.NewReader(data), key, state.CheckSnapshot)
	return data, b, err
}

// pieces is what was written. A buffer that grows would copy all of it in one go, which
// nothing can interrupt: for 50 MB, everybody else in the process waits 0.1 s.
type pieces struct {
	all  [][]byte
	size int
}

// Write implements io.Writer.
func (p *pieces) Write(b []byte) (int, error) {
	p.all, p.size = append(p.all, bytes.Clone(b)), p.size+len(b)
	return len(b), nil
}

func (p *pieces) join() []byte {
	data := make([]byte, 0, p.size)
	for _, piece := range p.all {
		runtime.Gosched()
		data = append(data, piece...)
	}
	return data
}

// plainSink is a raft.SnapshotSink that is any writer.
type plainSink struct{ io.Writer }

func (plainSink) Close() error  { return nil }
func (plainSink) ID() string    { return "backup" }
func (plainSink) Cancel() error { return errors.New("backup aborted") }
