package logstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/core/logsearch"
	"shoal/internal/host/durable"
	"shoal/worker/logstore/logfile"
)

const (
	// maxSaveTime bounds the saving of a log that has no size limit.
	maxSaveTime = 2 * time.Minute
	// numbersPerPart is more segments than can be written in maxSaveTime.
	numbersPerPart = 100_000
)

// errDeleted ends the saving of a log whose stack's logs were deleted.
var errDeleted = errdefs.ErrNotFound.WithMessage("the logs of the stack were deleted")

// saver saves the log of one container.
type saver struct {
	*Store
	container Container
	writer    segmentWriter
	stored    int // segments
	// completeFrom is the time from which all lines have been saved; zero: none has.
	completeFrom time.Time
}

func (s *saver) run(ctx context.Context) error {
	if err := s.saves.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.saves.Release(1)
	ctx, cancel := context.WithTimeout(ctx, maxSaveTime)
	defer cancel()
	log, err := s.openLive(&s.container)
	if err != nil {
		return err
	}
	defer log.close()
	parts, err := log.parts(ctx)
	if err != nil {
		return err
	}
	if err := s.restart(); err != nil {
		return err
	}
	if s.writer.encoder, err = newEncoder(&s.writer.compressed); err != nil {
		return err
	}
	for i, part := range slices.Backward(parts) {
		s.writer.Number = i * numbersPerPart
		if err := s.savePart(part, i == 0); err != nil {
			return err
		}
		if s.hasReachedLimit() {
			break
		}
	}
	return nil
}

// restart removes what an earlier attempt has saved.
func (s *saver) restart() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := s.container.ID
	if s.deleted[id] {
		return errDeleted
	}
	return s.removeIf(func(g *segment) bool { return g.Source.ID == id && g.Lost == "" })
}

func (s *saver) savePart(lines logsearch.Lines, isLast bool) error {
	w := &s.writer
	var start time.Time
	for line, err := range lines {
		if loss, isLoss := errors.AsType[*logfile.Loss](err); isLoss {
			s.markLoss(loss)
			continue
		}
		if err != nil {
			return errors.Join(err, s.store())
		}
		if w.written >= segmentSize {
			if err := s.store(); err != nil {
				return err
			}
		}
		if err := w.add(line); err != nil {
			return err
		}
		start = cmp.Or(start, line.Time)
	}
	w.IsLast = isLast
	if err := s.store(); err != nil {
		return err
	}
	s.completeFrom = cmp.Or(start, s.completeFrom)
	return nil
}

func (s *saver) markLoss(loss *logfile.Loss) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.deleted[s.container.ID] {
		s.mark(markerOf(s.container.Source, loss))
	}
}

// hasReachedLimit reports whether some of the saved lines have been evicted or have expired, as earlier ones would.
func (s *saver) hasReachedLimit() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	kept := 0
	for _, g := range s.segments {
		if g.Source.ID == s.container.ID && g.Lost == "" {
			kept++
		}
	}
	return kept < s.stored
}

// store writes the lines that the writer has as a file.
func (s *saver) store() error {
	w := &s.writer
	if w.written == 0 {
		return nil
	}
	w.Source = s.container.Source
	g, data, err := w.finish()
	if err != nil {
		return err
	}
	g.size = int64(len(data))
	if err := durable.Write(s.path(g), data); err != nil {
		return fmt.Errorf("write a saved log: %w", err)
	}
	s.stored++
	defer s.trim()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.insert(g)
	id := s.container.ID
	if s.deleted[id] {
		return errors.Join(errDeleted, s.removeIf(func(g *segment) bool { return g.Source.ID == id }))
	}
	return nil
}
