package control

import (
	"cmp"
	"slices"

	"shoal/api/notify"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const maxDestinations = 20

// PlanDestination adds a destination for notifications.
func PlanDestination(v *state.View, spec notify.Spec) ([]state.Change, error) {
	switch {
	case v.Destination(spec.Name) != nil:
		return nil, apierr.Conflict(`destination %s already exists: use another name, or run "shoal notify rm %[1]s"`, spec.Name)
	case len(slices.Collect(v.Destinations())) >= maxDestinations:
		return nil, apierr.Conflict(`a cluster can have at most %d destinations: remove one with "shoal notify rm"`, maxDestinations)
	}
	spec.Delay = cmp.Or(spec.Delay, notify.DefaultDelay)
	return []state.Change{state.Put(&state.Destination{Spec: spec})}, nil
}

// PlanDestinationRemoval removes a destination.
func PlanDestinationRemoval(v *state.View, name string) ([]state.Change, error) {
	if _, err := query.FindDestination(v, name); err != nil {
		return nil, err
	}
	return []state.Change{state.Delete(state.KindDestination, name)}, nil
}
