package stack

import (
	"slices"

	"shoal/api/ingress"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
)

// checkSpec applies the rules of the managers that do not depend on the state of a cluster.
func checkSpec(name string, spec *stackspec.Spec) error {
	if err := checkAsManager(name, spec); err != nil {
		return err
	}
	var faults apierr.List
	for _, claim := range spec.Claims {
		if claim.Backup == nil {
			continue
		}
		if err := claim.Backup.Validate(); err != nil {
			faults.Add("volume", claim.Name, apierr.At("Backup", apierr.Invalid("%v", err)))
		}
	}
	addDuplicateRoutes(&faults, spec.Services)
	return faults.Err()
}

func addDuplicateRoutes(faults *apierr.List, services []stackspec.Service) {
	var routes []ingress.Route
	var owners []string // of routes, by index
	for _, s := range services {
		labeled, _ := ingress.FromLabels(s.Labels) // a service may keep an invalid label that it already has
		for _, r := range slices.Concat(s.Routes, labeled) {
			if r.Optional { // a deploy skips it
				continue
			}
			if i := slices.IndexFunc(routes, r.Duplicates); i >= 0 {
				err := apierr.Invalid("invalid route %s: service %s has it already: use another host or path, or give both a weight", r.Match(), owners[i])
				faults.Add("service", s.Name, apierr.At("Routes", err))
			}
			routes = append(routes, r)
			owners = append(owners, s.Name)
		}
	}
}
