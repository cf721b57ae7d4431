// Package events converts changes of the cluster state to Docker events.
package events

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"
	timestamp "github.com/docker/docker/api/types/time"

	"shoal/internal/apierr"
	"shoal/internal/limit"
	"shoal/manager/authz"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

// ErrSlow ends the events of a reader that has fallen too far behind, or whose manager
// had and took up the state without its history.
var ErrSlow = errdefs.ErrResourceExhausted.WithMessage(fmt.Sprintf("the subscriber or this manager is more than %d events behind", limit.Events))

// Source is a replica of the cluster state.
type Source interface {
	Changed() <-chan struct{}
	View() *state.View
}

// Feed keeps the most recent events of the cluster for subscribers.
type Feed struct {
	store Source

	mu     sync.Mutex
	recent []entry       // of the cluster, the newest limit.Events
	wrote  time.Time     // of Run: when the last update was made
	total  uint64        // events so far, recent included
	more   chan struct{} // closed when total grows
}

// entry is an event with the stack that it is about.
type entry struct {
	events.Message
	stack  string
	public bool // it is about the cluster
}

// NewFeed returns a feed of the changes of store. Run fills it.
func NewFeed(store Source) *Feed { return &Feed{store: store, more: make(chan struct{})} }

// Run turns changes of the state into events until ctx ends. Every manager
// runs it; without it Events has nothing to tell.
func (f *Feed) Run(ctx context.Context) error {
	index := f.store.View().Oldest() // a reader may go on here with what it heard from another manager
	for {
		changed := f.store.Changed() // taken before the read, so no change is missed
		v := f.store.View()
		changes, ok := v.Since(index)
		if !ok { // the log was trimmed, or a snapshot was restored
			f.skip()
			changes, _ = v.KeptEvents()
		}
		f.publish(v, changes, time.Now())
		index = v.Index()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// skip ends what readers follow: something has changed that cannot be told.
func (f *Feed) skip() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.recent = nil
	f.total++
	close(f.more)
	f.more = make(chan struct{})
}

// publish tells of changes. All managers give an event the same time, so a reader can go
// on at any of them where another one has ended. A deletion of which no time was noted
// has that of the change before it.
func (f *Feed) publish(v *state.View, changes []state.Event, now time.Time) {
	var messages []entry
	values := valueNews{view: v, changes: changes, told: map[string]bool{}}
	for _, c := range changes {
		f.wrote = cmp.Or(c.At(), f.wrote, now)
		if m, ok := message(v, c, f.wrote); ok && !values.silent(c) {
			versioned(c, &m)
			stack, owned := rbac.StackOf(v, c.Object())
			messages = append(messages, entry{m, stack, !owned})
		}
	}
	if len(messages) == 0 {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.recent = append(f.recent, messages...)
	if extra := len(f.recent) - limit.Events; extra > 0 {
		f.recent = append([]entry(nil), f.recent[extra:]...)
	}
	f.total += uint64(len(messages))
	close(f.more)
	f.more = make(chan struct{})
}

// eventQuery is which events a client wants.
type eventQuery struct {
	since, until time.Time // zero: from now on, for ever
	filter       query.Filter
}

// Events calls emit with the events of the cluster that a query of GET /events
// asks for, in order, until the query's end or that of ctx. A query that cannot
// be read is refused at once. A reader that falls too far behind gets ErrSlow
// instead of events with a gap.
func (f *Feed) Events(ctx context.Context, params url.Values, emit func(any) error) error {
	q, err := parseEventQuery(params)
	if err != nil {
		return err
	}
	var end <-chan time.Time
	if !q.until.IsZero() {
		timer := time.NewTimer(time.Until(q.until))
		defer timer.Stop()
		end = timer.C
	}
	rights := authz.CallerOf(ctx).Rights
	next := f.firstEvent(q.since.IsZero() && q.until.IsZero())
	for begun := false; ; begun = true {
		messages, after, more := f.eventsFrom(next)
		if begun && uint64(len(messages)) < after-next {
			return ErrSlow
		}
		next = after
		for _, m := range messages {
			if !q.matches(m.Message) || rights != nil && !m.public && !rights.Covers(m.stack) {
				continue
			}
			if err := emit(m.Message); err != nil {
				return err
			}
		}
		select {
		case <-more:
		case <-end:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func parseEventQuery(params url.Values) (q eventQuery, err error) {
	if q.since, err = eventTime(params, "since"); err != nil {
		return q, err
	}
	if q.until, err = eventTime(params, "until"); err != nil {
		return q, err
	}
	if !q.since.IsZero() && !q.until.IsZero() && q.since.After(q.until) {
		return q, apierr.Invalid("`since` time (%s) cannot be after `until` time (%s)", params.Get("since"), params.Get("until"))
	}
	args, err := filters.FromJSON(params.Get("filters"))
	if err != nil {
		return q, apierr.Invalid("%v", err)
	}
	q.filter = query.Filter{Args: args} // with any key: the engine has more of them
	return q, nil
}

// eventTime reads seconds, maybe with a fraction, since 1970.
func eventTime(params url.Values, name string) (time.Time, error) {
	text := params.Get(name)
	if text == "" {
		return time.Time{}, nil
	}
	seconds, nanos, err := timestamp.ParseTimestamps(text, -1)
	if err != nil {
		return time.Time{}, apierr.Invalid("invalid %s time %q: %v", name, text, err)
	}
	return time.Unix(seconds, nanos), nil
}

// firstEvent is the number of the event to begin with.
func (f *Feed) firstEvent(newOnly bool) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if newOnly {
		return f.total
	}
	return f.total - uint64(len(f.recent))
}

// eventsFrom returns the events from number next on, the number after them,
// and what is closed when there are more.
func (f *Feed) eventsFrom(next uint64) ([]entry, uint64, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	first := f.total - uint64(len(f.recent))
	next = max(next, first)
	return f.recent[next-first:], f.total, f.more
}

func (q eventQuery) matches(m events.Message) bool {
	at, f := time.Unix(0, m.TimeNano), q.filter
	if !q.since.IsZero() && at.Before(q.since) || !q.until.IsZero() && at.After(q.until) {
		return false
	}
	if !f.Exact("type", string(m.Type)) || !f.Exact("event", string(m.Action)) || !f.Exact("scope", m.Scope) ||
		!f.Labels("label", m.Actor.Attributes) {
		return false
	}
	// A filter for one type of object, such as service=web, hides the others.
	for _, t := range []events.Type{
		events.ServiceEventType, events.NodeEventType, events.NetworkEventType, events.SecretEventType, events.ConfigEventType,
		events.ContainerEventType, events.ImageEventType, events.VolumeEventType, events.PluginEventType, events.DaemonEventType,
	} {
		if f.Has(string(t)) && !f.Fuzzy(string(t), m.Actor.ID, m.Actor.Attributes["name"]) {
			return false
		}
	}
	return true
}

// message is the event that a change means to users, if it means any.
func message(v *state.View, c state.Event, wrote time.Time) (events.Message, bool) {
	var kind events.Type
	var meta swarm.Meta
	attributes := map[string]string{}
	id := c.Object().Key()
	switch o := c.Object().(type) {
	case *state.Service:
		kind, meta, attributes["name"] = events.ServiceEventType, o.Meta, o.Spec.Name
		if old, ok := c.Old.(*state.Service); ok && c.New != nil {
			serviceChanges(attributes, old, o)
		}
	case *state.Node:
		kind, meta, attributes["name"] = events.NodeEventType, o.Meta, o.Spec.Name
		if o.Spec.Name == "" {
			attributes["name"] = o.Description.Hostname
		}
		if old, ok := c.Old.(*state.Node); ok && c.New != nil {
			nodeChanges(attributes, old, o)
		}
	case *state.Network:
		kind, meta, attributes["name"] = events.NetworkEventType, o.Meta, o.Spec.Name
		attributes["type"] = "overlay"
	case *state.Secret:
		kind, meta, attributes["name"] = events.SecretEventType, o.Meta, o.Spec.Name
	case *state.Config:
		kind, meta, attributes["name"] = events.ConfigEventType, o.Meta, o.Spec.Name
	case *state.Stack:
		kind, meta, attributes["name"] = "stack", o.Meta, o.Name
		old := &state.Stack{}
		if before, ok := c.Old.(*state.Stack); ok {
			old = before
		}
		note(attributes, "phase", string(old.Phase), string(o.Phase))
	case *state.JobRun:
		kind, meta = "job", o.Meta
		if !runChanges(attributes, v, c) {
			return events.Message{}, false
		}
	case *state.PersistentVolume:
		kind, meta, attributes["name"] = events.VolumeEventType, o.Meta, o.Name
		if !volumeChanges(attributes, c) {
			return events.Message{}, false
		}
	case *state.VolumeOperation:
		return backupMessage(c)
	case *state.Task:
		return readinessMessage(v, c)
	case *state.Failure:
		return failureMessage(o), c.Old == nil
	case *state.ScalingDecision:
		return scalingMessage(o), c.New != nil
	default:
		return events.Message{}, false
	}
	action, at := events.ActionUpdate, meta.UpdatedAt
	switch {
	case c.New == nil:
		action, at = events.ActionRemove, wrote
	case c.Old == nil:
		action, at = events.ActionCreate, meta.CreatedAt
	}
	return events.Message{
		Type: kind, Action: action, Actor: events.Actor{ID: id, Attributes: attributes},
		Scope: "swarm", Time: at.Unix(), TimeNano: at.UnixNano(),
	}, true
}

func note(attributes map[string]string, key, old, current string) {
	if old != current {
		attributes[key+".old"], attributes[key+".new"] = old, current
	}
}

func serviceChanges(attributes map[string]string, old, s *state.Service) {
	if a, b := old.Spec.TaskTemplate.ContainerSpec, s.Spec.TaskTemplate.ContainerSpec; a != nil && b != nil {
		note(attributes, "image", a.Image, b.Image)
	}
	if a, b := old.Spec.Mode.Replicated, s.Spec.Mode.Replicated; a != nil && b != nil {
		note(attributes, "replicas", strconv.FormatUint(query.Deref(a.Replicas), 10), strconv.FormatUint(query.Deref(b.Replicas), 10))
	}
	note(attributes, "rollout", old.Rollout.String(), s.Rollout.String())
	switch {
	case s.UpdateStatus == nil:
	case old.UpdateStatus == nil:
		attributes["updatestate.new"] = string(s.UpdateStatus.State)
	default:
		note(attributes, "updatestate", string(old.UpdateStatus.State), string(s.UpdateStatus.State))
	}
}

func nodeChanges(attributes map[string]string, old, n *state.Node) {
	note(attributes, "availability", string(old.Spec.Availability), string(n.Spec.Availability))
	note(attributes, "role", string(old.Spec.Role), string(n.Spec.Role))
	note(attributes, "state", string(old.Status.State), string(n.Status.State))
}
