// Package referent follows the objects that settings refer to by name. It owns state.Reservation and Service.AuthPorts.
package referent

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/manager/plan/reference"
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
	case *state.Stack:
		return e.New == nil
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
	return append(planReservations(v), planAuthPorts(v)...)
}

func planReservations(v *state.View) (changes []state.Change) {
	wanted := wantedReservations(v)
	for stored := range v.Reservations() {
		if wanted[stored.Name] == nil {
			changes = append(changes, state.Delete(state.KindReservation, stored.Name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		next := wanted[name]
		if stored := v.Reservation(name); stored == nil || stored.Stack != next.Stack || !slices.Equal(stored.Referrers, next.Referrers) {
			changes = append(changes, state.Put(next))
		}
	}
	return changes
}

// wantedReservations has the owner of each object that is referred to, or can be again after a rollback.
func wantedReservations(v *state.View) map[string]*state.Reservation {
	wanted := map[string]*state.Reservation{}
	keep := func(stored *state.Reservation) *state.Reservation {
		next := *stored
		next.Referrers = slices.DeleteFunc(slices.Clone(stored.Referrers), func(r state.Referrer) bool {
			return v.Service(r.ServiceID) == nil && (r.Stack == "" || !v.HasStack(r.Stack))
		})
		return &next
	}
	for stored := range v.Reservations() {
		if next := keep(stored); len(next.Referrers) > 0 {
			wanted[stored.Name] = next
		}
	}
	for _, r := range reference.All(v) {
		stack, exists := r.Owner(v)
		stored := v.Reservation(r.Key())
		isKeptByPrefix := stack != "" && r.IsWithin(stack) && strings.HasPrefix(r.Name, stack+"_")
		if isKeptByPrefix || (!exists && stored == nil) {
			continue
		}
		if wanted[r.Key()] == nil {
			wanted[r.Key()] = keep(cmp.Or(stored, &state.Reservation{Name: r.Key()}))
		}
		next := wanted[r.Key()]
		if exists {
			next.Stack = stack
		}
		if r.Service != nil && !slices.Contains(next.Referrers, referrerOf(r.Service)) {
			next.Referrers = append(next.Referrers, referrerOf(r.Service))
		}
	}
	return wanted
}

func referrerOf(s *state.Service) state.Referrer {
	if stack := s.Spec.Labels[stackspec.Label]; stack != "" {
		return state.Referrer{Stack: stack}
	}
	return state.Referrer{ServiceID: s.ID}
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
