package logs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/tasklog"
	"shoal/core/logsearch"
	"shoal/core/noderpc"
	"shoal/core/taskstate"
	"shoal/internal/docker/dockerlog"
	"shoal/internal/net/httperr"
	"shoal/manager/authz"
	"shoal/manager/plan/audit"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// Search answers GET /shoal/v1/logs.
func (l *Logs) Search(w http.ResponseWriter, r *http.Request) {
	s, err := l.newSearch(r)
	if err != nil {
		httperr.Write(w, err)
		return
	}
	s.out = logsearch.NewResponse(w)
	defer s.out.Close()
	if err := s.run(r.Context()); err != nil && r.Context().Err() == nil {
		l.Log.Debug("logs ended early", "path", r.URL.Path, "error", err)
	}
}

// search merges what the nodes have for one query, and then follows it if that is wanted.
type search struct {
	*Logs
	query   tasklog.Query
	filter  logsearch.Filter
	subject subject
	view    *state.View
	tasks   map[string][]*state.Task // the selected ones that have a container, by node
	out     *logsearch.Response

	mu     sync.Mutex
	gaps   []tasklog.Gap
	found  bool
	readTo map[string]time.Time // by node: the time up to which its lines were sent
}

func (l *Logs) newSearch(r *http.Request) (*search, error) {
	q, err := tasklog.ParseQuery(r.URL.Query())
	if err != nil {
		return nil, err
	}
	if err := q.Check(); err != nil {
		return nil, err
	}
	s := &search{Logs: l, query: q, tasks: map[string][]*state.Task{}, readTo: map[string]time.Time{}}
	if s.filter, err = logsearch.Compile(q.Filter); err != nil {
		return nil, err
	}
	_, err = l.find(r.Context(), func(v *state.View) (selection, error) {
		s.subject, err = resolver{v: v, rights: authz.CallerOf(r.Context()).Rights}.resolve(q)
		return s.subject.selection, err
	})
	if err != nil {
		return nil, err
	}
	if s.subject.since.After(s.filter.Since) {
		s.filter.Since = s.subject.since
	}
	s.view = l.Store.View()
	s.found = !s.subject.isGone && s.subject.taskPrefix == ""
	s.reportRemovedNodes()
	s.query.Follow = q.Follow && !s.filter.IsPast(time.Now())
	for t := range s.subject.tasks(s.view) {
		s.found = true
		switch {
		case t.NodeID == "" && q.Task != "" && !q.Follow:
			s.addGap(tasklog.Gap{Reason: tasklog.Unreadable, Message: fmt.Sprintf("task %s has not been scheduled", t.ID)})
		case t.Status.ContainerID != "" && t.Status.State >= taskstate.Starting:
			s.tasks[t.NodeID] = append(s.tasks[t.NodeID], t)
		}
	}
	return s, s.subject.checkContainer(s.view, q.Container)
}

func (s *search) run(ctx context.Context) error {
	if err := s.sendHistory(ctx); err != nil {
		return err
	}
	for _, gap := range s.gaps {
		if err := s.out.Gap(gap); err != nil {
			return err
		}
	}
	if s.query.Follow {
		if err := s.follow(ctx); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return s.out.End(tasklog.End{Found: s.found})
}

// sendHistory sends the lines that exist, in the order of time.
func (s *search) sendHistory(ctx context.Context) error {
	nodes := slices.DeleteFunc(slices.Collect(s.view.Nodes()), func(n *state.Node) bool { return !s.concerns(n) })
	replies := noderpc.Each(ctx, noderpc.Fanout[*state.Node]{Nodes: nodes, Down: binding.Down}, s.open)
	var inputs []tasklog.Input
	for i, n := range nodes {
		switch reply := replies[i]; {
		case reply.Err == nil:
			defer reply.Value.Close() //nolint:gocritic // all are read at once
			inputs = append(inputs, tasklog.Input{Lines: s.nodeLines(n, reply.Value)})
		case errors.Is(reply.Err, noderpc.ErrDown):
			s.addNodeGap(n, tasklog.Gap{Reason: tasklog.Unreadable, Message: "is down"})
		default:
			s.addNodeGap(n, tasklog.Gap{Reason: tasklog.Unreadable, Message: "is unreachable: " + reply.Err.Error()})
		}
	}
	for line := range tasklog.Merge(inputs) {
		if err := s.out.Line(line); err != nil {
			return err
		}
	}
	return nil
}

// reportRemovedNodes reports those that may have had selected lines.
func (s *search) reportRemovedNodes() {
	if len(s.subject.removed) == 0 {
		return
	}
	for name, at := range audit.NodeRemovals(s.view) {
		if at.After(s.filter.Since) && at.After(s.subject.createdAt) {
			s.addGap(tasklog.Gap{Reason: tasklog.NotSaved, Until: at, Message: "node " + name + " was removed, and its logs with it"})
		}
	}
}

// concerns reports whether a node may have selected lines.
func (s *search) concerns(n *state.Node) bool {
	if len(s.tasks[n.ID]) > 0 {
		return true
	}
	wasDownBefore := binding.Down(n) && (n.DownSince.Before(s.filter.Since) || n.DownSince.Before(s.subject.createdAt))
	return len(s.subject.removed) > 0 && !wasDownBefore
}

func (s *search) open(ctx context.Context, n *state.Node) (io.ReadCloser, error) {
	if s.Call == nil {
		return nil, errdefs.ErrNotFound
	}
	request := tasklog.Search{
		Selectors: slices.Clone(s.subject.removed), Filter: s.filter.Filter,
		Revisions: s.subject.revisions, Slot: s.subject.slot, TaskPrefix: s.subject.taskPrefix,
		Removed: len(s.subject.removed) > 0, CreatedAt: s.subject.createdAt, UntilNow: s.query.Follow,
	}
	if n.CreatedAt.After(request.CreatedAt) {
		request.CreatedAt = n.CreatedAt
	}
	for _, t := range s.tasks[n.ID] {
		request.Selectors = append(request.Selectors, tasklog.Selector{TaskID: t.ID})
	}
	if s.query.Container != "" {
		request.Containers = s.containerNames()
	}
	return dockerlog.OpenFinite(ctx, func(ctx context.Context) (io.ReadCloser, error) {
		return noderpc.Open(ctx, s.Call, noderpc.Post(n.ID, tasklog.SearchPath, request))
	})
}

// containerNames returns the names that nodes have for the selected container.
func (s *search) containerNames() []string {
	names := map[string]bool{}
	for t := range s.subject.tasks(s.view) {
		if c, err := query.FindContainer(s.view, t, s.query.Container); err == nil {
			names[c.Name] = true
		}
	}
	switch {
	case len(names) > 0:
		return slices.Sorted(maps.Keys(names))
	case s.query.Container == query.MainContainer:
		return []string{""}
	}
	return []string{s.query.Container}
}

// nodeLines yields the lines of a node's response.
func (s *search) nodeLines(n *state.Node, body io.Reader) iter.Seq[tasklog.Line] {
	return func(yield func(tasklog.Line) bool) {
		name := query.NodeName(s.view, n.ID)
		decoder := tasklog.NewDecoder(body, func(gap tasklog.Gap) { s.addNodeGap(n, gap) })
		var last time.Time
		for line := range decoder.Lines() {
			line.Source.NodeID = n.ID
			line.Source.Node = name
			last = line.Time
			if !yield(line) {
				return
			}
		}
		end, err := decoder.End()
		if err != nil {
			s.addNodeGap(n, tasklog.Gap{Reason: tasklog.Unreadable, Message: "was lost: " + err.Error()})
			end.Until = last
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.found = s.found || end.Found
		if !end.Until.IsZero() {
			s.readTo[n.ID] = end.Until
		}
	}
}

// addNodeGap completes a gap whose message starts with a verb.
func (s *search) addNodeGap(n *state.Node, gap tasklog.Gap) {
	gap.NodeID = n.ID
	switch {
	case gap.Reason != tasklog.NoLog:
		gap.Message = "node " + query.NodeName(s.view, n.ID) + " " + gap.Message
	case s.query.Stack == "":
		gap.Reason = tasklog.Unreadable
	}
	s.addGap(gap)
}

// addGap keeps each message once, and of the losses that have a time only the latest.
func (s *search) addGap(gap tasklog.Gap) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.gaps, func(known tasklog.Gap) bool {
		bothHaveTimes := !known.Until.IsZero() && !gap.Until.IsZero()
		return bothHaveTimes || known.Message == gap.Message
	})
	switch {
	case i < 0:
		s.gaps = append(s.gaps, gap)
	case gap.Until.After(s.gaps[i].Until):
		s.gaps[i] = gap
	}
}
