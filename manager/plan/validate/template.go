package validate

import (
	"strings"
	"unicode"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/tasktemplate"
	"shoal/internal/apierr"
)

func dummyScope(spec *swarm.ServiceSpec) tasktemplate.Scope {
	var s tasktemplate.Scope
	s.Service.ID, s.Service.Name, s.Service.Labels = "serviceid", spec.Name, spec.Labels
	s.Node.ID, s.Node.Hostname = "nodeid", "nodename"
	s.Node.Platform = swarm.Platform{Architecture: "x86_64", OS: "linux"}
	s.Task.ID, s.Task.Name, s.Task.Slot = "taskid", spec.Name+".1.taskid", "1"
	return s
}

func isTemplate(s string) bool { return strings.Contains(s, "{{") }

// validateTemplates expands every field that may hold a template.
func validateTemplates(spec *swarm.ServiceSpec) error {
	c, err := dummyScope(spec).ExpandSpec(spec.TaskTemplate.ContainerSpec)
	if err != nil && apierr.Field(err) != "Hostname" {
		return invalid(apierr.Field(err), "%v; templates can use .Service, .Node and .Task; write %s for a literal {{", err, tasktemplate.LiteralBraces)
	}
	if err != nil {
		return invalid(apierr.Field(err), "%v", err)
	}
	if len(c.Hostname) > 64 || strings.ContainsFunc(c.Hostname, unicode.IsControl) { // the engine writes it to /etc/hosts
		return invalid("Hostname", "ContainerSpec: invalid Hostname %q: use at most 64 bytes and no control characters", c.Hostname)
	}
	return nil
}

// isHostname: the kernel takes 64 bytes.
func isHostname(s string) bool {
	return len(s) <= 64 && Every(s, func(c byte) bool { return IsAlphanumeric(c) || c == '-' || c == '_' || c == '.' })
}
