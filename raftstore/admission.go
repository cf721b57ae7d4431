package raftstore

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// Admission is where a cluster was when it took in a manager that has no log.
//
// Raft counts on it that a member never forgets its log. One that is a manager for
// the second time has: old configurations name it as a voter, and it reads them
// again when it takes in the log from its beginning. If it voted or stood for election
// by one of them, a second leader could write another history. So it has no part in
// elections before it has read of its own return.
type Admission struct {
	Term  uint64 // leaders of earlier terms are none to it
	Index uint64 // of the newest committed entry: the log that it needs
}

// Admit is for a manager that begins with an empty log, because it is new or because
// its own is lost. One that has a vote loses that, and its place: it does not know any
// more what it has voted and confirmed. Only the leader can.
func (s *Store) Admit(ctx context.Context, id string) (a Admission, removed bool, err error) {
	if _, err := s.Linearizable(ctx); err != nil {
		return a, false, err
	}
	if p, err := s.peer(id); err == nil && p.Voter {
		if err := s.RemovePeer(ctx, id); err != nil {
			return a, false, err
		}
		removed = true
	}
	r := s.raft.Load()
	a = Admission{Term: r.CurrentTerm(), Index: r.CommitIndex()}
	s.guard.peers.admit(raft.ServerID(id), a.Index, time.Now())
	return a, removed, nil
}

// admissionRecord holds Admission.Index, 8 bytes big endian.
const admissionRecord = "shoal.admission"

// admit has a manager whose log is empty ask for its admission. It returns the index
// that the log must have reached before this manager takes part in elections.
func (d *disk) admit(ask func() (Admission, error)) (uint64, error) {
	last, err := d.last()
	if err != nil || last > 0 || ask == nil {
		required, readErr := d.required()
		return required, errors.Join(err, readErr)
	}
	a, err := ask()
	if err != nil {
		return 0, fmt.Errorf("wait for the leader to admit this manager: %w", err)
	}
	if err := d.require(a.Index); err != nil {
		return 0, err
	}
	term, err := d.stable.GetUint64([]byte(termKey))
	if err != nil && !notFound(err) {
		return 0, err
	}
	return a.Index, d.stable.SetUint64([]byte(termKey), max(term, a.Term))
}

// last is the index of the newest entry that the log has, or had before a snapshot.
func (d *disk) last() (uint64, error) {
	last, err := d.logs.LastIndex()
	if err != nil {
		return 0, err
	}
	snapshots, err := d.snapshots.List()
	if len(snapshots) > 0 {
		last = max(last, snapshots[0].Index)
	}
	return last, err
}

// require has this manager keep out of elections until its log has come so far.
func (d *disk) require(index uint64) error {
	return d.stable.put(admissionRecord, binary.BigEndian.AppendUint64(nil, index))
}

// required is what require was given last, 0 if nothing.
func (d *disk) required() (uint64, error) {
	value, err := d.stable.get(admissionRecord, admissionRecord)
	if notFound(err) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

// never is longer than a manager that is let in waits for its log.
const never = 1000 * time.Hour

// lacksLog reports whether this manager lacks what it needs to take part in elections.
// Without any log raft would give its vote to anybody: to a manager, for example, that
// was cut off while this one was removed and taken in again, and that still counts on it.
func (s *Store) lacksLog() bool {
	last := s.raft.Load().LastIndex()
	return last == 0 || last < s.required
}

// grow lets raft stand for election once the manager is not new any more. Each call
// of a leader has it look, so that it is done before one can tell of a vote.
func (s *Store) grow() {
	if !s.waiting.Load() || s.lacksLog() || !s.waiting.CompareAndSwap(true, false) {
		return
	}
	if err := s.reload(s.raft.Load(), func(c *raft.ReloadableConfig) {
		c.HeartbeatTimeout, c.ElectionTimeout = s.cfg.Heartbeat, s.cfg.Election
	}); err != nil {
		s.fail(fmt.Errorf("enable elections: %w", err))
	}
}

// reload changes some of raft's settings and leaves the others.
func (s *Store) reload(r *raft.Raft, change func(*raft.ReloadableConfig)) error {
	s.reloading.Lock()
	defer s.reloading.Unlock()
	c := r.ReloadableConfig()
	change(&c)
	return r.ReloadConfig(c)
}
