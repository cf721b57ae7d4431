package resolver

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/imagespec"
	"shoal/internal/docker/pin"
	"shoal/internal/docker/platform"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/manager/task/scheduler"
	"shoal/raftstore/state"
)

// ResolveForStack is Resolve for a deploy. It sets the platforms of the query, and adds what the image means for the
// services of the stack, which may be "".
func (r *Resolver) ResolveForStack(ctx context.Context, v *state.View, stack string, q Query) imagespec.Resolution {
	q.Platforms = Platforms(v)
	found := r.resolvePinnable(ctx, q)
	platforms := pin.Platforms(found.DistributionInspect)
	if found.Failure == nil && !hasNodeFor(v, platforms) {
		found.Failure = &imagespec.Failure{Kind: imagespec.NoPlatform, Message: "no node has one of its platforms (" + describe(platforms) + ")"}
	}
	if stack == "" {
		return found
	}
	found.Unsupported = map[string]string{}
	for s := range v.ServicesOfStack(stack) {
		if !pin.SameImage(query.Deref(s.Spec.TaskTemplate.ContainerSpec).Image, q.Image) {
			continue
		}
		if binding.IsDatabase(v, &s.Spec) {
			found.Databases = append(found.Databases, s.Spec.Name)
		}
		if n := UnsupportedNode(v, s, platforms); n != nil {
			found.Unsupported[s.Spec.Name] = n.Description.Hostname
		}
	}
	return found
}

// resolvePinnable finds no digest for an image that was built on this node, whatever Docker Hub has under its name.
func (r *Resolver) resolvePinnable(ctx context.Context, q Query) imagespec.Resolution {
	resolve := sync.OnceValue(func() imagespec.Resolution { return r.Resolve(ctx, q) })
	var failure *imagespec.Failure
	err := r.cfg.Engine.CheckPinnable(ctx, q.Image, func(ref string) error {
		_, local, _ := strings.Cut(ref, "@")
		found := resolve()
		if found.Descriptor.Digest != "" && !found.IsCurrent(local) {
			found = r.Resolve(ctx, Query{Image: ref, Auth: q.Auth, Running: []string{local}})
		}
		if found.IsCurrent(local) {
			return nil
		}
		failure = cmp.Or(found.Failure, &imagespec.Failure{Message: "the registry has another image"})
		return failure
	})
	if err == nil {
		return resolve()
	}
	hasOwnRemedy := failure != nil && (failure.Kind == imagespec.RateLimited || failure.Kind == imagespec.RefusedLogin)
	if !hasOwnRemedy {
		failure = &imagespec.Failure{Message: err.Error()}
	}
	return imagespec.Resolution{Failure: failure}
}

// Platforms returns those of the nodes, and those that services emulate.
func Platforms(v *state.View) (platforms []swarm.Platform) {
	add := func(p swarm.Platform) {
		if !slices.Contains(platforms, p) {
			platforms = append(platforms, p)
		}
	}
	v = v.Whole()
	for n := range v.Nodes() {
		add(n.Description.Platform)
	}
	for s := range v.Services() {
		name := query.Deref(v.RunOf(s)).Platform
		if name == "" {
			continue
		}
		if p, err := platform.Parse(name); err == nil {
			add(swarm.Platform{OS: p.OS, Architecture: p.Architecture})
		}
	}
	return platforms
}

// hasNodeFor is also true while no node has reported its platform.
func hasNodeFor(v *state.View, platforms []swarm.Platform) bool {
	isKnown := false
	for n := range v.Nodes() {
		if scheduler.HasPlatform(n, platforms) {
			return true
		}
		isKnown = isKnown || n.Description.Platform.Architecture != ""
	}
	return !isKnown
}

// UnsupportedNode returns a node that runs a service and has none of the platforms, or nil.
// Such an image would move the tasks away from their nodes, and from their volumes.
func UnsupportedNode(v *state.View, s *state.Service, platforms []swarm.Platform) *state.Node {
	for t := range v.TasksOfService(s.ID) {
		n := v.Node(t.NodeID)
		if n != nil && !t.Status.State.Terminal() && !scheduler.HasPlatform(n, platforms) {
			return n
		}
	}
	return nil
}

// describe omits attestations, which indexes list as the platform unknown/unknown.
func describe(platforms []swarm.Platform) string {
	var names []string
	for _, p := range platforms {
		name := strings.TrimSuffix(p.OS+"/"+p.Architecture, "/")
		if p.OS != "unknown" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return strings.Join(query.Bounded(names), ", ")
}
