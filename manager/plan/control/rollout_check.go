package control

import (
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/rollout"
	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// checkStrategy refuses a canary or blue-green strategy that does not suit the service, or this update of it.
func (a *admission) checkStrategy() error {
	if err := a.checkStrategyLabels(); err != nil {
		return apierr.At("Labels", err)
	}
	strategy := a.view.UpdateStrategy(&a.Service)
	if strategy.IsZero() {
		return nil
	}
	problem := a.strategyProblem(strategy)
	if problem == "" {
		return nil
	}
	if a.Strategy == nil {
		return apierr.At("Labels", apierr.Invalid("invalid label shoal.%s: %s", strategy.Name(), problem))
	}
	return apierr.At(strategy.Field(), apierr.Invalid("invalid %s: %s", strategy.Field(), problem))
}

func (a *admission) checkStrategyLabels() error {
	labeled, err := rollout.FromLabels(a.Spec.Labels)
	if err != nil {
		_, before := rollout.FromLabels(query.Deref(a.old).Spec.Labels)
		if before != nil || a.OneOff != nil {
			return nil // an earlier release has accepted it
		}
		return apierr.Invalid("%v", err)
	}
	if !labeled.IsZero() && a.Strategy != nil && !state.SameJSON(&labeled, a.Strategy) {
		return apierr.Invalid("label shoal.%s conflicts with --update-%s or x-%[2]s: remove one of them", labeled.Name(), a.Strategy.Name())
	}
	return nil
}

func (a *admission) strategyProblem(strategy rollout.Strategy) string {
	if cause := singleVersion(a.view, &a.Spec, a.Run); cause != "" {
		return fmt.Sprintf("two versions cannot run at once with %s: remove that, or the %s setting", cause, strategy.Name())
	}
	switch {
	case query.Deref(a.Scheduling).Recreate:
		return "x-recreate stops the old version first: remove one of the two"
	case query.Deref(strategy.BlueGreen).Preview != "" && !query.Proxied(&a.Service):
		return "preview: the service has no route to copy: add x-route or --route, or remove the preview"
	case a.old == nil || a.rolloutEffect(a.view, a.old) != startsRollout:
		return ""
	}
	if cause := a.breaksOldTasks(); cause != "" {
		return fmt.Sprintf("the old tasks must keep serving, but %s: make this change without the %s setting, and then add it", cause, strategy.Name())
	}
	return ""
}

// singleVersion names what keeps a spec from having two tasks in a slot, or returns "".
func singleVersion(v *state.View, spec *swarm.ServiceSpec, run *runspec.Spec) string {
	hostMode := func(p swarm.PortConfig) bool { return p.PublishMode == swarm.PortConfigPublishModeHost }
	switch volume := binding.Exclusive(v, spec); {
	case spec.Mode.Replicated == nil:
		return "the mode " + query.ModeName(spec.Mode)
	case query.Deref(run).Identity != "":
		return "stable identities (x-identity)"
	case volume != "":
		return "the single-writer volume " + volume
	case slices.ContainsFunc(query.Deref(spec.EndpointSpec).Ports, hostMode):
		return "ports in host mode"
	case run.Exclusive() != "":
		return "the fixed address " + run.Exclusive()
	case !state.Routable(spec):
		return "the network " + spec.TaskTemplate.Networks[0].Target
	}
	return ""
}

// breaksOldTasks names a change that would cut off the old set, because ports, routes and addresses belong to the service.
func (a *admission) breaksOldTasks() string {
	active := activeRevision(a.view, a.old)
	if cause := singleVersion(a.view, &active.Spec, active.Run); cause != "" {
		return "they have " + cause
	}
	for _, id := range state.OverlaysOf(&active.Spec) {
		if !slices.Contains(state.OverlaysOf(&a.Spec), id) {
			return "the update removes their network " + query.Deref(a.view.Network(id)).Spec.Name
		}
	}
	for _, was := range a.old.Endpoint.Ports {
		kept := func(p swarm.PortConfig) bool {
			return p.Protocol == was.Protocol && p.PublishedPort == was.PublishedPort && p.TargetPort == was.TargetPort
		}
		if !slices.ContainsFunc(a.Endpoint.Ports, kept) {
			return fmt.Sprintf("the update changes their published port %d", was.PublishedPort)
		}
	}
	for _, was := range a.old.ActiveRoutes {
		matches := func(r ingress.Route) bool { return r.Match() == was.Match() }
		kept := func(r ingress.Route) bool { return matches(r) && r.Port == was.Port && r.Protocol == was.Protocol }
		if slices.ContainsFunc(a.ActiveRoutes, matches) && !slices.ContainsFunc(a.ActiveRoutes, kept) {
			return "the update changes the port or protocol of their route " + was.Match()
		}
	}
	return ""
}

// strategyWarnings says where a strategy does less than a user may expect.
func strategyWarnings(v *state.View, spec *api.ServiceSpec) (warnings []string) {
	warn := func(text string) { warnings = append(warnings, "service "+spec.Name+": "+text) }
	labeled, err := rollout.FromLabels(spec.Labels)
	if err != nil {
		warn(err.Error())
	}
	if labeled.Canary == nil && query.Deref(spec.Strategy).Canary == nil {
		return warnings
	}
	s := query.Deref(v.ServiceByName(spec.Name))
	s.Spec = spec.ServiceSpec
	s.SetSettings(spec.Settings)
	s.ActiveRoutes, _, _ = query.WantedRoutes(v, &s) // admission reports the error
	if !query.Proxied(&s) {
		warn("without a route, the errors and latency of its canary are not measured; only a failed task aborts it")
	}
	return warnings
}
