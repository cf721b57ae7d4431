package logstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"shoal/api/tasklog"
	"shoal/core/logsearch"
	"shoal/internal/text/timeutil"
)

// Except for tasklog.NoLog, the messages of gaps continue a sentence that the manager starts with the node's name.
const (
	evictedMessage = "has removed earlier logs to stay within its log-max-size, or to free disk space"
	offMessage     = "keeps no logs of removed tasks; set log-retention: 7d in its /etc/shoal/daemon.yaml and restart shoal"
)

func rotatedMessage(service string) string {
	return "has rotated a log of " + service + "; the logging options max-size and max-file keep more"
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

func (s *search) reportMarker(g *segment) {
	message := "could not save a log of " + g.Source.Service + "; its daemon has logged why"
	switch {
	case g.Lost == tasklog.Evicted:
		message = evictedMessage
	case g.Lost == tasklog.Rotated:
		message = rotatedMessage(g.Source.Service)
	case s.retention == 0:
		message = offMessage
	}
	s.reportLoss(g.Lost, g.End, message)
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

// reportRotation reports the time of the first line that the engine still has of a container.
func (s *search) reportRotation(ctx context.Context, c *Container) {
	if !c.IsRotated || !s.request.Removed {
		return
	}
	for first, err := range s.liveLog(c).Lines(ctx, logsearch.Everything()) {
		if err == nil {
			s.reportLoss(tasklog.Rotated, first.Time, rotatedMessage(c.Service))
		}
		break
	}
}
