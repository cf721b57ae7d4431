// Package referent follows the objects that settings refer to by name. It owns state.Reservation and Service.AuthPorts.
package referent

import (
	"context"
	"reflect"
	"slices"
	"time"

	"shoal/api/stackspec"
	"shoal/manager/controller"
	"shoal/manager/internal/rules/reference"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// Controller returns the controller. References are few and rarely change, so it plans all of them together.
func Controller(store controller.Store) controller.Controller {
	const everything = "references"
	return func(ctx context.Context) error {
		q := controller.Queue{
			Store: store, Kind: state.KindReservation, Pace: controller.Every(200 * time.Millisecond),
			All: func(_ *state.View, dirty map[string]bool) { dirty[everything] = true },
			Touched: func(_ *state.View, events []state.Event, dirty map[string]bool) {
				if slices.ContainsFunc(events, affectsReferences) {
					dirty[everything] = true
				}
			},
			Plan: func(v *state.View, _ string, _ time.Time) (controller.Result, error) {
				return controller.Result{Changes: Plan(v)}, nil
			},
		}
		return q.Run(ctx)
	}
}

func affectsReferences(e state.Event) bool {
	switch o := e.Object().(type) {
	case *state.Service:
		old, _ := e.Old.(*state.Service)
		return old == nil || e.New == nil || differs(old, o)
	case *state.Cluster, *state.Secret, *state.Config, *state.VolumeClass, *state.Disk, *state.BackupRepository, *state.GitSource:
		return true
	}
	return false
}

func differs(old, next *state.Service) bool {
	isSame := func(a, b reference.Reference) bool { return a.Key() == b.Key() }
	hasOtherSpec := old.Revision != next.Revision || old.Spec.Labels[stackspec.Label] != next.Spec.Labels[stackspec.Label]
	hasOtherPorts := !slices.Equal(old.AuthPorts, next.AuthPorts) || !reflect.DeepEqual(old.ActiveRoutes, next.ActiveRoutes)
	return hasOtherSpec || hasOtherPorts || !slices.EqualFunc(reference.OfService(old), reference.OfService(next), isSame)
}

// Plan returns the changes that the current references need.
func Plan(v *state.View) []state.Change {
	if !v.HasLevel(state.LevelReferences) {
		return nil
	}
	return append(planReservations(v), planAuthPorts(v)...)
}

// planReservations records the owner of each object that is referred to from outside its stack, for as long as that lasts.
func planReservations(v *state.View) (changes []state.Change) {
	isNeeded := map[string]bool{}
	for _, r := range reference.All(v) {
		stack, exists := r.Owner(v)
		isInternal := exists && r.IsWithin(stack)
		if isInternal || isNeeded[r.Key()] {
			continue
		}
		isNeeded[r.Key()] = true
		if stored := v.Reservation(r.Key()); exists && (stored == nil || stored.Stack != stack) {
			changes = append(changes, state.Put(&state.Reservation{Name: r.Key(), Stack: stack}))
		}
	}
	for stored := range v.Reservations() {
		if !isNeeded[stored.Key()] {
			changes = append(changes, state.Delete(state.KindReservation, stored.Key()))
		}
	}
	return changes
}

// planAuthPorts reads only active routes, whose gates admission has checked.
func planAuthPorts(v *state.View) (changes []state.Change) {
	wanted := map[string][]uint16{} // by service ID
	for s := range v.ServicesRouted() {
		for _, r := range s.ActiveRoutes {
			if gate := v.ServiceByName(r.ForwardAuth.Service); gate != nil && query.NeedsAuthPort(v, gate, r.ForwardAuth) {
				wanted[gate.ID] = append(wanted[gate.ID], r.ForwardAuth.Port)
			}
		}
	}
	for s := range v.Services() {
		slices.Sort(wanted[s.ID])
		if ports := slices.Compact(wanted[s.ID]); !slices.Equal(ports, s.AuthPorts) {
			next := *s
			next.AuthPorts = ports
			changes = append(changes, state.Put(&next))
		}
	}
	return changes
}
