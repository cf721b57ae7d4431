package logstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/tasklog"
	"shoal/core/logsearch"
	"shoal/internal/host/durable"
)

const (
	// maxSaveTime bounds the saving of a log that has no size limit.
	maxSaveTime = 2 * time.Minute
	inspectTime = 5 * time.Second
)

// Save saves the log of a container that is about to be removed. If that fails or ctx times out, it records the gap.
// If ctx is canceled, the container must stay until Save has been called again.
func (s *Store) Save(ctx context.Context, id string) {
	s.load()
	inspecting, cancel := context.WithTimeout(context.WithoutCancel(ctx), inspectTime) // a gap needs it too
	defer cancel()
	c, err := s.cfg.Engine.Container(inspecting, id)
	if errdefs.IsNotFound(err) {
		return
	}
	if err != nil { // the removal fails too, and is retried
		s.cfg.Log.Debug("cannot inspect a container to save its log", "container", id, "error", err)
		return
	}
	if c.IsExempt {
		return
	}
	if s.retention == 0 {
		s.markUnsaved(c)
		return
	}
	if err := s.lock(ctx, id); err != nil {
		s.recordFailure(c, err)
		return
	}
	defer s.unlock(id)
	s.recordFailure(c, s.save(ctx, c))
}

// lock waits until no other call saves the container.
func (s *Store) lock(ctx context.Context, id string) error {
	for {
		s.mu.Lock()
		done := s.saving[id]
		if done == nil {
			s.saving[id] = make(chan struct{})
		}
		s.mu.Unlock()
		if done == nil {
			return nil
		}
		select {
		case <-done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s *Store) unlock(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.saving[id])
	delete(s.saving, id)
}

func (s *Store) recordFailure(c Container, err error) {
	hasNoLog := errdefs.IsNotImplemented(err) || errdefs.IsNotFound(err)
	if err == nil || hasNoLog || errors.Is(err, context.Canceled) {
		return
	}
	s.cfg.Log.Warn("cannot save the log of a task", "service", c.Service, "task", c.TaskID, "error", err)
	s.markUnsaved(c)
}

func (s *Store) markUnsaved(c Container) {
	end := c.FinishedAt
	if end.IsZero() {
		end = time.Now()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mark(segment{Source: c.Source, End: end, Lost: tasklog.NotSaved})
}

// errDeleted ends the saving of a log whose stack's logs were deleted.
var errDeleted = errdefs.ErrNotFound.WithMessage("the logs of the stack were deleted")

func (s *Store) save(ctx context.Context, c Container) error {
	if isSaved, err := s.restart(c.ID); isSaved || err != nil {
		return err
	}
	if err := s.saves.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.saves.Release(1)
	ctx, cancel := context.WithTimeout(ctx, maxSaveTime)
	defer cancel()
	w := &segmentWriter{}
	var err error
	if w.encoder, err = newEncoder(&w.compressed); err != nil {
		return err
	}
	for line, err := range s.liveLog(&c).Lines(ctx, logsearch.Everything()) {
		if err != nil {
			return errors.Join(ctx.Err(), err, s.store(w, c))
		}
		if w.written >= segmentSize {
			if err := s.store(w, c); err != nil {
				return err
			}
		}
		if err := w.add(line); err != nil {
			return err
		}
	}
	w.IsLast = true
	return s.store(w, c)
}

// restart removes what an earlier attempt has saved of a container, unless that is its whole log.
func (s *Store) restart(id string) (isSaved bool, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.deleted[id] {
		return false, errDeleted
	}
	if slices.ContainsFunc(s.segments, func(g *segment) bool { return g.Source.ID == id && g.IsLast }) {
		return true, nil
	}
	return false, s.removeIf(func(g *segment) bool { return g.Source.ID == id && g.Lost == "" })
}

// store writes the lines that w has as a file.
func (s *Store) store(w *segmentWriter, c Container) error {
	if w.written == 0 {
		return nil
	}
	w.Source = c.Source
	g, data, err := w.finish()
	if err != nil {
		return err
	}
	g.size = int64(len(data))
	if err := durable.Write(s.path(g), data); err != nil {
		return fmt.Errorf("write a saved log: %w", err)
	}
	defer s.trim()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.insert(g)
	if s.deleted[c.ID] {
		return errors.Join(errDeleted, s.removeIf(func(g *segment) bool { return g.Source.ID == c.ID }))
	}
	if g.Number == 0 && c.IsRotated {
		s.mark(segment{Source: c.Source, End: g.Start, Lost: tasklog.Rotated})
	}
	return nil
}
