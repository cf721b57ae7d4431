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
	"shoal/manager/remote/resolver"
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

// answer is what a registry has said about a tag.
type answer struct {
	found imagespec.Resolution
	// compared are the digests that were compared with the tag's.
	compared  []string
	at, dueAt time.Time

	// digest is what one target should run, unless err says why that is not known.
	digest, err string
}

// forTarget prefers an equivalent digest that the target knows, so that a change for another platform restarts neither
// a service nor min_age.
func (a answer) forTarget(v *state.View, t *target) answer {
	known := t.digests(v)
	switch i := slices.IndexFunc(known, a.found.IsCurrent); {
	case a.found.Failure != nil:
		a.err = plain.Line(a.found.Failure.Message+remedyFor(a.found.Failure), maxErrorBytes)
	case i >= 0:
		a.digest = known[i]
	default:
		a.digest = a.found.Descriptor.Digest.String()
	}
	return a
}

func remedyFor(f *imagespec.Failure) string {
	if f.Kind == "" || f.Kind == imagespec.NoImage {
		return ""
	}
	return "; 'shoal registry ls' shows whether a working login covers this stack"
}

// covers reports whether an answer has compared all digests of a target, and is newer than any that differs.
func (a answer) covers(v *state.View, t *target) bool {
	isUncompared := func(digest string) bool { return !slices.Contains(a.compared, digest) && !a.found.IsCurrent(digest) }
	return !slices.ContainsFunc(t.digests(v), isUncompared) && !t.predates(v, a.forTarget(v, t).digest, a.at)
}

// check returns the answers for some targets. It asks again for those that are stale, once for all stacks.
func (u *Updater) check(ctx context.Context, v *state.View, targets []*target, isStale func(answer) bool) map[string]answer {
	targets = slices.DeleteFunc(slices.Clone(targets), func(t *target) bool { return !t.isResolved() })
	u.mu.Lock()
	maps.DeleteFunc(u.answers, func(_ request, a answer) bool { return time.Since(a.dueAt) > checkEvery })
	answers := maps.Clone(u.answers)
	u.mu.Unlock()

	digests := map[request][]string{}
	stale := map[request]bool{}
	for _, t := range targets {
		r := t.request(v)
		digests[r] = append(digests[r], t.digests(v)...)
		stale[r] = stale[r] || isStale(answers[r]) || !answers[r].covers(v, t)
	}
	maps.DeleteFunc(digests, func(r request, _ []string) bool { return !stale[r] })
	maps.Copy(answers, u.ask(ctx, v, digests))

	byKey := map[string]answer{}
	for _, t := range targets {
		byKey[t.key()] = answers[t.request(v)].forTarget(v, t)
	}
	return byKey
}

// ask compares each tag with its digests, and keeps the answers. It returns none if ctx has ended.
func (u *Updater) ask(ctx context.Context, v *state.View, digests map[request][]string) map[request]answer {
	if len(digests) == 0 {
		return nil
	}
	askedAt := time.Now()
	platforms := resolver.Platforms(v)
	asking, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	requests := slices.Collect(maps.Keys(digests)) // in random order, so that slow registries do not always keep the same ones waiting
	replies := noderpc.Each(asking, noderpc.Fanout[request]{Nodes: requests, AtOnce: checksAtOnce}, func(ctx context.Context, r request) (imagespec.Resolution, error) {
		running := slices.Compact(slices.Sorted(slices.Values(digests[r])))
		return u.cfg.Resolve(ctx, resolver.Query{Image: r.image, Auth: r.auth, Running: running, Platforms: platforms, IsPeriodic: true}), nil
	})
	if ctx.Err() != nil {
		return nil
	}
	answers := map[request]answer{}
	for i, reply := range replies {
		dueAt := askedAt.Add(checkEvery - rand.N(checkEvery/10)) //nolint:gosec // jitter
		a := answer{found: reply.Value, compared: digests[requests[i]], at: askedAt, dueAt: dueAt}
		if reply.Err != nil {
			a.found.Failure = &imagespec.Failure{Message: reply.Err.Error()}
		}
		answers[requests[i]] = a
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.Copy(u.answers, answers)
	return answers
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
	if a.err == "" && a.found.IsCurrent(u.digest) {
		tag.Newest = u.digest
	}
	if t.holds(u) {
		tag.Mode = ""
		return tag
	}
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
