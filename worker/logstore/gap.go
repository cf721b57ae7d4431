package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"shoal/api/tasklog"
	"shoal/internal/text/timeutil"
	"shoal/worker/logstore/logfile"
)

// Except for tasklog.NoLog, the messages of gaps continue a sentence that the manager starts with the node's name.
const (
	evictedMessage = "has removed earlier logs to stay within its log-max-size, or to free disk space"
	offMessage     = "keeps no logs of removed tasks; set log-retention: 7d in its /etc/shoal/daemon.yaml and restart shoal"
)

// markerOf returns the marker for lines that the engine's files lack.
func markerOf(source tasklog.Source, loss *logfile.Loss) segment {
	marker := segment{Source: source, End: loss.Until, Lost: tasklog.Rotated, IsUncertain: loss.Cause == logfile.PossiblyRotated}
	if loss.Cause == logfile.Damaged {
		marker.Lost = tasklog.Damaged
	}
	return marker
}

func (s *Store) markerMessage(g *segment) string {
	switch {
	case g.Lost == tasklog.Evicted:
		return evictedMessage
	case g.Lost == tasklog.Rotated && g.IsUncertain:
		return "may have rotated away earlier lines of " + g.Source.Service + "; the drivers json-file and local keep more with max-size and max-file"
	case g.Lost == tasklog.Rotated:
		return "has rotated a log of " + g.Source.Service + "; the logging options max-size and max-file keep more"
	case g.Lost == tasklog.Damaged:
		return "has skipped a damaged part of a log of " + g.Source.Service + ", such as a power cut leaves"
	case s.retention == 0:
		return offMessage
	}
	return "could not save a log of " + g.Source.Service + "; its daemon has logged why"
}

func (s *search) report(reason tasklog.Reason, until time.Time, message string) {
	_ = s.out.Gap(tasklog.Gap{Reason: reason, Until: until, Message: message}) // the next line fails too
}

// reportLoss reports lines that are missing before a time, if the caller expects to get them.
func (s *search) reportLoss(reason tasklog.Reason, until time.Time, message string) {
	if s.request.Removed && !until.Before(s.filter.Since) {
		s.report(reason, until, message)
	}
}

func (s *search) reportUnreadable(err error) {
	s.report(tasklog.Unreadable, time.Time{}, "cannot read a log from its Docker Engine: "+err.Error())
}

func (s *search) reportFile(g *segment, err error) {
	if errors.Is(err, fs.ErrNotExist) { // since the search began
		s.report(tasklog.Evicted, g.End, evictedMessage)
		return
	}
	s.report(tasklog.Damaged, g.End, fmt.Sprintf("cannot read all of a saved log of %s: %v", g.Source.Service, err))
}

// reportMarker reports a marker in the range. Unless removed tasks are searched, it is of a task that was asked for.
func (s *search) reportMarker(g *segment, isLive bool) {
	readsAllSavedLines := !isLive && s.filter.Tail == nil && s.request.Selects(&g.Source)
	isRelevant := s.request.Removed || readsAllSavedLines
	if isRelevant && !g.End.Before(s.filter.Since) {
		s.report(g.Lost, g.End, s.markerMessage(g))
	}
}

// reportRetention reports the times of which the node has no markers either.
func (s *search) reportRetention() {
	expiry := s.expiry(time.Now())
	if s.unmarkedUntil.After(expiry) && s.request.CreatedAt.Before(s.unmarkedUntil) {
		s.reportLoss(tasklog.NotSaved, s.unmarkedUntil, "has lost logs while its disk was full or could not be written")
	}
	switch {
	case s.retention == 0:
		if s.request.CreatedAt.Before(s.since) {
			s.reportLoss(tasklog.NotSaved, s.since, offMessage)
		}
	case s.since.After(expiry):
		if s.request.CreatedAt.Before(s.since) {
			s.reportLoss(tasklog.NotSaved, s.since, "did not keep the logs of removed tasks before")
		}
	case s.request.CreatedAt.Before(expiry):
		s.reportLoss(tasklog.Expired, expiry, "keeps the logs of removed tasks for "+formatDays(s.retention))
	}
}

func formatDays(d time.Duration) string {
	const day = 24 * time.Hour
	if d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	return timeutil.FormatDuration(d)
}
