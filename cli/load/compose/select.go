package compose

import (
	"fmt"
	"slices"
	"strings"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/build"
)

// Select reduces a project to the services with these keys and their builds. stored are the stack's inputs, if it has any.
func (p *Project) Select(keys []string, stored *stackspec.Inputs) error {
	var known []string
	for _, s := range p.Spec.Services {
		known = append(known, strings.TrimPrefix(s.Name, p.Name+"_"))
	}
	for _, key := range keys {
		if !slices.Contains(known, key) {
			return fmt.Errorf("--service %s: the files define no such service, or its profile is not enabled: use one of %s", key, strings.Join(known, ", "))
		}
	}
	p.Spec.Services = slices.DeleteFunc(p.Spec.Services, func(s stackspec.Service) bool {
		return !slices.Contains(keys, strings.TrimPrefix(s.Name, p.Name+"_"))
	})
	p.Builds = slices.DeleteFunc(p.Builds, func(b build.Image) bool {
		return !slices.ContainsFunc(p.Spec.Services, func(s stackspec.Service) bool { return runsImage(s, b.Name) })
	})
	p.Record.NeedsCheckout = true // the other services do not run these files yet
	if stored != nil {            // so that the next whole deploy removes those that have left them
		p.Record.Services = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.Record.Services, stored.Services))))
	}
	return nil
}

func runsImage(s stackspec.Service, image string) bool {
	isMatch := func(c runspec.Container) bool { return c.Spec.Image == image }
	isInOther := s.Run != nil && slices.ContainsFunc(slices.Concat(s.Run.InitContainers, s.Run.Sidecars), isMatch)
	return s.TaskTemplate.ContainerSpec.Image == image || isInOther
}
