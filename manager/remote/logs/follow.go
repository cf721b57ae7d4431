package logs

import (
	"context"
	"errors"
	"io"
	"net/url"
	"strconv"
	"time"

	"shoal/api/tasklog"
	"shoal/core/logsearch"
)

// overlap is how many of its latest lines an engine is asked for to continue a log. Asking for those since a time
// makes it read the whole log.
const overlap = 500

// records is what a collector needs to write the format of package tasklog.
type records struct {
	*logsearch.Response
	filter logsearch.Filter
	readTo map[string]time.Time // see search
}

func (s *search) collector() *collector {
	c := &collector{
		Config: s.Config, selection: s.subject.selection, seen: map[string]bool{},
		follow: s.query.Follow, end: s.filter.Until, only: s.query.Container,
		records: &records{Response: s.out, filter: s.filter, readTo: s.readTo},
	}
	for nodeID := range s.readTo {
		for _, t := range s.tasks[nodeID] {
			c.seen[t.ID] = t.Status.State.Terminal() // before its log was read
		}
	}
	return c
}

// follow continues each log where the search of its node has ended.
func (s *search) follow(ctx context.Context) error {
	err := s.collector().run(ctx)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil { // the end of the range
		return nil
	}
	return err
}

// recordLog describes the source's container.
func (s *source) recordLog(open func(context.Context, url.Values) (io.ReadCloser, error)) logsearch.Container {
	v := s.Store.View()
	t := s.task
	described := &tasklog.Source{
		ID: t.ID + "/" + s.container.Name, NodeID: t.NodeID, Node: s.node, ServiceID: t.ServiceID, Service: t.ServiceID,
		TaskID: t.ID, Slot: t.Slot, Revision: t.Revision, Container: s.container.Name,
	}
	if r := v.Revision(t.ServiceID, t.Revision); r != nil {
		described.Service = r.Spec.Name
	}
	return logsearch.Container{Source: described, TTY: s.container.TTY, Open: open}
}

// errBeyondOverlap means that lines may lie between those that were sent and the engine's latest ones.
var errBeyondOverlap = errors.New("the log has grown by more than the overlap")

// copyRecords follows a log from the last line that was sent.
func (s *source) copyRecords(ctx context.Context) error {
	filter := s.records.filter
	if s.sentUntil.IsZero() { // its node has not searched
		request := logsearch.EngineQuery(filter.Since, filter.Until)
		if filter.Tail != nil && !s.fresh {
			request.Set("tail", strconv.Itoa(*filter.Tail))
		}
		return s.sendRecords(ctx, request, false)
	}
	request := logsearch.EngineQuery(time.Time{}, filter.Until)
	request.Set("tail", strconv.Itoa(overlap))
	if err := s.sendRecords(ctx, request, true); !errors.Is(err, errBeyondOverlap) {
		return err
	}
	return s.sendRecords(ctx, logsearch.EngineQuery(s.sentUntil, filter.Until), false)
}

func (s *source) sendRecords(ctx context.Context, request url.Values, needsOverlap bool) error {
	request.Set("follow", "1")
	body, err := s.Open(ctx, s.task.NodeID, s.container.Ref, request)
	if err != nil {
		return err
	}
	defer body.Close()
	sentBefore := s.sentUntil
	for line, err := range s.recordLog(nil).Read(body) {
		if err != nil {
			return s.interrupted(err)
		}
		isNew := line.Time.After(sentBefore)
		if isNew && needsOverlap {
			return errBeyondOverlap
		}
		needsOverlap = false
		if !isNew {
			continue
		}
		s.sentUntil = line.Time
		if !line.Time.Before(s.records.filter.Since) && s.records.filter.Matches(line.Text) {
			if s.broke = s.records.Line(line); s.broke != nil {
				return s.broke
			}
		}
	}
	return nil
}
