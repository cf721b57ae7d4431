package validate

import (
	"cmp"
	"slices"
	"strings"

	"shoal/api"
	"shoal/internal/apierr"
)

// canonicalDependencies checks what a service is to depend on and sorts it. nil,
// which says nothing of it, stays nil. There need not be such services yet: what
// depends on them waits.
func canonicalDependencies(given []api.Dependency) ([]api.Dependency, error) {
	out := slices.Clone(given)
	for i := range out {
		d := &out[i]
		d.Condition = cmp.Or(d.Condition, api.Started)
		switch {
		case d.Service == "" || !isServiceName(d.Service):
			return nil, apierr.Invalid("invalid DependsOn[%d].Service: %q: must be a service name", i, d.Service)
		case !slices.Contains(conditions(), d.Condition):
			return nil, apierr.Invalid("invalid DependsOn[%d].Condition: %q: allowed values are %q", i, d.Condition, conditions())
		}
	}
	slices.SortFunc(out, func(a, b api.Dependency) int {
		return strings.Compare(strings.ToLower(a.Service), strings.ToLower(b.Service))
	})
	for i := 1; i < len(out); i++ {
		if strings.EqualFold(out[i-1].Service, out[i].Service) {
			return nil, apierr.Invalid("invalid DependsOn: service %s is listed twice: specify one condition", out[i].Service)
		}
	}
	return out, nil
}

func conditions() []string {
	return []string{api.Started, api.Healthy, api.Completed}
}

// CheckCycle refuses dependencies that lead from a service back to itself: none
// of them would ever start. of tells those of any service.
func CheckCycle(name string, of func(name string) []api.Dependency) error {
	cycle := FindCycle(name, func(name string) (names []string) {
		for _, d := range of(name) {
			names = append(names, d.Service)
		}
		return names
	})
	if cycle != nil {
		return apierr.At("DependsOn",
			apierr.Invalid("invalid DependsOn: dependency cycle: %s; remove one of these dependencies", strings.Join(cycle, " -> ")))
	}
	return nil
}

// FindCycle returns a path of references from a service back to itself, or nil.
func FindCycle(name string, references func(name string) []string) []string {
	seen := map[string]bool{}
	var visit func(path []string) []string
	visit = func(path []string) []string {
		for _, other := range references(path[len(path)-1]) {
			next := append(slices.Clip(path), other)
			if strings.EqualFold(other, name) {
				return next
			}
			if key := strings.ToLower(other); !seen[key] {
				seen[key] = true
				if cycle := visit(next); cycle != nil {
					return cycle
				}
			}
		}
		return nil
	}
	return visit([]string{name})
}
