package logstore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"shoal/api/tasklog"
	"shoal/internal/host/durable"
	"shoal/internal/limit"
)

const (
	// maxSegments bounds the index in memory: a smaller file counts as that share of the size limit.
	maxSegments = 20_000
	maxMarkers  = 2_000
	// expirySlack keeps a search over exactly the retention period complete.
	expirySlack = time.Hour
	// floorBytes of logs stay on a disk that is low. Removing them would not cure that, and they may explain it.
	floorBytes = 16 << 20
	// blockSize is the least that a file takes of the disk.
	blockSize = 4 << 10
)

func (s *Store) path(g *segment) string { return filepath.Join(s.cfg.Dir, g.fileName()) }

// insert adds a segment to the index. The caller holds s.mu.
func (s *Store) insert(g *segment) {
	i, _ := slices.BinarySearchFunc(s.segments, g, func(a, b *segment) int { return a.End.Compare(b.End) })
	s.segments = slices.Insert(s.segments, i, g)
}

// removeIf removes segments with their files. The caller holds s.mu.
func (s *Store) removeIf(isRemoved func(*segment) bool) (err error) {
	s.segments = slices.DeleteFunc(s.segments, func(g *segment) bool {
		if !isRemoved(g) {
			return false
		}
		if failed := os.Remove(s.path(g)); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
		return true
	})
	return err
}

// mark records that lines of a service are missing. It keeps only the latest marker for each reason. If logs are not
// kept, that is in memory alone, and on a full disk only its time outlasts the daemon. The caller holds s.mu.
func (s *Store) mark(marker segment) {
	isSameKind := func(g *segment) bool {
		return g.Lost == marker.Lost && g.Source.ServiceID == marker.Source.ServiceID
	}
	if slices.ContainsFunc(s.segments, func(g *segment) bool { return isSameKind(g) && g.End.After(marker.End) }) {
		return
	}
	marker.Start = marker.End
	marker.Source.Details = ""
	err := s.removeIf(isSameKind)
	s.insert(&marker)
	if s.retention > 0 {
		data, encodeErr := marker.encode(nil)
		if writeErr := errors.Join(encodeErr, durable.Write(s.path(&marker), data)); writeErr != nil {
			err = errors.Join(err, writeErr, s.unmarked().Advance(marker.End))
		}
	}
	if err != nil {
		s.cfg.Log.Debug("cannot record a gap in saved logs", "error", err)
	}
}

// expiry is the time before which logs are removed. Markers of logs that are not kept last as long as by default.
func (s *Store) expiry(now time.Time) time.Time {
	if s.retention == 0 {
		return now.Add(-defaultRetention)
	}
	return now.Add(-s.retention - min(expirySlack, s.retention/10))
}

// trim applies the limits of age, size and free space.
func (s *Store) trim() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.segments) == 0 {
		return
	}
	expiry := s.expiry(time.Now())
	surplusMarkers := -maxMarkers
	for _, g := range s.segments {
		if g.Lost != "" {
			surplusMarkers++
		}
	}
	err := s.removeIf(func(g *segment) bool {
		if g.Lost != "" && surplusMarkers > 0 {
			surplusMarkers--
			return true
		}
		return g.End.Before(expiry)
	})
	evicted := s.chooseEvicted(s.missingSpace())
	err = errors.Join(err, s.removeIf(func(g *segment) bool { return evicted[g] }))
	latest := map[string]*segment{}
	for g := range evicted {
		known := latest[g.Source.ServiceID]
		if known == nil || g.End.After(known.End) {
			latest[g.Source.ServiceID] = g
		}
	}
	for _, g := range latest {
		s.mark(segment{Source: g.Source, End: g.End, Lost: tasklog.Evicted})
	}
	if err != nil {
		s.cfg.Log.Warn("cannot remove saved logs", "error", err)
	}
}

// missingSpace is how many bytes the disk lacks of the space that logs leave free. That is a quarter more than a
// manager needs to accept a deploy.
func (s *Store) missingSpace() int64 {
	free, total := s.cfg.Space()
	if total == 0 {
		return 0
	}
	neededByManager := limit.ManagerFreeSpace(total)
	return max(neededByManager+neededByManager/4-free, 0)
}

// chooseEvicted takes the oldest segments of the largest services, so that a noisy service does not evict a quiet one.
func (s *Store) chooseEvicted(missingSpace int64) map[*segment]bool {
	type share struct {
		weight   int64
		segments []*segment // oldest first
	}
	weight := func(g *segment) int64 { return max(g.size, s.cfg.MaxBytes/maxSegments, 1) }
	shares := map[string]*share{}
	excess := -s.cfg.MaxBytes
	aboveFloor := int64(-floorBytes)
	evicted := map[*segment]bool{}
	for _, g := range s.segments {
		if g.Lost != "" {
			continue
		}
		if shares[g.service()] == nil {
			shares[g.service()] = &share{}
		}
		own := shares[g.service()]
		own.weight += weight(g)
		own.segments = append(own.segments, g)
		excess += weight(g)
		aboveFloor += max(g.size, blockSize)
	}
	missingSpace = min(missingSpace, aboveFloor)
	for excess > 0 || missingSpace > 0 {
		largest := &share{}
		for _, candidate := range shares {
			if candidate.weight > largest.weight {
				largest = candidate
			}
		}
		if largest.weight == 0 {
			break
		}
		oldest := largest.segments[0]
		evicted[oldest] = true
		largest.segments = largest.segments[1:]
		largest.weight -= weight(oldest)
		excess -= weight(oldest)
		missingSpace -= max(oldest.size, blockSize)
	}
	return evicted
}
