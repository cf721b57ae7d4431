package imageupdate

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/imagespec"
	"shoal/core/noderpc"
	"shoal/internal/text/plain"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	checkEvery = time.Hour
	// listAge keeps repeated lists from burdening a registry.
	listAge = 2 * time.Second
	// checkTimeout is for all tags of a round or a list.
	checkTimeout = 30 * time.Second
	checksAtOnce = 8

	maxErrorBytes = 500
)

// request is a question to a registry. What one account sees, another may not.
type request struct{ image, auth string }

// answer is a digest or an error.
type answer struct {
	digest, err string
	at, dueAt   time.Time
}

// check returns the answers for some targets. It asks again for those that are stale.
func (u *Updater) check(ctx context.Context, v *state.View, targets []*target, isStale func(answer) bool) map[string]answer {
	u.mu.Lock()
	maps.DeleteFunc(u.answers, func(_ request, a answer) bool { return time.Since(a.dueAt) > checkEvery })
	stale := map[request]bool{}
	for _, t := range targets {
		r := t.request(v)
		known := u.answers[r]
		if t.isResolved() && (isStale(known) || t.predates(v, known.digest, known.at)) {
			stale[r] = true
		}
	}
	u.mu.Unlock()

	askedAt := time.Now()
	asking, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	requests := slices.Collect(maps.Keys(stale)) // in random order, so that slow registries do not always keep the same ones waiting
	replies := noderpc.Each(asking, noderpc.Fanout[request]{Nodes: requests, AtOnce: checksAtOnce}, func(ctx context.Context, r request) (string, error) {
		return u.cfg.Resolve(ctx, r.image, r.auth)
	})

	u.mu.Lock()
	defer u.mu.Unlock()
	for i, reply := range replies {
		a := answer{digest: reply.Value, at: askedAt, dueAt: askedAt.Add(checkEvery - rand.N(checkEvery/10))} //nolint:gosec // jitter
		if reply.Err != nil {
			a.err = plain.Line(reply.Err.Error(), maxErrorBytes)
		}
		if ctx.Err() == nil {
			u.answers[requests[i]] = a
		}
	}
	byKey := map[string]answer{}
	for _, t := range targets {
		if t.isResolved() {
			byKey[t.key()] = u.answers[t.request(v)]
		}
	}
	return byKey
}

// planRecords stores the answers for the followed tags, and deletes the records of other tags.
func planRecords(v *state.View, answers map[string]answer, now time.Time) (changes []state.Change) {
	followed := map[string]bool{}
	for _, t := range followedTargets(v) {
		followed[t.key()] = true
		a := answers[t.key()]
		old := v.FollowedTag(t.key())
		record := query.Deref(old)
		record.Stack = t.stack
		record.Image = t.image
		record.IsBase = t.isBase
		record.CheckFailure = failureOf(a.err, record.CheckFailure, now)
		if a.digest != "" && a.digest != record.Newest {
			record.Newest = a.digest
			record.SeenAt = now
			record.UpdateFailure = state.TagFailure{}
		}
		if len(t.outdated(record.Newest)) == 0 { // a user has deployed it
			record.UpdateFailure = state.TagFailure{}
		}
		if !a.at.IsZero() && !state.SameJSON(&record, old) {
			changes = append(changes, state.Put(&record))
		}
	}
	for record := range v.FollowedTags() {
		if !followed[record.Key()] {
			changes = append(changes, state.Delete(state.KindFollowedTag, record.Key()))
		}
	}
	return changes
}

func failureOf(message string, earlier state.TagFailure, now time.Time) state.TagFailure {
	switch {
	case message == "":
		return state.TagFailure{}
	case earlier.Error == "":
		return state.TagFailure{Error: message, Since: now}
	}
	return state.TagFailure{Error: message, Since: earlier.Since}
}

// List asks the registries about the tags of the services in a view, or of those in some stacks. The controller acts on what it finds.
func (u *Updater) List(ctx context.Context, v *state.View, stacks []string) []imagespec.Tag {
	targets := slices.DeleteFunc(targetsOf(v, v.Services()), func(t *target) bool { return len(stacks) > 0 && !slices.Contains(stacks, t.stack) })
	for _, t := range targets {
		for i, user := range t.users { // a filtered service lacks its credentials
			t.users[i].service = v.Whole().Service(user.service.ID)
		}
	}
	answers := u.check(ctx, v, targets, func(a answer) bool { return time.Since(a.at) > listAge })
	_ = u.record(ctx, answers) // the controller does it later, and reports errors
	v = u.cfg.Store.View()
	tags := []imagespec.Tag{}
	for _, t := range targets {
		for _, user := range t.users {
			tags = append(tags, t.describe(v, user, answers[t.key()], time.Now()))
		}
	}
	slices.SortStableFunc(tags, func(a, b imagespec.Tag) int { return strings.Compare(a.Service, b.Service) })
	return tags
}

func (t *target) describe(v *state.View, u user, a answer, now time.Time) imagespec.Tag {
	tag := imagespec.Tag{Service: u.service.Spec.Name, Stack: t.stack, Image: t.image, IsBase: t.isBase, Digest: u.digest, Mode: t.policy().Mode}
	if u.digest == "" {
		return tag
	}
	tag.Newest = a.digest
	tag.Error = a.err
	record := v.FollowedTag(t.key())
	if record == nil || record.Newest != a.digest {
		return tag
	}
	tag.SeenAt = record.SeenAt
	if tag.HasMoved() && tag.Mode == api.ImageUpdateAuto {
		tag.WaitsFor = cmp.Or(t.decide(v, record, now).waitsFor, record.UpdateFailure.Error)
	}
	return tag
}
