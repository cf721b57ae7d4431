package api

import (
	"cmp"
	"slices"
	"strings"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// canonicalDependencies checks what a service is to depend on and sorts it. nil,
// which says nothing of it, stays nil. There need not be such services yet: what
// depends on them waits.
func canonicalDependencies(given []stackspec.Dependency) ([]stackspec.Dependency, error) {
	out := slices.Clone(given)
	for i := range out {
		d := &out[i]
		d.Condition = cmp.Or(d.Condition, stackspec.Started)
		switch {
		case d.Service == "" || !isServiceName(d.Service):
			return nil, invalid("invalid DependsOn[%d].Service: %q: must be a service name", i, d.Service)
		case !slices.Contains(conditions(), d.Condition):
			return nil, invalid("invalid DependsOn[%d].Condition: %q: allowed values are %q", i, d.Condition, conditions())
		}
	}
	slices.SortFunc(out, func(a, b stackspec.Dependency) int {
		return strings.Compare(strings.ToLower(a.Service), strings.ToLower(b.Service))
	})
	for i := 1; i < len(out); i++ {
		if strings.EqualFold(out[i-1].Service, out[i].Service) {
			return nil, invalid("invalid DependsOn: service %s is listed twice: specify one condition", out[i].Service)
		}
	}
	return out, nil
}

func conditions() []string {
	return []string{stackspec.Started, stackspec.Healthy, stackspec.Completed}
}

// checkSpec checks the spec of a new service and makes it canonical.
func checkSpec(s *api.ServiceSpec) error {
	canonical(&s.ServiceSpec)
	if err := validateService(&s.ServiceSpec); err != nil {
		return err
	}
	s.Run = canonicalRun(s.Run)
	if err := validateRun(s.Run, &s.ServiceSpec); err != nil {
		return err
	}
	return checkSettings(&s.Settings)
}

// checkSettings checks the settings of a service and makes them canonical.
func checkSettings(s *api.Settings) (err error) {
	if err := validateRebalance((*state.Rebalance)(s.Rebalance)); err != nil {
		return err
	}
	s.DependsOn, err = canonicalDependencies(s.DependsOn)
	return err
}

// applySettings gives s the settings that are not nil, unless they conflict with
// those of other services.
func applySettings(v *state.View, s *state.Service, given api.Settings) error {
	s.SetSettings(given)
	if given.DependsOn == nil {
		return nil
	}
	return checkCycle(s.Spec.Name, func(name string) []stackspec.Dependency {
		if strings.EqualFold(name, s.Spec.Name) {
			return s.DependsOn
		}
		if o := v.ServiceByName(name); o != nil {
			return o.DependsOn
		}
		return nil
	})
}

// checkCycle refuses dependencies that lead from a service back to itself: none
// of them would ever start. of tells those of any service.
func checkCycle(name string, of func(name string) []stackspec.Dependency) error {
	seen := map[string]bool{}
	var visit func(path []string) []string
	visit = func(path []string) []string {
		for _, d := range of(path[len(path)-1]) {
			next := append(slices.Clip(path), d.Service)
			if strings.EqualFold(d.Service, name) {
				return next
			}
			if key := strings.ToLower(d.Service); !seen[key] {
				seen[key] = true
				if cycle := visit(next); cycle != nil {
					return cycle
				}
			}
		}
		return nil
	}
	if cycle := visit([]string{name}); cycle != nil {
		return invalid("invalid DependsOn: dependency cycle: %s; remove one of these dependencies", strings.Join(cycle, " -> "))
	}
	return nil
}
