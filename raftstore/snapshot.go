package raftstore

import (
	"bufio"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"

	"shoal/internal/host/durable"
	"shoal/raftstore/state"
)

// A sealed snapshot is a version byte and a salt, then chunks of 64 KiB, each
// with its tag; the last one, which may be empty, is shorter. The nonce is the
// number of the chunk and whether it is the last, so chunks cannot be dropped,
// repeated or moved. What raft keeps beside it is bound in: index, term and, since
// version 2, the managers.
const (
	snapshotVersion = 2
	chunkSize       = 64 << 10
	tagSize         = 16
	snapshotPrefix  = 1 + saltSize
)

// sealedSnapshots seals the snapshots of a store.
type sealedSnapshots struct {
	raft.SnapshotStore
	dir    string // that raft keeps them in; empty in memory
	sealer *sealer
	// writing is held to read for each snapshot that is being written, so that the
	// key does not change below it.
	writing sync.RWMutex
	closing sync.Mutex // held by the snapshot that is about to be the newest
}

// openSnapshots opens the snapshots in dir and removes what a crash left half
// done.
func openSnapshots(dir string, log *slog.Logger) (raft.SnapshotStore, error) {
	half, err := filepath.Glob(filepath.Join(dir, "snapshots", "*.tmp"))
	if err != nil {
		return nil, err
	}
	for _, path := range half {
		if err := os.RemoveAll(path); err != nil {
			return nil, err
		}
	}
	return raft.NewFileSnapshotStoreWithLogger(dir, keepSnapshots, newLogger(log))
}

// Create implements raft.SnapshotStore.
func (s *sealedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	s.writing.RLock()
	sink, err := s.SnapshotStore.Create(version, index, term, c, configIndex, t)
	if err != nil {
		s.writing.RUnlock()
		return nil, err
	}
	place := snapshotPlace(snapshotVersion, &raft.SnapshotMeta{Version: version, Index: index, Term: term, Configuration: c, ConfigurationIndex: configIndex})
	var with salt
	rand.Read(with[:]) // never fails
	aead, err := s.sealer.derive(s.sealer.present(), with)
	if err == nil {
		_, err = sink.Write(append([]byte{snapshotVersion}, with[:]...))
	}
	if err != nil {
		s.writing.RUnlock()
		return nil, errors.Join(err, sink.Cancel())
	}
	return &sealedSink{SnapshotSink: timelySink{s.lasting(sink), s, index}, done: sync.OnceFunc(s.writing.RUnlock), chunks: chunks{aead: aead, place: place}, buf: make([]byte, 0, chunkSize+tagSize), file: s.unfinished(sink.ID())}, nil
}

// lastingSink makes the names of a snapshot's files last, which raft leaves out,
// before the log is cut.
type lastingSink struct {
	raft.SnapshotSink
	dir string
}

func (s *sealedSnapshots) lasting(sink raft.SnapshotSink) raft.SnapshotSink {
	if s.dir == "" {
		return sink
	}
	return lastingSink{sink, filepath.Join(s.dir, "snapshots", sink.ID())}
}

// Close implements raft.SnapshotSink.
func (s lastingSink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	return durable.SyncDir(s.dir)
}

// errLate says that there is a newer snapshot than the one that is done.
var errLate = errors.New("there is a newer snapshot")

// timelySink gives a snapshot up where there is a newer one. While this manager takes one,
// another may send it one of later entries, and raft cuts its log there. It would then go
// by the old one (hashicorp/raft#248): not start again, for what lies between is gone, or
// send it as the leader, again and again.
type timelySink struct {
	raft.SnapshotSink
	store *sealedSnapshots
	index uint64
}

// Close implements raft.SnapshotSink.
func (s timelySink) Close() error {
	s.store.closing.Lock()
	defer s.store.closing.Unlock()
	list, err := s.store.SnapshotStore.List()
	if err == nil && len(list) > 0 && list[0].Index > s.index {
		err = fmt.Errorf("snapshot at entry %d superseded by the snapshot at entry %d: %w", s.index, list[0].Index, errLate)
	}
	if err != nil {
		return errors.Join(err, s.SnapshotSink.Cancel())
	}
	return s.SnapshotSink.Close()
}

// unfinished is the file that raft writes a snapshot to, empty in memory.
func (s *sealedSnapshots) unfinished(id string) string {
	if s.dir == "" {
		return ""
	}
	return filepath.Join(s.dir, "snapshots", id+".tmp", "state.bin")
}

// List implements raft.SnapshotStore.
func (s *sealedSnapshots) List() ([]*raft.SnapshotMeta, error) {
	list, err := s.SnapshotStore.List()
	if err != nil {
		return nil, err
	}
	for i, m := range list {
		list[i] = plainMeta(m)
	}
	return list, nil
}

// Open implements raft.SnapshotStore. What it returns is not sealed: another
// manager that is sent the snapshot seals it with its own key.
func (s *sealedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, r, _, err := s.openFresh(id)
	return meta, r, err
}

// openFresh also reports whether the snapshot is sealed with the present key.
func (s *sealedSnapshots) openFresh(id string) (*raft.SnapshotMeta, io.ReadCloser, bool, error) {
	meta, file, err := s.SnapshotStore.Open(id)
	if err != nil {
		return nil, nil, false, err
	}
	prefix := make([]byte, snapshotPrefix)
	_, err = io.ReadFull(file, prefix)
	if err == nil && prefix[0] > snapshotVersion { // not damage: raft has verified the file's checksum
		err = fmt.Errorf("format %d: %w: upgrade this manager", prefix[0], state.ErrNewer)
	} else if err == nil && prefix[0] == 0 {
		err = errSealed
	}
	r := bufio.NewReaderSize(file, chunkSize+tagSize)
	place := snapshotPlace(prefix[0], meta)
	var first []byte
	if err == nil {
		if first, err = r.Peek(chunkSize + tagSize); errors.Is(err, io.EOF) {
			err = nil // what is wrong with a short one, reading it finds
		}
	}
	var found opener
	if err == nil {
		found, err = s.sealer.find(salt(prefix[1:]), func(a cipher.AEAD) bool {
			c := chunks{aead: a, place: place}
			_, err := a.Open(nil, c.nonce(len(first) < chunkSize+tagSize), first, place)
			return err == nil
		})
	}
	if err != nil {
		return nil, nil, false, errors.Join(fmt.Errorf("open snapshot %s: %w", id, err), file.Close())
	}
	return plainMeta(meta), &sealedReader{file: file, r: r, chunks: chunks{aead: found, place: place}}, found.fresh, nil
}

// plainMeta is m with the size of what was sealed.
func plainMeta(m *raft.SnapshotMeta) *raft.SnapshotMeta {
	c := *m
	body := max(0, c.Size-int64(snapshotPrefix))
	full := body / (chunkSize + tagSize)
	c.Size = full*chunkSize + max(0, body%(chunkSize+tagSize)-tagSize)
	return &c
}

func snapshotPlace(version byte, m *raft.SnapshotMeta) []byte {
	place := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, m.Index), m.Term)
	if version == 1 {
		return place
	}
	place = binary.BigEndian.AppendUint64(place, uint64(m.Version)) //nolint:gosec // 0 or 1
	place = binary.BigEndian.AppendUint64(place, m.ConfigurationIndex)
	return append(place, raft.EncodeConfiguration(m.Configuration)...)
}

// chunks numbers the chunks of one snapshot.
type chunks struct {
	aead  cipher.AEAD
	place []byte
	next  uint64
}

func (c *chunks) nonce(last bool) []byte {
	n := make([]byte, nonceSize)
	binary.BigEndian.PutUint64(n[nonceSize-8:], c.next)
	if last {
		n[0] = 1
	}
	c.next++
	return n
}

type sealedSink struct {
	raft.SnapshotSink
	chunks
	buf    []byte
	closed bool
	done   func() // lets the key change

	file    string // empty: in memory
	unsaved int    // bytes since the last save
}

// saveEvery is how many bytes of a snapshot may wait for the disk. An entry that is
// appended meanwhile waits for them, too.
const saveEvery = 1 << 20

// save brings to disk what has been written so far.
func (s *sealedSink) save() error {
	s.unsaved = 0
	if s.file == "" {
		return nil
	}
	f, err := os.Open(s.file)
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return errors.Join(f.Sync(), f.Close())
}

// Write implements io.Writer.
func (s *sealedSink) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n := min(len(rest), chunkSize-len(s.buf))
		s.buf, rest = append(s.buf, rest[:n]...), rest[n:]
		if len(s.buf) == chunkSize {
			if err := s.flush(false); err != nil {
				return 0, err
			}
		}
	}
	return len(p), nil
}

func (s *sealedSink) flush(last bool) error {
	_, err := s.SnapshotSink.Write(s.aead.Seal(s.buf[:0], s.nonce(last), s.buf, s.place))
	s.buf = s.buf[:0]
	if s.unsaved += chunkSize; err == nil && s.unsaved >= saveEvery {
		err = s.save()
	}
	return err
}

// Close implements raft.SnapshotSink. raft calls it a second time.
func (s *sealedSink) Close() error {
	if s.closed {
		return nil
	}
	s.closed = true
	defer s.done()
	if err := s.flush(true); err != nil {
		return errors.Join(err, s.SnapshotSink.Cancel())
	}
	return s.SnapshotSink.Close()
}

// Cancel implements raft.SnapshotSink.
func (s *sealedSink) Cancel() error {
	s.closed = true
	defer s.done()
	return s.SnapshotSink.Cancel()
}

type sealedReader struct {
	chunks
	file  io.Closer
	r     *bufio.Reader
	buf   [chunkSize + tagSize]byte
	plain []byte // the unread part of buf
	done  bool
}

// Read implements io.Reader.
func (s *sealedReader) Read(p []byte) (int, error) {
	for len(s.plain) == 0 {
		if s.done {
			return 0, io.EOF
		}
		if err := s.chunk(); err != nil {
			return 0, err
		}
	}
	n := copy(p, s.plain)
	s.plain = s.plain[n:]
	return n, nil
}

func (s *sealedReader) chunk() error {
	sealed := s.buf[:]
	n, err := io.ReadFull(s.r, sealed)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read snapshot: %w", err)
	}
	s.done = n < len(sealed)
	plain, err := s.aead.Open(sealed[:0], s.nonce(s.done), sealed[:n], s.place)
	if err != nil {
		return fmt.Errorf("read snapshot: %w", errSealed)
	}
	s.plain = plain
	return nil
}

// Close implements io.Closer.
func (s *sealedReader) Close() error { return s.file.Close() }
