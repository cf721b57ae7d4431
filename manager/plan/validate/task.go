package validate

import (
	"cmp"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/internal/text/constraint"
	"shoal/manager/plan/query"
)

const (
	minNanoCPUs = 1e6     // 0.001 CPU
	minMemory   = 4 << 20 // what an engine needs to start a container
)

func itoa(i int) string { return strconv.Itoa(i) }

func validateTask(spec *swarm.ServiceSpec) error {
	t := spec.TaskTemplate
	return cmp.Or(
		apierr.At("Resources", validateResources(t.Resources)),
		apierr.At("RestartPolicy", validateRestart(t.RestartPolicy)),
		apierr.At("Placement", validatePlacement(t.Placement)),
		apierr.At("ContainerSpec", validateContainer(spec)),
	)
}

func validateResources(r *swarm.ResourceRequirements) error {
	if r == nil {
		return nil
	}
	if l := r.Limits; l != nil {
		if err := validateAmounts("Resources.Limits", l.NanoCPUs, l.MemoryBytes); err != nil {
			return apierr.At("Limits", err)
		}
	}
	if r.Reservations == nil {
		return nil
	}
	return apierr.At("Reservations", cmp.Or(
		validateAmounts("Resources.Reservations", r.Reservations.NanoCPUs, r.Reservations.MemoryBytes),
		validateGeneric(r.Reservations.GenericResources),
	))
}

func validateAmounts(field string, nanoCPUs, memory int64) error {
	if nanoCPUs != 0 && nanoCPUs < minNanoCPUs {
		return apierr.RPCInvalid("invalid cpu value %g: Must be at least 0.001 (%s.NanoCPUs)", float64(nanoCPUs)/1e9, field)
	}
	if memory != 0 && memory < minMemory {
		return apierr.RPCInvalid("invalid memory value %d: Must be at least 4MiB (%s.MemoryBytes)", memory, field)
	}
	return nil
}

func validateGeneric(resources []swarm.GenericResource) error {
	seen := map[string]bool{}
	for i, g := range resources {
		field := "Resources.Reservations.GenericResources[" + itoa(i) + "]"
		d, named := g.DiscreteResourceSpec, g.NamedResourceSpec
		switch {
		case named != nil && d != nil:
			return apierr.RPCInvalid("%s: set either NamedResourceSpec or DiscreteResourceSpec", field)
		case named != nil && (named.Kind == "" || named.Value == ""):
			return apierr.RPCInvalid("%s: a NamedResourceSpec requires a Kind and a Value", field)
		case named != nil:
			continue
		case d == nil || d.Kind == "":
			return apierr.RPCInvalid("%s: a DiscreteResourceSpec with a Kind is missing", field)
		case d.Value <= 0:
			return apierr.RPCInvalid("%s: invalid value %d of %s: must be at least 1", field, d.Value, d.Kind)
		case seen[d.Kind]:
			return apierr.RPCInvalid("%s: %s is requested twice", field, d.Kind)
		}
		seen[d.Kind] = true
	}
	return nil
}

func validateRestart(p *swarm.RestartPolicy) error {
	switch {
	case p == nil:
		return nil
	case query.Deref(p.Delay) < 0:
		return apierr.RPCInvalid("TaskSpec: restart-delay cannot be negative")
	case query.Deref(p.Window) < 0:
		return apierr.RPCInvalid("TaskSpec: restart-window cannot be negative")
	}
	return nil
}

// validatePlacement: a constraint that cannot be read has no kind in Swarm, so
// it is answered with status 500.
func validatePlacement(p *swarm.Placement) error {
	if p == nil {
		return nil
	}
	if _, err := constraint.Parse(p.Constraints); err != nil {
		return apierr.At("Constraints", apierr.RpcUnknown("%s", err))
	}
	for i, preference := range p.Preferences {
		field := "Placement.Preferences[" + itoa(i) + "].Spread"
		if preference.Spread == nil {
			return invalid("Preferences", "%s: missing; spread is the only supported strategy", field)
		}
	}
	return nil
}

// validDuration: the engine takes 0 for unset, and counts in milliseconds.
func validDuration(d time.Duration) bool { return d == 0 || d >= time.Millisecond }
