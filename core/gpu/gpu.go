// Package gpu relates a container's device requests to the GPUs that a node advertises
// as generic resources. The scheduler and the worker must read both in the same way.
package gpu

import (
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"
)

// maxCount bounds the counts that are expanded into indexes.
const maxCount = 1024

// Pool is the GPUs of a node.
type Pool struct {
	Kind string   // of the generic resource
	IDs  []string // names, or indexes if the node advertises a count
}

// IsKind reports whether a kind of generic resource stands for GPUs, as NVIDIA-GPU does.
func IsKind(kind string) bool { return strings.HasSuffix(strings.ToLower(kind), "gpu") }

// Advertised returns the GPUs among a node's resources. Of several kinds, it takes the
// first in sort order, because the engine lists kinds in a different order at each start.
func Advertised(resources []swarm.GenericResource) (p Pool) {
	for _, r := range resources {
		if kind := KindOf(r); IsKind(kind) && (p.Kind == "" || kind < p.Kind) {
			p.Kind = kind
		}
	}
	p.IDs = Names(resources, p.Kind)
	for _, r := range resources {
		if d := r.DiscreteResourceSpec; d != nil && d.Kind == p.Kind {
			p.IDs = Indexes(d.Value)
		}
	}
	return p
}

// KindOf returns the kind of a counted or a named resource.
func KindOf(r swarm.GenericResource) string {
	switch {
	case r.NamedResourceSpec != nil:
		return r.NamedResourceSpec.Kind
	case r.DiscreteResourceSpec != nil:
		return r.DiscreteResourceSpec.Kind
	}
	return ""
}

// Names returns the distinct names of the resources of a kind, in their order.
func Names(resources []swarm.GenericResource, kind string) (names []string) {
	for _, r := range resources {
		if n := r.NamedResourceSpec; n != nil && n.Kind == kind && !slices.Contains(names, n.Value) {
			names = append(names, n.Value)
		}
	}
	return names
}

// Indexes returns the IDs that the engine selects for a count: 0, 1 and so on.
func Indexes(count int64) (ids []string) {
	for i := range min(count, maxCount) {
		ids = append(ids, strconv.FormatInt(i, 10))
	}
	return ids
}

// Resolve returns the distinct advertised IDs for names, indexes and UUIDs. Unknown ones are kept.
func (p Pool) Resolve(ids ...string) (resolved []string) {
	for _, id := range ids {
		if own := p.resolve(id); !slices.Contains(resolved, own) {
			resolved = append(resolved, own)
		}
	}
	return resolved
}

func (p Pool) resolve(id string) string {
	if slices.Contains(p.IDs, id) {
		return id
	}
	if i, err := strconv.Atoi(id); err == nil && i >= 0 && i < len(p.IDs) {
		return p.IDs[i]
	}
	for _, own := range p.IDs { // UUIDs are often cut after their first group
		if strings.HasPrefix(id, own+"-") || strings.HasPrefix(own, id+"-") {
			return own
		}
	}
	return id
}

// Request is the GPUs that containers ask for.
type Request struct {
	IDs   []string
	Count int64 // in addition to IDs
	All   bool
}

// Empty reports whether no GPU is requested.
func (r Request) Empty() bool { return r.Count == 0 && len(r.IDs) == 0 && !r.All }

// Requested adds up the GPUs in device requests.
func Requested(requests ...container.DeviceRequest) (r Request) {
	for _, d := range requests {
		if usesGPU(d) {
			r.Count += int64(min(max(d.Count, 0), maxCount))
			r.All = r.All || d.Count < 0
		}
		for _, id := range d.DeviceIDs {
			if kind, name, _ := strings.Cut(id, "="); d.Driver == "cdi" && (kind == "nvidia.com/gpu" || kind == "amd.com/gpu") {
				r.IDs = append(r.IDs, name)
			} else if usesGPU(d) {
				r.IDs = append(r.IDs, strings.Split(id, ",")...)
			}
		}
	}
	r.All = r.All || slices.Contains(r.IDs, "all")
	r.IDs = slices.DeleteFunc(r.IDs, func(id string) bool { return id == "all" })
	return r
}

// usesGPU reports whether the engine passes a request to its GPU driver. The capability
// "utility" alone does not count, so that monitoring tools can see GPUs that are in use.
func usesGPU(d container.DeviceRequest) bool {
	return d.Driver != "cdi" && slices.ContainsFunc(slices.Concat(d.Capabilities...), func(capability string) bool {
		return slices.Contains([]string{"gpu", "nvidia", "amd", "compute", "compat32", "graphics", "video", "display"}, capability)
	})
}

// Assign returns the requests with the IDs of the claimed GPUs in place of counts.
// A request that the claims do not cover was not counted by the scheduler, and is kept.
func (p Pool) Assign(requests []container.DeviceRequest, claims []swarm.GenericResource) []container.DeviceRequest {
	claimed := Advertised(slices.DeleteFunc(slices.Clone(claims), func(r swarm.GenericResource) bool { return r.NamedResourceSpec == nil })).IDs
	named := p.Resolve(Requested(requests...).IDs...)
	spare := slices.DeleteFunc(slices.Clone(claimed), func(id string) bool { return slices.Contains(named, id) })
	requests = slices.Clone(requests)
	for i, d := range requests {
		switch r := Requested(d); {
		case !usesGPU(d), len(claimed) == 0, r.Count > int64(len(spare)):
			continue
		case r.All:
			d.DeviceIDs = claimed
		default:
			d.DeviceIDs = append(p.forEngine(r.IDs), spare[:r.Count]...)
			spare = spare[r.Count:]
		}
		d.Count = 0
		requests[i] = d
	}
	return requests
}

// forEngine is Resolve, but keeps a UUID that is longer than the advertised one. From version 1.18,
// the runtime of the NVIDIA Container Toolkit rejects shortened UUIDs.
func (p Pool) forEngine(ids []string) []string {
	resolved := p.Resolve(ids...)
	for _, id := range ids {
		own := p.resolve(id)
		if i := slices.Index(resolved, own); i >= 0 && strings.HasPrefix(id, own+"-") {
			resolved[i] = id
		}
	}
	return resolved
}
