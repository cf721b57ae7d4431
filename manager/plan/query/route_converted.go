package query

import (
	"fmt"
	"slices"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/manager/plan/traefik"
	"shoal/raftstore/state"
)

// An upgrade converts the routes of Traefik's former mode basic into ordinary ones, which the next deploy
// replaces with those of the labels. That mode served plain HTTP unless a router mentioned TLS.

// standsFor reports whether own may have been converted from the labels that now give translated.
func standsFor(own, translated ingress.Route) bool {
	return own.Optional && own.Port == translated.Port && own.Duplicates(translated)
}

// withoutConverted leaves out the routes that an upgrade has made of the same labels, so that s does not have them twice.
func withoutConverted(translated []ingress.Route, s *state.Service) []ingress.Route {
	return slices.DeleteFunc(translated, func(r ingress.Route) bool {
		return !r.Restricts() && slices.ContainsFunc(s.Routes, func(own ingress.Route) bool { return standsFor(own, r) })
	})
}

// convertedRoutes returns those in the setting of s that come from its labels, and not from its stack's files.
func convertedRoutes(v *state.View, s *state.Service) (converted []ingress.Route) {
	if len(s.Routes) == 0 || !HasTraefikRouters(s) || !v.RouteSettings().TraefikLabels {
		return nil
	}
	translated, _ := traefikRoutes(v, s, slices.Concat(s.RouteOptions, v.RouteSettings().Shared))
	deployed := deployedRoutes(v, s)
	for _, own := range s.Routes {
		isOfLabels := slices.ContainsFunc(translated, func(r ingress.Route) bool { return standsFor(own, r) })
		if isOfLabels && !slices.ContainsFunc(deployed, own.Duplicates) {
			converted = append(converted, own)
		}
	}
	return converted
}

// deployedRoutes returns those of s in the current revision of its stack.
func deployedRoutes(v *state.View, s *state.Service) []ingress.Route {
	stack := s.Spec.Labels[stackspec.Label]
	for _, deployed := range Deref(v.StackRevision(stack, Deref(v.Stack(stack)).Revision)).Spec.Services {
		if deployed.Name == s.Spec.Name {
			return deployed.Routes
		}
	}
	return nil
}

// keepingHTTP leaves the translated routes on HTTP that are active there although the stored labels give HTTPS too.
// A site may have no public name, or be behind a proxy that ends TLS, so it moves only once one of its routers asks for that.
func keepingHTTP(v *state.View, s *state.Service, translated []ingress.Route, shared []ingress.SharedOptions) []ingress.Route {
	stored := v.Service(s.ID)
	for i, r := range translated {
		isPlain := func(o ingress.Route) bool {
			isRefusal := o.Respond != 0 // it needs no certificate, whatever the site has
			return o.Optional && o.TLS == ingress.TLSOff && !isRefusal && o.Match() == r.Match()
		}
		isSecure := func(o ingress.Route) bool { return o.TLS != ingress.TLSOff && o.Match() == r.Match() }
		if stored == nil || !isSecure(r) || !slices.ContainsFunc(s.ActiveRoutes, isPlain) {
			continue
		}
		if before, _ := traefikRoutes(v, stored, shared); !slices.ContainsFunc(before, isSecure) {
			continue
		}
		source := traefikSource(v, s, shared)
		source.DefaultsToHTTP = true
		onHTTP, _ := traefik.Translate(source)
		if j := slices.IndexFunc(onHTTP, isPlain); j >= 0 {
			translated[i] = onHTTP[j]
		}
	}
	return translated
}

// ConversionWarnings names the routes that replace converted ones if s is stored with these active routes.
func ConversionWarnings(v *state.View, s *state.Service, active []ingress.Route) (warnings []string) {
	stored := v.Service(s.ID)
	if stored == nil {
		return nil
	}
	for _, old := range convertedRoutes(v, stored) {
		i := slices.IndexFunc(active, old.Duplicates)
		if i < 0 || old.TLS != ingress.TLSOff || slices.ContainsFunc(s.Routes, old.Duplicates) {
			continue
		}
		outcome := "moves to HTTPS"
		if active[i].TLS == ingress.TLSOff {
			outcome = "stays on HTTP; for HTTPS, add the label traefik.http.routers.NAME.tls=true"
		}
		warnings = append(warnings, fmt.Sprintf("route %s now follows all of Traefik's labels, and %s", old.Match(), outcome))
	}
	return warnings
}
