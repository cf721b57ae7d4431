package migrate

import (
	"slices"

	"shoal/api/ingress"
	"shoal/raftstore/state"
)

// readsBasicLabels reports whether the routes of a cluster come from the translator of version 1.0.0.
func readsBasicLabels(v *state.View) bool {
	settings := v.Cluster().Routing
	return settings.TraefikLabels && settings.TraefikMode != ingress.TraefikFull
}

// traefikRoutes makes ordinary routes of the active ones that the basic mode has translated. They then stay
// as they are until the service is deployed from its files again.
func traefikRoutes(v *state.View) (changes []state.Change) {
	if !readsBasicLabels(v) {
		return nil
	}
	for s := range v.ServicesRouted() {
		labeled, _ := ingress.FromLabels(s.Spec.Labels) // an invalid label has no active route
		declared := slices.Concat(s.Routes, labeled)
		translated := slices.DeleteFunc(slices.Clone(s.ActiveRoutes), func(r ingress.Route) bool {
			isDerived := r.Preview || r.IsRefusal()
			return !r.Optional || isDerived || slices.ContainsFunc(declared, r.Duplicates)
		})
		if len(translated) == 0 {
			continue
		}
		next := *s
		next.Routes = slices.Concat(s.Routes, translated)
		changes = append(changes, state.Put(&next))
	}
	return changes
}

// traefikMode follows traefikRoutes. It changes no active route.
func traefikMode(v *state.View) []state.Change {
	mode := v.Cluster().Routing.TraefikMode
	isOtherMode := mode != "" && mode != ingress.TraefikFull
	if !readsBasicLabels(v) && !isOtherMode {
		return nil
	}
	next := *v.Cluster()
	next.Routing.TraefikMode = ingress.TraefikFull
	return []state.Change{state.Put(&next)}
}
