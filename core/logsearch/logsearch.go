// Package logsearch filters and merges the logs of containers. Nodes use it for their own containers and saved logs,
// and managers to merge their results and to follow logs.
package logsearch

import (
	"context"
	"fmt"
	"io"
	"iter"
	"net/url"
	"strconv"
	"time"

	"shoal/api/tasklog"
	"shoal/internal/docker/dockerlog"
)

// Filter is a tasklog.Filter that is ready for use.
type Filter struct {
	tasklog.Filter
	Matches func(text []byte) bool
}

// Compile fails for an invalid pattern.
func Compile(f tasklog.Filter) (Filter, error) {
	matches, err := f.Matcher()
	return Filter{Filter: f, Matches: matches}, err
}

// Everything returns the filter that all lines pass.
func Everything() Filter { return Filter{Matches: func([]byte) bool { return true }} }

// Overlaps reports whether the filter's range meets that of a log. A zero end means that the log is still written.
func (f Filter) Overlaps(start, end time.Time) bool {
	endsBefore := !end.IsZero() && end.Before(f.Since)
	return !endsBefore && !f.IsPast(start)
}

// IsPast reports whether a time is after the filter's range.
func (f Filter) IsPast(at time.Time) bool { return !f.Until.IsZero() && at.After(f.Until) }

// Lines yields the lines of a log that pass a filter, and last the error if it was not read to its end.
// It can be read several times.
type Lines = iter.Seq2[tasklog.Line, error]

// Tail yields the last of the lines; nil: all. It counts them first, so that it need not hold them.
func Tail(lines Lines, last *int) Lines {
	if last == nil {
		return lines
	}
	return func(yield func(tasklog.Line, error) bool) {
		if *last == 0 {
			return
		}
		skip := -*last
		for _, err := range lines {
			if err == nil {
				skip++
			}
		}
		for line, err := range lines {
			if err == nil && skip > 0 {
				skip--
				continue
			}
			if !yield(line, err) {
				return
			}
		}
	}
}

// Reporting passes the errors of lines to report, and yields the rest.
func Reporting(lines Lines, report func(error)) iter.Seq[tasklog.Line] {
	return func(yield func(tasklog.Line) bool) {
		for line, err := range lines {
			if err != nil {
				report(err)
			} else if !yield(line) {
				return
			}
		}
	}
}

// Container is the log of a container on an engine.
type Container struct {
	Source *tasklog.Source
	TTY    bool
	// Open calls the engine's GET /containers/ID/logs.
	Open func(ctx context.Context, query url.Values) (io.ReadCloser, error)
}

// Lines returns what the log has now.
func (c Container) Lines(ctx context.Context, f Filter) Lines {
	query := EngineQuery(f.Since, f.Until)
	// An engine takes its tail before it applies the end of the range.
	endsInThePast := !f.Until.IsZero() && time.Since(f.Until) > dockerlog.IdleTime
	if f.Tail != nil && f.Grep == "" && !endsInThePast {
		query.Set("tail", strconv.Itoa(*f.Tail))
		f.Tail = nil
	}
	return Tail(func(yield func(tasklog.Line, error) bool) {
		body, err := dockerlog.OpenFinite(ctx, func(ctx context.Context) (io.ReadCloser, error) { return c.Open(ctx, query) })
		if err != nil {
			yield(tasklog.Line{}, err)
			return
		}
		defer body.Close()
		for line, err := range c.Read(body) {
			isWanted := err != nil || f.Matches(line.Text)
			if isWanted && !yield(line, err) {
				return
			}
		}
	}, f.Tail)
}

// Read yields the lines of the engine's response to an EngineQuery.
func (c Container) Read(body io.Reader) Lines {
	return func(yield func(tasklog.Line, error) bool) {
		for e, err := range dockerlog.NewReader(body, !c.TTY, true).Entries() {
			if !yield(LineOf(c.Source, e), err) {
				return
			}
		}
	}
}

// LineOf returns an entry as a line of a source, and sets the details of that source.
func LineOf(source *tasklog.Source, e dockerlog.Entry) tasklog.Line {
	if source.Details == "" {
		source.Details = string(e.Attrs)
	}
	return tasklog.Line{Source: source, Time: e.Time, Stderr: e.Stderr, Text: e.Text, Partial: e.Partial}
}

// EngineQuery asks an engine for all lines in a range, whose ends may be zero.
func EngineQuery(since, until time.Time) url.Values {
	query := url.Values{"stdout": {"1"}, "stderr": {"1"}, "timestamps": {"1"}, "details": {"1"}, "tail": {"all"}}
	for key, at := range map[string]time.Time{"since": since, "until": until} {
		if at.Unix() > 0 {
			query.Set(key, fmt.Sprintf("%d.%09d", at.Unix(), at.Nanosecond()))
		}
	}
	return query
}
