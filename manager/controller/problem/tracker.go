package problem

import (
	"cmp"
	"context"
	"maps"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/notify"
	"shoal/internal/text/plain"
	"shoal/manager/plan/explain"
	"shoal/manager/plan/rbac"
)

const (
	// describeEvery limits how often a changing cause is written to the Raft log.
	describeEvery = time.Minute
	// maxExplained limits the work of one round. The other problems have their own cause until a later one.
	maxExplained = 20
	maxTextBytes = 600
	// forgetAfter is how long a condition that is no problem yet may be unknown before its grace period starts again.
	forgetAfter = 15 * time.Minute
	// variantTime is how long a problem must outlast a change to be news. The change may be its repair.
	variantTime = time.Minute
)

// tracker turns conditions into problems.
type tracker struct {
	kinds     []kind
	sightings map[string]*sighting
	// keepUntil keeps all problems open until then.
	keepUntil  time.Time
	observedAt time.Time
}

// sighting is a condition over time.
type sighting struct {
	first, last time.Time
	// lasted is for how long it was seen, and lastedInGrace for how long with its current grace period.
	lasted, lastedInGrace time.Duration
	grace, longestGrace   time.Duration

	isOpen       bool
	item         Item
	describedAt  time.Time
	describedFix string // of the condition

	variant      string
	variantSince time.Time
}

// finding is a condition with its kind.
type finding struct {
	condition
	kind *kind
}

func newTracker(kinds []kind) *tracker {
	return &tracker{kinds: kinds, sightings: map[string]*sighting{}}
}

// resume continues a problem that an earlier leader has stored.
func (t *tracker) resume(p api.Problem) {
	t.sightings[p.ID] = &sighting{first: p.StartedAt, isOpen: true, item: Item{Problem: p, MessageAt: t.keepUntil}}
}

// find returns one finding for each key. One that is known replaces one that is not.
func (t *tracker) find(f facts) map[string]finding {
	found := map[string]finding{}
	for i := range t.kinds {
		for _, c := range t.kinds[i].find(f) {
			if f.view.Clone(c.stack).IsTemporary() { // its owner reports the result
				continue
			}
			if earlier, exists := found[c.key]; !exists || earlier.unknown {
				found[c.key] = finding{condition: c, kind: &t.kinds[i]}
			}
		}
	}
	return found
}

// observe takes one round, and returns its result.
func (t *tracker) observe(ctx context.Context, f facts) *Report {
	found := t.find(f)
	maps.DeleteFunc(t.sightings, func(key string, s *sighting) bool {
		_, remains := found[key]
		if s.isOpen {
			return !remains && !f.now.Before(t.keepUntil)
		}
		return !remains || f.now.Sub(s.last) > forgetAfter
	})
	explained := 0
	for key, c := range found {
		if c.unknown {
			continue
		}
		s := t.sightings[key]
		if s == nil {
			s = t.newSighting(c, f.now)
			t.sightings[key] = s
		}
		s.extend(c.grace, t.observedAt, f.now)
		if s.isOpen && s.update(ctx, f, c, explained < maxExplained) {
			explained++
		}
	}
	t.observedAt = f.now
	return t.report(found)
}

func (t *tracker) newSighting(c finding, now time.Time) *sighting {
	s := &sighting{first: cmp.Or(c.since, now)}
	if isFirstRound := t.observedAt.IsZero(); isFirstRound {
		s.lasted = now.Sub(s.first)
	}
	return s
}

// extend counts the time since the previous round if the condition was seen in both.
func (s *sighting) extend(grace time.Duration, previousRound, now time.Time) {
	if !s.last.IsZero() && s.last.Equal(previousRound) {
		s.lasted += now.Sub(s.last)
		s.lastedInGrace += now.Sub(s.last)
	}
	if grace != s.grace {
		s.lastedInGrace = 0
	}
	s.last = now
	s.grace = grace
	s.longestGrace = max(s.longestGrace, grace)
	s.isOpen = s.isOpen || s.lastedInGrace >= grace || s.lasted >= s.longestGrace
}

// update describes the problem if it has changed or its description is old, and reports whether it used "shoal why".
func (s *sighting) update(ctx context.Context, f facts, c finding, mayExplain bool) bool {
	next := c.item(s.first)
	next.Variant = s.lastingVariant(c.variant, f.now)
	old := s.item.Problem
	isSame := next.Kind == old.Kind && next.Severity == old.Severity && next.StartedAt.Equal(old.StartedAt) && next.IsNotice == s.item.IsNotice
	isSame = isSame && next.Variant == s.item.Variant
	isCurrent := f.now.Sub(s.describedAt) < describeEvery && c.fix == s.describedFix // an outdated command can do harm
	mustWait := c.explain && !mayExplain
	if isSame && (isCurrent || mustWait) {
		return false
	}
	if !mustWait {
		s.describedAt = f.now
		s.describedFix = c.fix
	}
	explains := c.explain && mayExplain
	if explains {
		addExplanation(ctx, f, &next.Problem)
	}
	for _, text := range []*string{&next.Object.Name, &next.Summary, &next.Cause, &next.Fix} {
		*text = strings.TrimSuffix(plain.Line(*text, maxTextBytes), ":")
	}
	s.item = next
	return explains
}

func (s *sighting) lastingVariant(current string, now time.Time) string {
	if current != s.variant {
		s.variant = current
		s.variantSince = now
	}
	if s.item.Variant == "" || now.Sub(s.variantSince) >= variantTime {
		return current
	}
	return s.item.Variant
}

func (c finding) item(first time.Time) Item {
	item := Item{
		IsOccurrence: !c.at.IsZero(), IsNotice: c.notice,
		ID: c.key, Kind: c.kind.name, Severity: c.kind.severity, Object: c.object, Stack: c.stack, State: cmp.Or(c.state, c.kind.state),
		Summary: c.summary, Cause: c.cause, Fix: c.fix, StartedAt: cmp.Or(c.at, first).UTC().Round(0),
	}
	if c.critical {
		item.Severity = notify.Critical
	} else {
		item.MessageAt = item.StartedAt.Add(c.kind.messageDelay)
	}
	return item
}

// addExplanation adds what a viewer of the object's stack would read in "shoal why", without the output of containers.
func addExplanation(ctx context.Context, f facts, p *api.Problem) {
	v := f.view
	if p.Stack != "" {
		v = rbac.View(v, &access.Rights{Role: access.Viewer, Stacks: []string{p.Stack}})
	}
	explainer := explain.Explainer{Peers: f.peers, SingleFix: true, RoleWaits: func(string) string { return "" }}
	why, _ := explainer.Why(ctx, v, p.Object.ID, f.now) // the problem is listed without it too
	switch {
	case p.Cause == "":
		p.Cause = why.Cause
		p.Fix = cmp.Or(why.Fix, p.Fix)
	case strings.Contains(why.Cause, p.Cause): // the fix stays, because that of why names a task that may soon be gone
		p.Cause = why.Cause
	case why.Cause != "":
		p.Cause += "; " + why.Cause
	}
}

func (t *tracker) report(found map[string]finding) *Report {
	r := &Report{Unresolved: make(map[string]bool, len(found))}
	for key, c := range found {
		if !c.notice {
			r.Unresolved[key] = !c.unknown
		}
	}
	for key, s := range t.sightings {
		if !s.isOpen {
			continue
		}
		r.Items = append(r.Items, s.item)
		if !s.item.IsNotice {
			r.Unresolved[key] = true
		}
	}
	r.sort()
	return r
}
