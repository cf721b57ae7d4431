// Package imageupdate finds the tags that have moved in their registries, and deploys those that services
// follow automatically. It owns state.FollowedTag.
package imageupdate

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/gitspec"
	"shoal/api/imagespec"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// target is a tag with the services of one stack that use it. They change together.
type target struct {
	stack, image string
	isBase       bool
	users        []user
}

type user struct {
	service *state.Service
	digest  string // empty if the tag was not resolved
	// isDatabase is false for a base image.
	isDatabase bool
}

// pinnedImages returns the images of a service that come from registries, as NAME:TAG@DIGEST or without the digest.
func pinnedImages(v *state.View, s *state.Service) (images []string, areBases bool) {
	if bases := imagespec.Bases(s.Spec.Labels); len(bases) > 0 || query.Deref(v.RunOf(s)).ImageID != "" {
		return bases, true
	}
	image := query.Deref(s.Spec.TaskTemplate.ContainerSpec).Image
	isPinnedByHand := strings.HasSuffix(image, "@"+s.Spec.Labels[imagespec.PinnedLabel])
	isPinnedByUser := isPinnedByHand || strings.Contains(s.Spec.Labels[stackspec.ImageLabel], "@")
	isInternal := s.OneOff != nil || s.Spec.Labels[gitspec.Label] != ""
	if isPinnedByUser || isInternal || !hasTag(image) {
		return nil, false
	}
	return []string{image}, false
}

// hasTag is also true of a name alone, which means latest.
func hasTag(image string) bool {
	name, _, hasDigest := strings.Cut(image, "@")
	isID := strings.HasPrefix(image, "sha256:")
	return !isID && (!hasDigest || strings.Contains(name[strings.LastIndex(name, "/")+1:], ":"))
}

// targetsOf returns the tags of some services, by key.
func targetsOf(v *state.View, services iter.Seq[*state.Service]) []*target {
	byKey := map[string]*target{}
	for s := range services {
		images, areBases := pinnedImages(v, s)
		for _, image := range images {
			tagged, digest, _ := strings.Cut(image, "@")
			t := &target{stack: s.Spec.Labels[stackspec.Label], image: tagged, isBase: areBases}
			t = cmp.Or(byKey[t.key()], t)
			t.users = append(t.users, user{service: s, digest: digest, isDatabase: !areBases && binding.IsDatabase(v, &s.Spec)})
			byKey[t.key()] = t
		}
	}
	return slices.SortedFunc(maps.Values(byKey), func(a, b *target) int { return strings.Compare(a.key(), b.key()) })
}

// followedTargets returns the tags that have a policy and were resolved.
func followedTargets(v *state.View) (targets []*target) {
	stacks := map[string]bool{}
	for s := range v.Services() {
		if s.ImageUpdate != nil {
			stacks[s.Spec.Labels[stackspec.Label]] = true
		}
	}
	for _, stack := range slices.Sorted(maps.Keys(stacks)) {
		targets = append(targets, targetsOf(v, v.ServicesOfStack(stack))...)
	}
	return slices.DeleteFunc(targets, func(t *target) bool { return t.policy().Mode == "" || !t.isResolved() })
}

// targetOf returns nil for a record that is about to be deleted.
func targetOf(v *state.View, record *state.FollowedTag) *target {
	for _, t := range targetsOf(v, v.ServicesOfStack(record.Stack)) {
		if t.key() == record.Key() && t.policy().Mode != "" {
			return t
		}
	}
	return nil
}

func (t *target) key() string { return state.FollowedTagKey(t.stack, t.image, t.isBase) }

// isResolved is false for an image that the nodes may have without a registry. One of that name could be a stranger's.
func (t *target) isResolved() bool {
	return slices.ContainsFunc(t.users, func(u user) bool { return u.digest != "" })
}

// holds reports whether a service keeps its digest while the others are updated: a database needs a policy of its own.
func (t *target) holds(u user) bool {
	return u.isDatabase && u.service.ImageUpdate == nil && t.policy().Mode == api.ImageUpdateAuto
}

// digests returns what the services that are updated run, then the newest on record, and then what is held.
func (t *target) digests(v *state.View) []string {
	var updated, held []string
	for _, u := range t.users {
		if t.holds(u) {
			held = append(held, u.digest)
		} else {
			updated = append(updated, u.digest)
		}
	}
	recorded := query.Deref(v.FollowedTag(t.key())).Newest
	return slices.DeleteFunc(slices.Concat(updated, []string{recorded}, held), func(digest string) bool { return digest == "" })
}

// outdated returns the services that run another digest, and are not held.
func (t *target) outdated(digest string) (services []*state.Service) {
	for _, u := range t.users {
		if digest != "" && u.digest != "" && u.digest != digest && !t.holds(u) {
			services = append(services, u.service)
		}
	}
	return services
}

// predates reports whether a service has got another digest after the registry gave this one, which may be the older then.
func (t *target) predates(v *state.View, digest string, at time.Time) bool {
	return slices.ContainsFunc(t.outdated(digest), func(s *state.Service) bool {
		return query.Deref(v.Revision(s.ID, s.Revision)).CreatedAt.After(at)
	})
}

// policy is the most cautious of those that the services have.
func (t *target) policy() (merged api.ImageUpdate) {
	for _, u := range t.users {
		own := query.Deref(u.service.ImageUpdate)
		if own.Mode == api.ImageUpdateOff {
			return api.ImageUpdate{}
		}
		if merged.Mode == "" || own.Mode == api.ImageUpdateNotify {
			merged.Mode = own.Mode
		}
		if merged.Schedule == "" {
			merged.Schedule = own.Schedule
			merged.TimeZone = own.TimeZone
		}
		merged.MinAge = max(merged.MinAge, own.MinAge)
	}
	return merged
}

// request returns what the registry is asked.
func (t *target) request(v *state.View) request {
	var own string
	for _, u := range t.users {
		if !t.isBase { // the credentials of a service are for the registry of its own image
			own = cmp.Or(own, u.service.RegistryAuth)
		}
	}
	return request{image: t.image, auth: v.RegistryAuth(t.stack, t.image, own)}
}

// wasRolledBack reports whether a service has had a digest, and was rolled back from it.
func (t *target) wasRolledBack(v *state.View, digest string) bool {
	for _, u := range t.users {
		hadDigest := false
		for r := range v.Revisions(u.service.ID) {
			images := query.Deref(r.Spec.TaskTemplate.ContainerSpec).Image + r.Spec.Labels[imagespec.BasesLabel]
			hasDigest := strings.Contains(images, digest)
			if hadDigest && !hasDigest && r.RollbackTo != 0 {
				return true
			}
			hadDigest = hasDigest
		}
	}
	return false
}
