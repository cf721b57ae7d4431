package notifier

import (
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/notify"
	"shoal/manager/controller/problem"
	"shoal/raftstore/state"
)

const (
	// endAfter is how long a problem must be repaired for its end to be reported. If it
	// returns within flapWindow, flappingEndAfter applies.
	endAfter         = 30 * time.Second
	flapWindow       = time.Hour
	flappingEndAfter = 30 * time.Minute
	// giveUpAfter is for how long a notice or the end of a problem is retried. A problem that lasts always is.
	giveUpAfter = 24 * time.Hour
	// These bound a stored destination.
	maxPerKind  = 100
	maxVariants = 8
	maxTracked  = 500 // above it, problems are forgotten as soon as their end is reported
)

// tracker remembers since when problems have been repaired. A new leader starts
// with an empty one, which delays messages but repeats none.
type tracker struct {
	view         *state.View
	report       *problem.Report
	started, now time.Time
	lastSeen     map[string]time.Time
}

func (t *tracker) observe(v *state.View, report *problem.Report, now time.Time) {
	if t.lastSeen == nil {
		t.started = now
		t.now = now
		t.lastSeen = map[string]time.Time{}
	}
	for id, isCertain := range report.Unresolved {
		wasRepaired := t.seenAt(id).Before(t.now) // missing evidence does not undo that
		if isCertain || !wasRepaired {
			t.lastSeen[id] = now
		}
	}
	maps.DeleteFunc(t.lastSeen, func(_ string, at time.Time) bool { return now.Sub(at) > flapWindow })
	t.view = v
	t.report = report
	t.now = now
}

func (t *tracker) seenAt(id string) time.Time {
	if at, isKnown := t.lastSeen[id]; isKnown {
		return at
	}
	return t.started
}

func unreported(p state.TrackedProblem) bool { return p.Reported != p.Problem.Status }

// hasBacklog reports whether a message or a problem waits to be sent.
func hasBacklog(d state.Delivery) bool {
	return d.Outbox != nil || slices.ContainsFunc(d.Problems, unreported)
}

// start returns a copy of a destination's problems with those that have started or returned.
func (t *tracker) start(d *state.Destination, tracked []state.TrackedProblem) []state.TrackedProblem {
	problems := slices.Clone(tracked)
	position := map[string]int{}
	open := map[notify.Kind]int{}
	for i, p := range problems {
		position[p.Key] = i
		if p.Problem.Status == notify.Firing || unreported(p) {
			open[p.Problem.Kind]++
		}
	}
	for _, item := range t.report.Items {
		i, isKnown := position[item.ID]
		isAboutItself := item.Object.Type == api.ObjectDestination && item.Object.Name == d.Spec.Name
		precedesDestination := item.IsNotice && item.StartedAt.Before(d.CreatedAt)
		switch {
		case t.report.IsForOthers, t.now.Before(item.MessageAt), isAboutItself, !item.IsFault(), t.view.Clone(item.Stack) != nil:
		case isKnown:
			t.renew(&problems[i], item)
		case open[item.Kind] < maxPerKind && !precedesDestination:
			open[item.Kind]++
			p := state.TrackedProblem{Key: item.ID, Problem: t.describe(item), ChangedAt: t.now}
			t.addVariant(&p, item)
			problems = append(problems, p)
		}
	}
	return problems
}

// addVariant reports whether a problem has a cause or a version that it has not had before.
func (t *tracker) addVariant(p *state.TrackedProblem, item problem.Item) (isNew bool) {
	known := strings.Fields(p.Variants)
	if item.Variant == "" || slices.Contains(known, item.Variant) {
		return false
	}
	kept := known[max(0, len(known)+1-maxVariants):]
	p.Variants = strings.Join(append(kept, item.Variant), " ")
	return len(kept) > 0
}

// renew updates a known problem if it has happened again, has returned, has become critical, or has a new variant.
func (t *tracker) renew(p *state.TrackedProblem, item problem.Item) {
	next := t.describe(item)
	isAgain := item.IsOccurrence && item.StartedAt.After(p.Problem.StartedAt)
	isWorse := p.Problem.Severity == notify.Warning && next.Severity == notify.Critical
	hasReturned := p.Problem.Status == notify.Resolved
	hasChanged := t.addVariant(p, item)
	isNews := isWorse || hasChanged || hasReturned || unreported(*p)
	if !isAgain && (item.IsNotice || !isNews) {
		return
	}
	if !unreported(*p) {
		p.ChangedAt = t.now
	} else if !isAgain {
		next.StartedAt = p.Problem.StartedAt // its end was not reported, so it continues
	}
	if p.Reported == notify.Firing && !isAgain {
		next.Kind = p.Problem.Kind // by which receivers match its end
	}
	if isAgain || isWorse || hasChanged {
		p.Reported = ""
	}
	p.Problem = next
	p.Flapping = !isAgain && (hasReturned || p.Flapping)
}

// end resolves the problems that have been repaired, and forgets those that are long past.
func (t *tracker) end(problems []state.TrackedProblem, isSending bool) []state.TrackedProblem {
	for i := range problems {
		p := &problems[i]
		last, wasSeen := t.lastSeen[p.Key]
		wait := endAfter
		if p.Flapping {
			wait = flappingEndAfter
		} else if unreported(*p) && wasSeen {
			wait = 0 // one message can report both the start and the end
		}
		if !wasSeen {
			last = t.started
		}
		if p.Problem.Status != notify.Firing || t.now.Sub(last) <= wait {
			continue
		}
		if !unreported(*p) {
			p.ChangedAt = t.now
		} else {
			p.Reported = "" // it may be that of an earlier end
		}
		p.Problem.Status = notify.Resolved
		p.Problem.EndedAt = last
		p.Problem.Fix = ""
	}
	omitMisleadingEnds(problems)
	if isSending { // the message may be taken back
		return problems
	}
	isCrowded := len(problems) > maxTracked
	return slices.DeleteFunc(problems, func(p state.TrackedProblem) bool { return t.isPast(p, isCrowded) })
}

// omitMisleadingEnds drops the end of a problem while another one of the same kind and name lasts, as
// after a service was created again. Receivers would take it for the end of that one.
func omitMisleadingEnds(problems []state.TrackedProblem) {
	type identity struct {
		kind notify.Kind
		name string
	}
	isFiring := map[identity]bool{}
	for _, p := range problems {
		if p.Problem.Status == notify.Firing {
			isFiring[identity{p.Problem.Kind, p.Problem.Name}] = true
		}
	}
	for i, p := range problems {
		if p.Problem.Status == notify.Resolved && isFiring[identity{p.Problem.Kind, p.Problem.Name}] {
			problems[i].Reported = notify.Resolved
		}
	}
}

func (t *tracker) isPast(p state.TrackedProblem, isCrowded bool) bool {
	switch {
	case p.Problem.Status == notify.Firing:
		return false
	case p.Problem.Status == notify.Notice && t.hasItem(p.Key): // it would be sent again
		return false
	case unreported(p):
		return t.now.Sub(p.ChangedAt) > giveUpAfter
	case p.Problem.Status == notify.Notice:
		return t.now.Sub(p.ChangedAt) > flapWindow
	}
	return isCrowded || t.now.Sub(p.Problem.EndedAt) > flapWindow
}

func (t *tracker) hasItem(id string) bool {
	return slices.ContainsFunc(t.report.Items, func(item problem.Item) bool { return item.ID == id })
}

func (t *tracker) describe(item problem.Item) notify.Problem {
	p := notify.Problem{
		Kind: item.Kind, Status: notify.Firing, Name: item.Object.Name,
		Summary: item.Summary, Cause: item.Cause, Fix: item.Fix, StartedAt: item.StartedAt,
	}
	if item.IsNotice {
		p.Status = notify.Notice
	}
	p.Severity = item.Severity
	p.Stack = item.Stack
	return p
}
