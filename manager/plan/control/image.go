package control

import (
	"slices"
	"time"

	"shoal/api"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// imageRetention is how long the record of a built image lasts if no revision has the image.
const imageRetention = 24 * time.Hour

// ImageOwner says that an image was built or uploaded for a stack.
type ImageOwner struct {
	ID    string   `json:"id"`
	Stack string   `json:"stack"`
	Names []string `json:"names"` // as NAME:TAG
}

// PlanImageOwner records the owner of an image, and deletes the records that have expired.
func PlanImageOwner(v *state.View, owner ImageOwner, now time.Time) (changes []state.Change) {
	old := query.Deref(v.BuiltImage(owner.ID))
	next := &state.BuiltImage{ID: owner.ID, Stacks: query.Union(old.Stacks, []string{owner.Stack}), Names: query.Union(old.Names, owner.Names)}
	isKnown := slices.Equal(old.Stacks, next.Stacks) && slices.Equal(old.Names, next.Names)
	if isKnown && now.Sub(old.UpdatedAt) < imageRetention/2 {
		return nil
	}
	isKept := map[string]bool{owner.ID: true}
	query.EachKeptSpec(v, func(s api.ServiceSpec) { isKept[query.Deref(s.Run).ImageID] = true })
	for image := range v.BuiltImages() {
		if !isKept[image.ID] && now.Sub(image.UpdatedAt) > imageRetention {
			changes = append(changes, state.Delete(state.KindBuiltImage, image.ID))
		}
	}
	return append(changes, state.Put(next))
}
