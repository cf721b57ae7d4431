package query

import (
	"slices"

	"shoal/api/appspec"
	"shoal/raftstore/state"
)

// IsRollback reports whether changes roll a service, a stack or a release back.
func IsRollback(v *state.View, changes []state.Change) bool {
	return slices.ContainsFunc(changes, func(c state.Change) bool { return startsRollback(v, c) })
}

func startsRollback(v *state.View, c state.Change) bool {
	switch o := c.Object().(type) {
	case *state.Revision:
		return o.RollbackTo != 0 && v.Revision(o.ServiceID, o.Number) == nil
	case *state.StackRevision:
		return o.RollbackTo != 0 && v.StackRevision(o.Stack, o.Number) == nil
	case *state.Release:
		return o.Operation.Type == appspec.OpRollback
	}
	return false
}
