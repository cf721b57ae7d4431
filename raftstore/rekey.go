package raftstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// resealBytes is about how much of the log is sealed anew in one write: raft waits
// for it, so it is not more than raft writes itself.
const resealBytes = 1 << 20

// Rekey seals all that this manager has on disk with the first of keys, while the
// store goes on. The others, those before it, are not needed any more when it
// returns nil. After an error, or a crash, all of keys are, and it can be
// called again.
func (s *Store) Rekey(ctx context.Context, keys []byte) error {
	if len(keys) == 0 || len(keys)%keySize != 0 {
		return fmt.Errorf("rotate the data key: invalid length of %d bytes", len(keys))
	}
	if s.cfg.Memory != nil {
		return nil
	}
	if !s.disk.rekeying.TryLock() {
		return errors.New("rotate the data key: a rotation is already in progress")
	}
	defer s.disk.rekeying.Unlock()
	s.disk.use(keys)
	for _, step := range []func(context.Context) error{s.resealLog, s.resealSnapshots} {
		if err := step(ctx); err != nil {
			return fmt.Errorf("rotate the data key: %w", err)
		}
	}
	// Last: it is what tells a wrong key from a damaged file.
	if err := writeKeyCheck(s.disk.checked, newSealer(keys[:keySize], "key check")); err != nil {
		return fmt.Errorf("rotate the data key: %w", err)
	}
	s.disk.use(keys[:keySize])
	return nil
}

// use changes the keys of what is written next. It waits for what is being
// written with the last.
func (d *disk) use(keys []byte) {
	d.sealedLogs.mu.Lock()
	d.sealedLogs.sealer.use(keys)
	d.sealedLogs.mu.Unlock()
	d.sealedSnapshots.writing.Lock()
	d.sealedSnapshots.sealer.use(keys)
	d.sealedSnapshots.writing.Unlock()
}

func (s *Store) resealLog(ctx context.Context) error {
	last, err := s.disk.sealedLogs.LastIndex() // those that follow are sealed with the new key
	if err != nil {
		return err
	}
	for next := uint64(1); next <= last; {
		if err := s.going(ctx); err != nil {
			return err
		}
		if next, err = s.disk.sealedLogs.reseal(next, last); err != nil {
			return err
		}
	}
	return nil
}

// reseal seals some entries from index from anew, where they have to be, and
// returns the index after them.
func (s *sealedLogs) reseal(from, last uint64) (next uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	first, err := s.FirstIndex()
	if err != nil {
		return 0, err
	}
	var stale []*raft.Log
	size := 0
	for next = max(from, first); next <= last && size < resealBytes; next++ {
		var l raft.Log
		if err := s.LogStore.GetLog(next, &l); errors.Is(err, raft.ErrLogNotFound) {
			continue // cut off meanwhile
		} else if err != nil {
			return 0, err
		}
		size += len(l.Data)
		plain, fresh, err := s.sealer.openFresh(l.Data, logPlace(&l))
		if err != nil {
			return 0, fmt.Errorf("log entry %d: %w", next, err)
		}
		if fresh {
			continue
		}
		if l.Data, err = s.sealer.seal(plain, logPlace(&l)); err != nil {
			return 0, fmt.Errorf("log entry %d: %w", next, err)
		}
		stale = append(stale, &l)
	}
	if len(stale) == 0 {
		return next, nil
	}
	return next, s.LogStore.StoreLogs(stale)
}

// resealSnapshots copies the newest snapshot until the store has thrown away all
// that are sealed with an earlier key: it keeps the newest few.
func (s *Store) resealSnapshots(ctx context.Context) error {
	for {
		if err := s.going(ctx); err != nil {
			return err
		}
		list, err := s.disk.sealedSnapshots.List()
		if err != nil {
			return err
		}
		stale := false
		for _, meta := range list {
			_, r, fresh, err := s.disk.sealedSnapshots.openFresh(meta.ID)
			if err != nil {
				return err
			}
			stale = stale || !fresh
			if err := r.Close(); err != nil {
				return err
			}
		}
		if !stale {
			return nil
		}
		if err := s.disk.sealedSnapshots.copy(list[0].ID, s.guard); err != nil && !errors.Is(err, errLate) {
			return err
		}
		<-time.After(2 * time.Millisecond) // a snapshot's name has the millisecond
	}
}

// copy writes a snapshot once more, with the present key.
func (s *sealedSnapshots) copy(id string, wire raft.Transport) error {
	meta, r, err := s.Open(id)
	if err != nil {
		return err
	}
	defer r.Close()
	sink, err := s.Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, wire)
	if err != nil {
		return err
	}
	if _, err := io.Copy(sink, r); err != nil {
		return errors.Join(fmt.Errorf("copy snapshot %s: %w", id, err), sink.Cancel())
	}
	return sink.Close()
}

// going says why the store or its caller does not go on.
func (s *Store) going(ctx context.Context) error {
	if s.ctx.Err() != nil {
		return ErrClosed
	}
	return ctx.Err()
}
