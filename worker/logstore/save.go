package logstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/tasklog"
)

const (
	inspectTime = time.Minute
	listTime    = 5 * time.Second
)

// Save saves the log of a container that is about to be removed, from its newest lines to its oldest. If that fails or
// ctx times out, it records the gap. It returns an error if it has done neither, and the container must then stay.
func (s *Store) Save(ctx context.Context, id string) error {
	s.load()
	inspecting, cancel := context.WithTimeout(ctx, inspectTime)
	defer cancel()
	c, err := s.cfg.Engine.Container(inspecting, id)
	switch {
	case errdefs.IsNotFound(err):
		return nil
	case err != nil:
		return s.recordUninspected(ctx, id, err)
	case c.IsExempt:
		return nil
	case s.retention == 0:
		s.markUnsaved(c.Source, c.FinishedAt)
		return nil
	}
	if err := s.lock(ctx, id); err != nil {
		return s.recordFailure(c.Source, c.FinishedAt, err)
	}
	defer s.unlock(id)
	return s.save(ctx, c)
}

// recordUninspected records the gap with what the list of containers says, for which the engine locks none of them.
// A container that can never be inspected is thus still removed.
func (s *Store) recordUninspected(ctx context.Context, id string, cause error) error {
	if s.isSaved(id) {
		return nil
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	listing, cancel := context.WithTimeout(context.WithoutCancel(ctx), listTime)
	defer cancel()
	sources, err := s.cfg.Engine.Sources(listing)
	if err != nil {
		return fmt.Errorf("inspect container %s to save its log: %w", id, errors.Join(cause, err))
	}
	for _, source := range sources {
		if source.ID == id {
			return s.recordFailure(source, time.Time{}, cause)
		}
	}
	return nil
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

// recordFailure records that lines are missing until a time, or until now if that is zero. It returns err instead if
// the save was canceled.
func (s *Store) recordFailure(source tasklog.Source, until time.Time, err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	hasNoLog := errdefs.IsNotImplemented(err) || errdefs.IsNotFound(err)
	if err != nil && !hasNoLog {
		s.cfg.Log.Warn("cannot save the log of a task", "service", source.Service, "task", source.TaskID, "error", err)
		s.markUnsaved(source, until)
	}
	return nil
}

func (s *Store) markUnsaved(source tasklog.Source, until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mark(segment{Source: source, End: cmp.Or(until, time.Now()), Lost: tasklog.NotSaved})
}

func (s *Store) save(ctx context.Context, c Container) error {
	if s.isSaved(c.ID) {
		return nil
	}
	one := &saver{Store: s, container: c}
	err := one.run(ctx)
	if err == nil {
		return nil
	}
	return s.recordFailure(c.Source, cmp.Or(one.completeFrom, c.FinishedAt), errors.Join(ctx.Err(), err))
}

func (s *Store) isSaved(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.segments, func(g *segment) bool { return g.Source.ID == id && g.IsLast })
}
