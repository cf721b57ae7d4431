package logstore

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net/url"
	"time"

	"shoal/api/tasklog"
	"shoal/core/logsearch"
	"shoal/internal/docker/dockerlog"
	"shoal/worker/logstore/logfile"
)

const (
	// searchedPartSize is about how much of a file a search reads before the first line that it needs.
	searchedPartSize = 1 << 20
	// newestLines are saved first of a log that only the engine can read.
	newestLines = 10_000
)

// liveLog is the log of a container that exists. Its lines have a *logfile.Loss wherever some are known to be missing.
type liveLog interface {
	Lines(ctx context.Context, f logsearch.Filter) logsearch.Lines
	// parts divides all lines for saving, from the oldest to the newest.
	parts(ctx context.Context) ([]logsearch.Lines, error)
	close()
}

// openLive prefers the engine's files to its API.
func (s *Store) openLive(c *Container) (liveLog, error) {
	files, err := logfile.Open(c.Files)
	if err == nil {
		return fileLog{files: files, source: &c.Source}, nil
	}
	hasNoFiles := errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)
	if !hasNoFiles {
		return nil, err
	}
	open := func(ctx context.Context, query url.Values) (io.ReadCloser, error) {
		return s.cfg.Engine.Logs(ctx, c.ID, query)
	}
	return engineLog{logsearch.Container{Source: &c.Source, TTY: c.TTY, Open: open}}, nil
}

// fileLog is read from the engine's files.
type fileLog struct {
	files  *logfile.Log
	source *tasklog.Source
}

func (l fileLog) close() { l.files.Close() }

func (l fileLog) parts(ctx context.Context) (parts []logsearch.Lines, _ error) {
	for _, part := range l.files.Parts(segmentSize) {
		parts = append(parts, l.read(ctx, []logfile.Entries{part}, logsearch.Everything()))
	}
	return parts, nil
}

// Lines reads only the parts that can have the filter's range and its tail.
func (l fileLog) Lines(ctx context.Context, f logsearch.Filter) logsearch.Lines {
	parts := skipEarlier(l.files.Parts(searchedPartSize), f.Since)
	if f.Tail == nil {
		return l.read(ctx, parts, f)
	}
	first := len(parts)
	found := 0
	for first > 0 && found < *f.Tail {
		first--
		for _, err := range l.read(ctx, parts[first:first+1], f) {
			if err == nil {
				found++
			}
		}
	}
	return skipLines(l.read(ctx, parts[first:], f), found-*f.Tail)
}

// skipEarlier removes the parts that end before a time. It looks at the first line of each instead of bisecting,
// because the clock may have been set back.
func skipEarlier(parts []logfile.Entries, since time.Time) []logfile.Entries {
	first := 0
	for i, part := range parts {
		start, hasLines := startOf(part)
		if !hasLines {
			continue
		}
		if !start.Before(since) {
			break
		}
		first = i
	}
	return parts[first:]
}

func startOf(part logfile.Entries) (start time.Time, hasLines bool) {
	for e, err := range part {
		if err == nil {
			return e.Time, true
		}
	}
	return time.Time{}, false
}

// skipLines removes the first lines, and the losses before the first that stays. A negative count removes nothing.
func skipLines(lines logsearch.Lines, count int) logsearch.Lines {
	return func(yield func(tasklog.Line, error) bool) {
		seen := 0
		for line, err := range lines {
			if err == nil {
				seen++
			}
			_, isLoss := errors.AsType[*logfile.Loss](err)
			isFailure := err != nil && !isLoss
			isWanted := seen > count || isFailure
			if isWanted && !yield(line, err) {
				return
			}
		}
	}
}

// read yields the lines that pass a filter, apart from its tail, and the losses in its range.
func (l fileLog) read(ctx context.Context, parts []logfile.Entries, f logsearch.Filter) logsearch.Lines {
	return func(yield func(tasklog.Line, error) bool) {
		for e, err := range concat(parts) {
			loss, isLoss := errors.AsType[*logfile.Loss](err)
			continues := true
			switch {
			case isLoss:
				continues = loss.Until.Before(f.Since) || yield(tasklog.Line{}, loss)
			case err != nil || ctx.Err() != nil:
				yield(tasklog.Line{}, errors.Join(err, ctx.Err()))
				return
			case f.IsPast(e.Time):
				return
			case !e.Time.Before(f.Since) && f.Matches(e.Text):
				continues = yield(logsearch.LineOf(l.source, e), nil)
			}
			if !continues {
				return
			}
		}
	}
}

func concat(parts []logfile.Entries) logfile.Entries {
	return func(yield func(dockerlog.Entry, error) bool) {
		for _, part := range parts {
			for e, err := range part {
				if !yield(e, err) {
					return
				}
			}
		}
	}
}

// engineLog is read through the engine's API, as with the driver journald.
type engineLog struct{ logsearch.Container }

func (engineLog) close() {}

// parts divides the log where its newest lines begin.
func (l engineLog) parts(ctx context.Context) ([]logsearch.Lines, error) {
	newest := logsearch.Everything()
	newest.Tail = new(newestLines)
	border, err := timeOfFirst(l.Lines(ctx, newest))
	if err != nil {
		return nil, err
	}
	later := logsearch.Everything()
	later.Since = border // unlike the tail, this has all lines and pieces of that time
	start, err := timeOfFirst(l.Lines(ctx, logsearch.Everything()))
	if hasNoEarlier := err == nil && !start.Before(border); hasNoEarlier {
		return []logsearch.Lines{l.Lines(ctx, later)}, nil
	}
	earlier := func(yield func(tasklog.Line, error) bool) {
		for line, err := range l.Lines(ctx, logsearch.Everything()) {
			isAtBorder := err == nil && !line.Time.Before(border)
			if isAtBorder || !yield(line, err) {
				return
			}
		}
	}
	return []logsearch.Lines{earlier, l.Lines(ctx, later)}, nil
}

// timeOfFirst returns the zero time if there are no lines.
func timeOfFirst(lines logsearch.Lines) (time.Time, error) {
	for line, err := range lines {
		return line.Time, err
	}
	return time.Time{}, nil
}
