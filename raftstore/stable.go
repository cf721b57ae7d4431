package raftstore

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/containerd/errdefs"
	"github.com/hashicorp/raft"
)

// The two keys under which raft stores its vote, one after the other.
const (
	voteTerm      = "LastVoteTerm"
	voteCandidate = "LastVoteCand"
)

// What is stored has a sum behind it, since a damaged term or vote looks as good
// as any. Earlier versions had none: what they wrote counts until there is a
// newer one.
const (
	voteRecord = "shoal.last-vote" // both: the term, 8 bytes big endian, then the candidate
	termKey    = "CurrentTerm"
	termRecord = "shoal.current-term"
	sumSize    = 8

	oldVoteRecord = "shoal.vote"
)

// stableKeys are all that there may be in a stable store.
func stableKeys() []string {
	return []string{termKey, termRecord, keyCheckName, voteRecord, oldVoteRecord, admissionRecord}
}

// stableStore writes raft's vote in one piece. raft stores the term of the
// vote first and then the candidate; a crash between the two would leave a
// vote for the candidate of an earlier term, which raft honours without
// looking at that candidate's log.
type stableStore struct {
	raft.StableStore
	mu    sync.Mutex
	term  uint64 // of a vote whose candidate has not come yet
	fault *ioFault
}

// expectKey rejects keys that raft v1.8.0 does not use: they would be mistaken for
// the term or the vote.
func expectKey(key []byte, known ...string) error {
	if !slices.Contains(known, string(key)) {
		return fmt.Errorf("unknown stable store key %q: %w", key, errdefs.ErrNotImplemented)
	}
	return nil
}

// SetUint64 implements raft.StableStore, for the two numbers that raft keeps.
func (s *stableStore) SetUint64(key []byte, value uint64) error {
	if err := expectKey(key, termKey, voteTerm); err != nil {
		return err
	}
	if string(key) != voteTerm {
		return s.put(termRecord, binary.BigEndian.AppendUint64(nil, value))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.term = value
	return nil
}

// Set implements raft.StableStore, for the candidate of a vote.
func (s *stableStore) Set(key, value []byte) error {
	if err := expectKey(key, voteCandidate); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.put(voteRecord, append(binary.BigEndian.AppendUint64(nil, s.term), value...))
}

func (s *stableStore) put(name string, value []byte) error {
	value = append(value, recordSum(name, value)...)
	return s.write(func() error { return s.StableStore.Set([]byte(name), value) })
}

func recordSum(name string, value []byte) []byte {
	sum := sha256.Sum256(append([]byte(name), value...))
	return sum[:sumSize]
}

// get returns what put was given, or what an earlier version wrote.
func (s *stableStore) get(name, old string) ([]byte, error) {
	value, err := s.StableStore.Get([]byte(name))
	if notFound(err) {
		value, err = s.StableStore.Get([]byte(old))
	} else if err == nil {
		end := max(0, len(value)-sumSize)
		if !bytes.Equal(value[end:], recordSum(name, value[:end])) {
			return nil, fmt.Errorf("the record %s is damaged: %w", name, errdefs.ErrDataLoss)
		}
		value = value[:end]
	}
	if err == nil && len(value) < 8 {
		return nil, fmt.Errorf("the record %s has %d bytes: %w", name, len(value), errdefs.ErrDataLoss)
	}
	return value, err // raft compares the text of "not found"
}

// write tries again while the disk is full: raft ends the process when it
// cannot store its term, but a manager whose disk is full only has to wait.
func (s *stableStore) write(f func() error) error {
	for {
		err := s.fault.write(f)
		if !noSpace(err) {
			return err
		}
		<-time.After(diskCheck)
	}
}

// GetUint64 implements raft.StableStore.
func (s *stableStore) GetUint64(key []byte) (uint64, error) {
	if err := expectKey(key, termKey, voteTerm); err != nil {
		return 0, err
	}
	name, old := termRecord, termKey
	if string(key) == voteTerm {
		name, old = voteRecord, oldVoteRecord
	}
	value, err := s.get(name, old)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

// Get implements raft.StableStore.
func (s *stableStore) Get(key []byte) ([]byte, error) {
	if err := expectKey(key, voteCandidate); err != nil {
		return nil, err
	}
	value, err := s.get(voteRecord, oldVoteRecord)
	if err != nil {
		return nil, err
	}
	return value[8:], nil
}

func noSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
