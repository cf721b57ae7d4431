package image

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/distribution/reference"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// maxHolders bounds the nodes that are asked for another copy of a built image.
const maxHolders = 64

// InventoryFunc returns the images of a node.
type InventoryFunc func(ctx context.Context, nodeID string) (assignment.ImageInventory, error)

// Unused returns the IDs of the images that a node may remove, in that order. v must have all acknowledged writes.
func Unused(ctx context.Context, v *state.View, nodeID string, images []assignment.Image, ask InventoryFunc) (ids []string) {
	kept := keptImages(v)
	elsewhere := sync.OnceValue(func() map[string]bool { return heldElsewhere(ctx, v, nodeID, ask) })
	var ofRevisions []assignment.Image
	for _, img := range images {
		isKept := kept.has(img)
		switch {
		case isKept && img.LowSpace:
			ofRevisions = append(ofRevisions, img)
		case isKept:
		case img.LowSpace || img.BuiltID == "" || elsewhere()[img.BuiltID]:
			ids = append(ids, img.ID)
		}
	}
	return append(ids, ofOldRevisions(v, ofRevisions)...)
}

// heldElsewhere returns the images of which a copy survives even if all nodes collect at once. A node relies
// only on permanent copies and on nodes with a lower ID, so the first holder has nobody to rely on.
func heldElsewhere(ctx context.Context, v *state.View, nodeID string, ask InventoryFunc) map[string]bool {
	nodes := slices.Concat(candidates(v, nodeID, "none").groups...) // managers first, because images are built there
	nodes = nodes[:min(len(nodes), maxHolders)]
	held := map[string]bool{}
	for i, r := range noderpc.Each(ctx, noderpc.Fanout[string]{Nodes: nodes, Timeout: askTime}, ask) {
		if r.Err != nil {
			continue
		}
		ids := r.Value.Permanent
		if nodes[i] < nodeID {
			ids = slices.Concat(ids, r.Value.Collectable)
		}
		for _, id := range ids {
			held[id] = true
		}
	}
	return held
}

// imageSet holds the results of imageKey.
type imageSet map[string]bool

// keptImages returns the images of all revisions of services, stacks and releases.
func keptImages(v *state.View) imageSet {
	set := imageSet{}
	query.EachKeptSpec(v, set.add)
	delete(set, "")
	return set
}

func (set imageSet) add(s api.ServiceSpec) {
	for _, key := range keysOfSpec(s) {
		set[key] = true
	}
}

func (set imageSet) has(img assignment.Image) bool {
	return slices.ContainsFunc(keysOfImage(img), func(key string) bool { return set[key] })
}

func keysOfSpec(s api.ServiceSpec) []string {
	run := query.Deref(s.Run)
	keys := []string{imageKey(cmp.Or(run.ImageID, query.Deref(s.TaskTemplate.ContainerSpec).Image))}
	for _, c := range slices.Concat(run.InitContainers, run.Sidecars) {
		keys = append(keys, imageKey(c.Spec.Image))
	}
	return keys
}

func keysOfImage(img assignment.Image) (keys []string) {
	shortID := fmt.Sprintf("%.12s", strings.TrimPrefix(img.ID, "sha256:"))
	for _, ref := range append([]string{img.ID, shortID, img.BuiltID}, img.Names...) {
		if ref != "" {
			keys = append(keys, imageKey(ref))
		}
	}
	return keys
}

// imageKey returns the digest or ID in a reference, or else its full name with a tag.
func imageKey(ref string) string {
	parsed, _ := reference.ParseAnyReference(ref) // nil if it is invalid
	switch r := parsed.(type) {
	case reference.Digested:
		return r.Digest().String()
	case reference.Named:
		return reference.TagNameOnly(r).String()
	}
	return ref
}
