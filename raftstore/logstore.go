package raftstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// sealedLogs seals the data of log entries, bound to where they stand.
//
// It must never say that it is monotonic: with such a store raft forgets the
// log when it installs a snapshot, and panics at the next append.
type sealedLogs struct {
	raft.LogStore
	sealer *sealer
	mu     sync.Mutex // held by who writes, so that nothing is sealed anew that is not there any more
}

func logPlace(l *raft.Log) []byte {
	place := binary.BigEndian.AppendUint64(make([]byte, 0, 17), l.Index)
	place = binary.BigEndian.AppendUint64(place, l.Term)
	return append(place, byte(l.Type))
}

// GetLog implements raft.LogStore.
func (s *sealedLogs) GetLog(index uint64, l *raft.Log) error {
	if err := s.LogStore.GetLog(index, l); err != nil {
		return err
	}
	data, err := s.sealer.open(l.Data, logPlace(l))
	if errors.Is(err, errSealed) { // perhaps it was sealed anew since it was read, and the old key forgotten
		if err := s.LogStore.GetLog(index, l); err != nil {
			return err
		}
		data, err = s.sealer.open(l.Data, logPlace(l))
	}
	if err != nil {
		return fmt.Errorf("log entry %d: %w", index, err)
	}
	if l.Index != index {
		return fmt.Errorf("log entry %d is stored at %d", l.Index, index)
	}
	l.Data = data
	return nil
}

// StoreLog implements raft.LogStore.
func (s *sealedLogs) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. The entries given stay as they are.
func (s *sealedLogs) StoreLogs(logs []*raft.Log) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	sealed := make([]*raft.Log, len(logs))
	for i, l := range logs {
		data, err := s.sealer.seal(l.Data, logPlace(l))
		if err != nil {
			return fmt.Errorf("log entry %d: %w", l.Index, err)
		}
		c := *l
		c.Data = data
		sealed[i] = &c
	}
	return s.LogStore.StoreLogs(sealed)
}

const (
	// deleteFor is how long appends may have to wait for entries that are deleted. How
	// many that are tells the disk: 256 entries of 1 MiB took half a second.
	deleteFor = 10 * time.Millisecond
	// leastDeleted are deleted in one go however long they take: bolt keeps several entries
	// in one leaf, and copies those that stay.
	leastDeleted = 8
)

// DeleteRange implements raft.LogStore. What a snapshot has made superfluous goes in
// steps, between which entries can be appended: a crash between two of them leaves a
// log that begins earlier than it has to. Where the end of the log goes, steps would
// leave one with a hole.
func (s *sealedLogs) DeleteRange(first, last uint64) error {
	begin, err := s.FirstIndex()
	if err != nil {
		return err
	}
	end, err := s.LastIndex()
	if err != nil {
		return err
	}
	if first <= begin && last < end {
		first = begin
		for step := uint64(leastDeleted); first+step <= last; {
			began := time.Now()
			if err := s.deleteRange(first, first+step-1); err != nil {
				return err
			}
			first += step
			if time.Since(began) < deleteFor {
				step *= 2
			} else {
				step = max(leastDeleted, step/2)
			}
		}
	}
	return s.deleteRange(first, last)
}

func (s *sealedLogs) deleteRange(first, last uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.LogStore.DeleteRange(first, last)
}

// timedLogs knows how long the append that is under way has taken, and
// whether the last one succeeded.
type timedLogs struct {
	raft.LogStore
	began atomic.Int64 // Unix nanoseconds, 0 while there is none
	full  atomic.Bool  // the disk had no space for the last append
	took  func(time.Duration)
	still *standstill // only raft's own goroutine writes to the log
	fault *ioFault
}

// GetLog implements raft.LogStore.
func (t *timedLogs) GetLog(index uint64, l *raft.Log) error {
	err := t.LogStore.GetLog(index, l)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		t.fault.record(err)
	}
	return err
}

// StoreLog implements raft.LogStore.
func (t *timedLogs) StoreLog(l *raft.Log) error { return t.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (t *timedLogs) StoreLogs(logs []*raft.Log) (err error) {
	began := time.Now()
	t.began.Store(began.UnixNano())
	t.still.during(func() { err = t.fault.write(func() error { return t.LogStore.StoreLogs(logs) }) })
	t.began.Store(0)
	t.full.Store(noSpace(err))
	t.took(time.Since(began))
	return err
}

// DeleteRange implements raft.LogStore.
func (t *timedLogs) DeleteRange(first, last uint64) error {
	return t.fault.write(func() error { return t.LogStore.DeleteRange(first, last) })
}

// pending is how long the append under way has taken.
func (t *timedLogs) pending(now time.Time) time.Duration {
	began := t.began.Load()
	if began == 0 {
		return 0
	}
	return now.Sub(time.Unix(0, began))
}
