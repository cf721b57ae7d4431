package logstore

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/tasklog"
	"shoal/core/logsearch"
	"shoal/internal/docker/dockerlog"
	"shoal/worker/logstore/logfile"
)

// search is one request.
type search struct {
	*Store
	request  tasklog.Search
	filter   logsearch.Filter
	out      *logsearch.Response
	decoders decoders
	// engineErr is set once the engine has stalled, so that no further container waits for it.
	engineErr error
}

// Search responds with the matching lines of containers and saved logs. It has written nothing if it returns an error.
func (s *Store) Search(ctx context.Context, w http.ResponseWriter, request tasklog.Search) error {
	filter, err := logsearch.Compile(request.Filter)
	if err != nil {
		return err
	}
	var end tasklog.End
	if now := time.Now(); request.UntilNow && !filter.IsPast(now) {
		filter.Until = now
		end.Until = now
	}
	out := logsearch.NewResponse(w)
	defer out.Close()
	s.load()
	one := &search{Store: s, request: request, filter: filter, out: out}
	var inputs []tasklog.Input
	inputs, end.Found = one.inputs(ctx)
	if one.send(ctx, inputs) == nil && ctx.Err() == nil {
		_ = out.End(end) // the manager notices if it is missing
	}
	return nil
}

// send holds one of the node's slots while it reads, but not while it waits for a slow client.
func (s *search) send(ctx context.Context, inputs []tasklog.Input) error {
	var weight int64 // none for the latest lines of current tasks
	if s.request.Removed || s.request.Grep != "" {
		weight = 1
	}
	if err := s.acquire(ctx, weight); err != nil {
		return err
	}
	for line := range tasklog.Merge(inputs) {
		s.searches.Release(weight)
		if err := s.out.Line(line); err != nil {
			return err
		}
		if err := s.acquire(ctx, weight); err != nil {
			return err
		}
	}
	s.searches.Release(weight)
	return nil
}

func (s *search) acquire(ctx context.Context, weight int64) error {
	if weight == 0 { // it would queue behind those that wait
		return nil
	}
	return s.searches.Acquire(ctx, weight)
}

// inputs returns each selected log once. The engine is asked first, because a log is saved before it is removed there.
func (s *search) inputs(ctx context.Context) (inputs []tasklog.Input, found bool) {
	live := map[string]bool{}
	for _, c := range s.containers(ctx) {
		live[c.ID] = true
		if s.filter.Overlaps(c.CreatedAt, c.FinishedAt) {
			inputs = append(inputs, tasklog.Input{From: c.CreatedAt, Lines: logsearch.Reporting(s.liveLines(ctx, c), s.reportUnreadable)})
		}
	}
	saved := map[string][]*segment{}
	var order []string
	for _, g := range s.snapshot(s.request.SelectsService) {
		id := g.Source.ID
		switch {
		case g.Lost != "":
			s.reportMarker(g, live[id])
		case !live[id] && s.request.Selects(&g.Source):
			if saved[id] == nil {
				order = append(order, id)
			}
			saved[id] = append(saved[id], g)
		}
	}
	for _, id := range order {
		inputs = append(inputs, tasklog.Input{From: saved[id][0].Start, Lines: logsearch.Reporting(s.savedLines(ctx, saved[id]), s.reportUnreadable)})
	}
	s.reportRetention()
	return inputs, len(live)+len(saved) > 0
}

func (s *search) containers(ctx context.Context) (selected []*Container) {
	ctx, cancel := context.WithTimeout(ctx, 2*dockerlog.IdleTime)
	defer cancel()
	sources, err := s.cfg.Engine.Sources(ctx)
	if err != nil {
		s.reportUnreadable(err)
	}
	for _, source := range sources {
		if !s.request.Selects(&source) {
			continue
		}
		c, err := s.cfg.Engine.Container(ctx, source.ID)
		switch {
		case err == nil:
			selected = append(selected, &c)
		case !errdefs.IsNotFound(err):
			s.reportUnreadable(err)
		}
	}
	return selected
}

func (s *Store) snapshot(isSelected func(*tasklog.Source) bool) (selected []*segment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range s.segments {
		if isSelected(&g.Source) {
			selected = append(selected, g)
		}
	}
	return selected
}

// liveLines reads a container's log, or what was saved of it if the container has been removed meanwhile.
func (s *search) liveLines(ctx context.Context, c *Container) logsearch.Lines {
	return func(yield func(tasklog.Line, error) bool) {
		log, err := s.openLive(c)
		if err != nil {
			yield(tasklog.Line{}, err)
			return
		}
		defer log.close()
		if _, needsEngine := log.(engineLog); needsEngine && s.engineErr != nil {
			return
		}
		s.reportingGaps(ctx, c, log.Lines(ctx, s.filter))(yield)
	}
}

// reportingGaps yields the lines of a container, and reports the errors that mean that some are missing.
func (s *search) reportingGaps(ctx context.Context, c *Container, lines logsearch.Lines) logsearch.Lines {
	return func(yield func(tasklog.Line, error) bool) {
		for line, err := range lines {
			if loss, isLoss := errors.AsType[*logfile.Loss](err); isLoss {
				marker := markerOf(c.Source, loss)
				s.report(marker.Lost, marker.End, s.markerMessage(&marker))
				continue
			}
			isRemoved := errdefs.IsNotFound(err) || errdefs.IsConflict(err) // a conflict: it is being removed
			if isRemoved {
				isOwn := func(source *tasklog.Source) bool { return source.ID == c.ID }
				s.savedLines(ctx, s.snapshot(isOwn))(yield)
				return
			}
			if errdefs.IsNotImplemented(err) {
				s.report(tasklog.NoLog, time.Time{}, "service "+c.Service+" has a log driver that cannot be read, such as none")
				return
			}
			if errors.Is(err, dockerlog.ErrIdle) {
				s.engineErr = err
			}
			if !yield(line, err) {
				return
			}
		}
	}
}

// savedLines reads the segments of one container.
func (s *search) savedLines(ctx context.Context, segments []*segment) logsearch.Lines {
	segments = slices.DeleteFunc(slices.Clone(segments), func(g *segment) bool { return g.Lost != "" || !s.filter.Overlaps(g.Start, g.End) })
	slices.SortFunc(segments, func(a, b *segment) int { return cmp.Compare(a.Number, b.Number) })
	return logsearch.Tail(func(yield func(tasklog.Line, error) bool) {
		for _, g := range segments {
			if ctx.Err() != nil {
				return
			}
			for line, err := range s.decoders.lines(s.path(g), &segments[0].Source, s.filter) {
				if err != nil {
					s.reportFile(g, err)
				} else if !yield(line, nil) {
					return
				}
			}
		}
	}, s.filter.Tail)
}
