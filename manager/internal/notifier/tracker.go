package notifier

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/api/notify"
	"shoal/internal/plain"
	"shoal/manager/explain"
	"shoal/raftstore/state"
)

const (
	// endAfter is how long a condition must be absent for its problem to end. If the problem
	// returns within flapWindow, flappingEndAfter applies.
	endAfter         = 30 * time.Second
	flapWindow       = time.Hour
	flappingEndAfter = 30 * time.Minute
	// These bound a stored destination.
	maxPerKind   = 100
	maxTracked   = 500 // above it, problems are forgotten as soon as their end is reported
	maxTextBytes = 600
)

// tracker remembers for how long conditions have been present or absent. A new leader starts
// with an empty one, which delays messages but repeats none.
type tracker struct {
	view         *state.View
	started, now time.Time
	sightings    map[string]*sighting
	confirmed    []*sighting // those that have lasted long enough
}

type sighting struct {
	condition
	first, last time.Time
	// graceSince is when the grace period last changed, and longest the longest one so far.
	graceSince time.Time
	longest    time.Duration
}

func newTracker(now time.Time) *tracker {
	return &tracker{started: now.UTC(), sightings: map[string]*sighting{}}
}

func (t *tracker) observe(v *state.View, found []condition, now time.Time) {
	t.confirmed = nil
	for _, c := range found {
		c.key = cmp.Or(c.key, string(c.kind)+"/"+c.name)
		s := t.sightings[c.key]
		switch {
		case s == nil || s.last.Before(t.now) || s.keepOnly:
			s = &sighting{first: now, graceSince: now}
			t.sightings[c.key] = s
		case s.grace != c.grace:
			s.graceSince = now
		}
		s.condition, s.last, s.longest = c, now, max(s.longest, c.grace)
		if !c.keepOnly && (now.Sub(s.graceSince) >= c.grace || now.Sub(s.first) >= s.longest) {
			t.confirmed = append(t.confirmed, s)
		}
	}
	maps.DeleteFunc(t.sightings, func(_ string, s *sighting) bool { return now.Sub(s.last) > flapWindow })
	t.view, t.now = v, now
}

func (t *tracker) lastSeen(key string) time.Time {
	if s := t.sightings[key]; s != nil {
		return s.last
	}
	return t.started
}

func unreported(p state.TrackedProblem) bool { return p.Reported != p.Problem.Status }

// plan returns the next state of a destination's delivery.
func (t *tracker) plan(ctx context.Context, d state.Destination) state.Delivery {
	next := d.Delivery
	next.Problems = t.end(t.start(ctx, d))
	due := slices.ContainsFunc(next.Problems, func(p state.TrackedProblem) bool {
		return unreported(p) && t.now.Sub(p.ChangedAt) >= d.Spec.Delay
	})
	if !due || next.Outbox != nil {
		return next
	}
	next.Outbox = newMessage(t.view, d.Spec, notify.ProblemsMessage, t.now)
	for _, status := range []notify.Status{notify.Firing, notify.Notice, notify.Resolved} {
		for i, p := range next.Problems {
			if unreported(p) && p.Problem.Status == status {
				next.Outbox.Data.Problems = append(next.Outbox.Data.Problems, p.Problem)
				next.Problems[i].Reported = status
			}
		}
	}
	return next
}

// start returns a copy of a destination's problems with those that have started or returned.
func (t *tracker) start(ctx context.Context, d state.Destination) []state.TrackedProblem {
	problems := slices.Clone(d.Delivery.Problems)
	position, open := map[string]int{}, map[notify.Kind]int{}
	for i, p := range problems {
		position[p.Key] = i
		if p.Problem.Status == notify.Firing || unreported(p) {
			open[p.Problem.Kind]++
		}
	}
	for _, s := range t.confirmed {
		i, known := position[s.key]
		switch {
		case known:
			t.renew(ctx, &problems[i], s)
		case open[s.kind] < maxPerKind && (s.at.IsZero() || !s.at.Before(d.CreatedAt)):
			open[s.kind]++
			position[s.key] = len(problems)
			problems = append(problems, state.TrackedProblem{Key: s.key, Problem: t.describe(ctx, s), ChangedAt: t.now})
		}
	}
	return problems
}

// renew updates a known problem if it has happened again or has returned.
func (t *tracker) renew(ctx context.Context, p *state.TrackedProblem, s *sighting) {
	again, returned := s.at.After(p.Problem.StartedAt), p.Problem.Status == notify.Resolved
	if !again && s.notice { // what could have recovered is gone
		if p.Problem.Status == notify.Firing {
			p.Problem.Status, p.Problem.EndedAt, p.ChangedAt = notify.Resolved, t.now, t.now
		}
		return
	}
	if !again && !returned {
		return
	}
	problem := t.describe(ctx, s)
	if !unreported(*p) {
		p.ChangedAt = t.now
	} else if !again {
		problem.StartedAt = p.Problem.StartedAt // its end was not reported, so it continues
	}
	if again {
		p.Reported = ""
	}
	p.Problem, p.Flapping = problem, !again
}

// end resolves the problems whose condition is gone, and forgets those that are long past.
func (t *tracker) end(problems []state.TrackedProblem) []state.TrackedProblem {
	for i := range problems {
		p, wait := &problems[i], endAfter
		if p.Flapping {
			wait = flappingEndAfter
		} else if unreported(*p) && t.sightings[p.Key] != nil {
			wait = 0 // one message can report both the start and the end
		}
		last := t.lastSeen(p.Key)
		if p.Problem.Status != notify.Firing || t.now.Sub(last) <= wait {
			continue
		}
		if !unreported(*p) {
			p.ChangedAt = t.now
		} else {
			p.Reported = "" // it may be that of an earlier end
		}
		p.Problem.Status, p.Problem.EndedAt, p.Problem.Fix = notify.Resolved, last, ""
	}
	crowded := len(problems) > maxTracked
	return slices.DeleteFunc(problems, func(p state.TrackedProblem) bool {
		if p.Problem.Status == notify.Resolved {
			return !unreported(p) && (crowded || t.now.Sub(p.Problem.EndedAt) > flapWindow)
		}
		return !unreported(p) && t.now.Sub(t.lastSeen(p.Key)) > flapWindow
	})
}

// describe adds the explanation of "shoal why". Without a Witness, that has no output of containers.
func (t *tracker) describe(ctx context.Context, s *sighting) notify.Problem {
	p := notify.Problem{
		Kind: s.kind, Status: notify.Firing, Name: s.name, Summary: s.summary, Cause: s.cause, Fix: s.fix, StartedAt: cmp.Or(s.at, s.first),
	}
	if s.notice {
		p.Status = notify.Notice
	}
	if s.why != "" {
		explainer := explain.Explainer{RoleWaits: func(string) string { return "" }}
		why, _ := explainer.Why(ctx, t.view, s.why, t.now) // the problem is reported without it too
		p.Cause, p.Fix = cmp.Or(why.Cause, p.Cause), cmp.Or(why.Fix, p.Fix)
		if s.cause != "" { // why names a task, which may be gone when the message is read
			p.Fix = s.fix
		}
		if !strings.Contains(p.Cause, s.cause) {
			p.Cause = s.cause + "; " + p.Cause
		}
	}
	for _, text := range []*string{&p.Name, &p.Summary, &p.Cause, &p.Fix} {
		*text = plain.Line(*text, maxTextBytes)
	}
	return p
}
