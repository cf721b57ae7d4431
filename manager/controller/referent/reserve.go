package referent

import (
	"slices"

	"shoal/manager/plan/reference"
	"shoal/raftstore/state"
)

// Reserving returns a plan that also reserves the names that its changes refer to. The controller
// would miss a reference that ends before its next round, although a rollback can restore it.
func Reserving(plan func(*state.View) ([]state.Change, error)) func(*state.View) ([]state.Change, error) {
	return func(v *state.View) ([]state.Change, error) {
		changes, err := plan(v)
		if err != nil || !slices.ContainsFunc(changes, func(c state.Change) bool { return addsReference(v, c) }) {
			return changes, err
		}
		draft := state.NewDraft(v)
		if err := draft.Add(changes); err != nil {
			return nil, err
		}
		return slices.Concat(changes, planReservations(draft.View())), nil
	}
}

func addsReference(v *state.View, c state.Change) bool {
	switch o := c.Object().(type) {
	case *state.Service:
		before := reference.OfService(v.Service(o.ID))
		isNew := func(r reference.Reference) bool {
			return !slices.ContainsFunc(before, func(old reference.Reference) bool { return old.Key() == r.Key() })
		}
		return slices.ContainsFunc(reference.OfService(o), isNew)
	case *state.Cluster, *state.VolumeClass, *state.BackupRepository, *state.GitSource:
		return true
	}
	return false
}
