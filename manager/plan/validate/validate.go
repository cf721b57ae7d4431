// Package validate checks specs and makes them canonical, independently of the
// cluster state. Checks that need the state are part of the plans in manager/plan/control.
package validate

import (
	"cmp"
	"slices"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// CheckSpec checks the spec of a new service and makes it canonical.
func CheckSpec(s *api.ServiceSpec) error {
	if err := checkWithoutRun(s); err != nil {
		return err
	}
	s.Run = CanonicalRun(s.Run)
	DefaultDriverNetwork(s.Run, &s.ServiceSpec)
	return Run(s.Run, &s.ServiceSpec)
}

// checkWithoutRun checks Docker's part of a spec and the settings, and makes them canonical.
func checkWithoutRun(s *api.ServiceSpec) error {
	canonical(&s.ServiceSpec)
	var autoscaleErr, dependencyErr error
	if !s.Autoscale.IsZero() {
		autoscaleErr = Policy(s.Autoscale)
	}
	s.DependsOn, dependencyErr = canonicalDependencies(s.DependsOn)
	return cmp.Or(
		validateService(&s.ServiceSpec),
		apierr.At("Job", checkJobPolicy(s)),
		apierr.At("Rebalance", validateRebalance((*state.Rebalance)(s.Rebalance))),
		apierr.At("Scheduling", checkScheduling(s.Scheduling)),
		apierr.At("Endpoints", validateNamedEndpoints(s.Endpoints)),
		apierr.At("NetworkPolicy", checkNetworkPolicy(s.NetworkPolicy)),
		apierr.At("Routes", checkRoutes(s)),
		checkStrategy(s.Strategy),
		apierr.At("Traffic", checkTraffic(s)),
		apierr.At("ImageUpdate", checkImageUpdate(s)),
		apierr.At("Autoscale", autoscaleErr),
		apierr.At("DependsOn", dependencyErr),
	)
}

// invalid returns Swarm's InvalidArgument error about a field of the value being checked.
func invalid(field, format string, args ...any) error {
	return apierr.At(field, apierr.RPCInvalid(format, args...))
}

// validateRebalance checks a setting of a service or the cluster. Empty takes it
// back.
func validateRebalance(given *state.Rebalance) error {
	if given != nil && *given != "" && !slices.Contains(state.Rebalances(), *given) {
		return apierr.Invalid("invalid Rebalance: %q: allowed values are %q", *given, state.Rebalances())
	}
	return nil
}

// CheckSpecUpdate checks the spec of a service update and makes it canonical. Run
// is checked by the plan, because an update without it keeps the stored one.
func CheckSpecUpdate(s *api.ServiceSpec) error {
	// Swarm draws a new name for a nameless spec and then refuses the renaming.
	if s.Name == "" {
		return apierr.RPCUnimplemented("renaming services is not supported")
	}
	return checkWithoutRun(s)
}

// CheckStackName checks the name of a stack: services and networks begin with it.
func CheckStackName(name string) error {
	if name == "" || len(name) > maxServiceName || !isServiceName(name) {
		return apierr.Invalid("invalid stack name %q: use up to %d letters, digits, '-' and '_', starting and ending with a letter or digit", name, maxServiceName)
	}
	return nil
}
