package control

import (
	"slices"
	"time"

	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// ImageRetention is how long the record of a built image lasts at least, so that a deploy can follow a build.
const ImageRetention = 24 * time.Hour

// ImageOwner says that an image was built or uploaded for a stack.
type ImageOwner struct {
	ID    string   `json:"id"`
	Stack string   `json:"stack"`
	Names []string `json:"names"` // as NAME:TAG
}

// IsRecorded reports whether the state has the owner and all names.
func (o ImageOwner) IsRecorded(v *state.View) bool {
	old := query.Deref(v.BuiltImage(o.ID))
	isNew := func(name string) bool { return !slices.Contains(old.Names, name) }
	return slices.Contains(old.Stacks, o.Stack) && !slices.ContainsFunc(o.Names, isNew)
}

// PlanImageOwner records the owner of an image.
func PlanImageOwner(v *state.View, owner ImageOwner, now time.Time) []state.Change {
	old := query.Deref(v.BuiltImage(owner.ID))
	if owner.IsRecorded(v) && now.Sub(old.UpdatedAt) < ImageRetention/2 {
		return nil
	}
	next := &state.BuiltImage{ID: owner.ID, Stacks: query.Union(old.Stacks, []string{owner.Stack}), Names: query.Union(old.Names, owner.Names)}
	return []state.Change{state.Put(next)}
}
