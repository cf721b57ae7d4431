// Package validate checks specs and makes them canonical, independently of the
// cluster state. Checks that need the state are part of the plans in manager/control.
package validate

import (
	"slices"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// CheckSpec checks the spec of a new service and makes it canonical.
func CheckSpec(s *api.ServiceSpec) error {
	canonical(&s.ServiceSpec)
	if err := validateService(&s.ServiceSpec); err != nil {
		return err
	}
	if err := checkJobPolicy(s); err != nil {
		return err
	}
	s.Run = CanonicalRun(s.Run)
	if err := Run(s.Run, &s.ServiceSpec); err != nil {
		return err
	}
	return checkSettings(&s.Settings)
}

// checkSettings checks the settings of a service and makes them canonical.
func checkSettings(s *api.Settings) (err error) {
	if err := validateRebalance((*state.Rebalance)(s.Rebalance)); err != nil {
		return err
	}
	if err := checkScheduling(s.Scheduling); err != nil {
		return err
	}
	if err := validateNamedEndpoints(s.Endpoints); err != nil {
		return err
	}
	if !s.Autoscale.IsZero() {
		if err := Policy(s.Autoscale); err != nil {
			return err
		}
	}
	s.DependsOn, err = canonicalDependencies(s.DependsOn)
	return err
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
	if err := checkSettings(&s.Settings); err != nil {
		return err
	}
	canonical(&s.ServiceSpec)
	if err := checkJobPolicy(s); err != nil {
		return err
	}
	// Swarm draws a new name for a nameless spec and then refuses the renaming.
	if s.Name == "" {
		return apierr.RPCUnimplemented("renaming services is not supported")
	}
	return validateService(&s.ServiceSpec)
}

// CheckStackName checks the name of a stack: services and networks begin with it.
func CheckStackName(name string) error {
	if name == "" || len(name) > maxServiceName || !isServiceName(name) {
		return apierr.Invalid("invalid stack name %q: use up to %d letters, digits, '-' and '_', starting and ending with a letter or digit", name, maxServiceName)
	}
	return nil
}
