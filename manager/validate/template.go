package validate

import (
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/internal/tasktemplate"
)

type templateScope struct{ tasktemplate.Scope }

func dummyScope(spec *swarm.ServiceSpec) templateScope {
	var s templateScope
	s.Service.ID, s.Service.Name, s.Service.Labels = "serviceid", spec.Name, spec.Labels
	s.Node.ID, s.Node.Hostname = "nodeid", "nodename"
	s.Node.Platform = swarm.Platform{Architecture: "x86_64", OS: "linux"}
	s.Task.ID, s.Task.Name, s.Task.Slot = "taskid", spec.Name+".1.taskid", "1"
	return s
}

func isTemplate(s string) bool { return strings.Contains(s, "{{") }

// validateTemplates expands every field that may hold a template.
func validateTemplates(spec *swarm.ServiceSpec) error {
	c, scope := spec.TaskTemplate.ContainerSpec, dummyScope(spec)
	hostname, err := scope.Expand(c.Hostname)
	if err != nil {
		return apierr.RPCInvalid("expanding hostname failed: %v", err)
	}
	if !isHostname(hostname) {
		return apierr.RPCInvalid("ContainerSpec: invalid Hostname %q: at most 64 letters, digits, '-', '_' and '.' are allowed", hostname)
	}
	for _, kv := range c.Env {
		if _, err := scope.Expand(kv); err != nil {
			return apierr.RPCInvalid("expanding env failed: %v", err)
		}
	}
	for _, m := range c.Mounts {
		if err := scope.expandMount(m); err != nil {
			return apierr.RPCInvalid("expanding mounts failed: %v", err)
		}
	}
	return nil
}

// isHostname: the kernel takes 64 bytes.
func isHostname(s string) bool {
	return len(s) <= 64 && Every(s, func(c byte) bool { return IsAlphanumeric(c) || c == '-' || c == '_' || c == '.' })
}

func (s templateScope) expandMount(m mount.Mount) error {
	texts := []string{m.Source, m.Target}
	if o := m.VolumeOptions; o != nil {
		for _, v := range o.Labels {
			texts = append(texts, v)
		}
		if o.DriverConfig != nil {
			for _, v := range o.DriverConfig.Options {
				texts = append(texts, v)
			}
		}
	}
	for _, t := range texts {
		if _, err := s.Expand(t); err != nil {
			return err
		}
	}
	return nil
}
