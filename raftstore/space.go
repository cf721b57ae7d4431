package raftstore

import (
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"shoal/internal/limit"
	"shoal/internal/tick"
	"shoal/raftstore/state"
)

// diskCheck is how often free space and the append under way are looked at.
const diskCheck = 500 * time.Millisecond

// watchDisk ends the store when its disk hangs, and sees to it that a disk
// which fills up is noticed before it is full, and that the log stays short.
//
// raft sends heartbeats while an append hangs, so the others would follow a
// leader that can never commit again. If they have no quorum without this manager,
// stopping it gains nothing, and it waits for the disk instead.
func (s *Store) watchDisk() {
	warned := false
	for {
		s.lookAtSpace()
		s.lookAtReplay()
		select {
		case now := <-tick.After(diskCheck):
			slow := s.disk.timed.pending(now) > s.cfg.MaxAppend
			if slow && s.othersFormQuorum() {
				s.fail(fmt.Errorf("the disk is unresponsive: a Raft log write in %s took more than %s", s.cfg.Dir, s.cfg.MaxAppend))
				return
			}
			if slow && !warned {
				s.log.Warn("Raft log write is blocked; changes wait for the disk", "dir", s.cfg.Dir, "limit", s.cfg.MaxAppend)
			}
			warned = slow
		case <-s.ctx.Done():
			return
		}
	}
}

// othersFormQuorum reports whether the other managers are a majority of the voters.
func (s *Store) othersFormQuorum() bool {
	voters, others := 0, 0
	for _, p := range s.Peers() {
		if p.Voter {
			voters++
			if p.ID != s.cfg.NodeID {
				others++
			}
		}
	}
	return others > voters/2
}

// space is what is known of the free space of the disk.
type space struct {
	low   atomic.Bool
	free  atomic.Uint64
	total atomic.Uint64
}

func (s *Store) lookAtSpace() {
	free, total, err := s.freeSpace()
	if err != nil || total == 0 {
		return // looked at again soon; an append will tell if it is serious
	}
	s.space.free.Store(free)
	s.space.total.Store(total)
	low := free < s.minFree(total)
	if was := s.space.low.Swap(low); was != low {
		if low {
			s.log.Warn("disk nearly full, new objects are refused", "free", free, "needed", s.minFree(total))
		} else {
			s.log.Info("disk space recovered", "free", free)
		}
	}
	if !low {
		s.disk.timed.full.Store(false)
	}
}

func (s *Store) freeSpace() (free, total uint64, err error) {
	if s.cfg.FreeSpace != nil {
		return s.cfg.FreeSpace()
	}
	if s.cfg.Memory != nil {
		return 1, 1, nil
	}
	var st syscall.Statfs_t
	if err := syscall.Statfs(s.cfg.Dir, &st); err != nil {
		return 0, 0, err
	}
	size := uint64(st.Bsize) //nolint:gosec // a block size is positive
	return st.Bavail * size, st.Blocks * size, nil
}

// minFree is the free space below which new objects are refused.
func (s *Store) minFree(total uint64) uint64 {
	switch {
	case s.cfg.MinFree > 0:
		return s.cfg.MinFree
	case s.cfg.Memory != nil && s.cfg.FreeSpace == nil:
		return 0
	default:
		return limit.ManagerFreeSpace(total)
	}
}

// DiskFull reports whether the last append failed for lack of space.
func (s *Store) DiskFull() bool { return s.disk.timed.full.Load() }

// RequireSpace wraps the plan of a user request so that it fails with ErrDiskLow if
// it creates a user object while the disk is nearly full. Controllers must not use
// it: the remaining space is reserved for keeping existing workloads running.
func (s *Store) RequireSpace(plan Plan) Plan {
	return func(v *state.View) ([]state.Change, error) {
		changes, err := plan(v)
		if err != nil || !s.space.low.Load() {
			return changes, err
		}
		for _, c := range changes {
			if c.CreatesUserObject(v) {
				return nil, fmt.Errorf("create %s: %w", c.Kind(), ErrDiskLow)
			}
		}
		return changes, nil
	}
}
