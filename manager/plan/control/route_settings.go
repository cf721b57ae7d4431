package control

import (
	"cmp"
	"slices"

	"shoal/api/ingress"
	"shoal/internal/apierr"
	"shoal/manager/dnschallenge"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// PlanRouteSettings replaces the settings for routes, and updates the routes that depend on them.
func PlanRouteSettings(v *state.View, to ingress.StoredSettings) ([]state.Change, error) {
	if v.Cluster() == nil {
		return nil, apierr.NoCluster()
	}
	cluster := *v.Cluster()
	if to.Version != cluster.Version.Index {
		return nil, apierr.OutOfSequence()
	}
	cluster.Routing = to.Settings
	if cluster.Routing.TraefikLabels {
		cluster.Routing.TraefikMode = ingress.TraefikFull
	}
	changes, draft := []state.Change{state.Put(&cluster)}, state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return nil, err
	}
	if len(draft.View().IngressNodes()) == 0 {
		return nil, apierr.Invalid("invalid Nodes: no node meets %q: label the nodes first", to.Settings.Nodes)
	}
	for s := range v.ServicesRouted() {
		if err := checkPortsFree(draft.View(), s); err != nil {
			return nil, apierr.Conflict("%v", err)
		}
	}
	before := v.RouteSettings()
	after := draft.View().RouteSettings()
	if err := cmp.Or(checkDNSSettings(draft.View(), before), checkShared(v, draft.View())); err != nil {
		return nil, err
	}
	affectsLabels := after.TraefikLabels != before.TraefikLabels || after.TraefikOptIn != before.TraefikOptIn
	affectsSkipped := after.DNS.Provider != before.DNS.Provider || !state.SameJSON(after.Shared, before.Shared)
	if !affectsLabels && !affectsSkipped {
		return changes, nil
	}
	isAffected := func(s *state.Service) bool { return affectsLabels || dependsOnSettings(draft.View(), s) }
	updates, err := resolveRoutesOf(draft, draft.View().Services(), isAffected)
	return append(changes, updates...), err
}

func checkDNSSettings(v *state.View, before ingress.Settings) error {
	dns := v.RouteSettings().DNS
	if dns == before.DNS {
		return nil
	}
	if dns.Provider != "" {
		_, err := dnschallenge.New(v, dns, nil)
		if err != nil {
			return apierr.Invalid("invalid DNS: %v", err)
		}
		return nil
	}
	for s := range v.ServicesRouted() {
		if i := slices.IndexFunc(s.ActiveRoutes, ingress.Route.NeedsDNSChallenge); i >= 0 {
			return apierr.Conflict("route %s of service %s needs the DNS provider: change its tls first", s.ActiveRoutes[i].Match(), s.Spec.Name)
		}
	}
	return nil
}

// checkDNSSecretAfter refuses credentials that the DNS provider cannot read.
func checkDNSSecretAfter(v *state.View, secretID string, changes []state.Change) error {
	dns := v.RouteSettings().DNS
	if secret := v.SecretByName(dns.Secret); secret == nil || secret.ID != secretID {
		return nil
	}
	draft := state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return err
	}
	if _, err := dnschallenge.New(draft.View(), dns, nil); err != nil {
		return apierr.Invalid("the DNS provider cannot use the new value: %v", err)
	}
	return nil
}

// dependsOnSettings reports whether s asks for a route that needs the cluster's shared options or its DNS provider.
func dependsOnSettings(v *state.View, s *state.Service) bool {
	needsSettings := func(r ingress.Route) bool { return len(r.Use) > 0 || r.NeedsDNSChallenge() }
	return query.RoutesDependOnStack(s) || slices.ContainsFunc(query.OwnRoutes(v, s), needsSettings)
}

// PreviewRouteSettings returns what PlanRouteSettings would change in the routes.
func PreviewRouteSettings(v *state.View, to ingress.StoredSettings) (ingress.SettingsPlan, error) {
	plan := ingress.SettingsPlan{Added: map[string][]ingress.Route{}, Removed: map[string][]ingress.Route{}}
	changes, err := PlanRouteSettings(v, to)
	if err != nil {
		return plan, err
	}
	draft := state.NewDraft(v)
	if err := draft.Add(changes); err != nil {
		return plan, err
	}
	for s := range draft.View().Services() {
		had := v.Service(s.ID).ActiveRoutes
		if added := withoutRoutes(s.ActiveRoutes, had); len(added) > 0 {
			plan.Added[s.Spec.Name] = added
		}
		if removed := withoutRoutes(had, s.ActiveRoutes); len(removed) > 0 {
			plan.Removed[s.Spec.Name] = removed
		}
		for _, reason := range SkippedRoutes(draft.View(), s) {
			plan.Warnings = append(plan.Warnings, "service "+s.Spec.Name+": "+reason)
		}
	}
	return plan, nil
}
