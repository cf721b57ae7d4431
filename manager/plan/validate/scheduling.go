package validate

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/rollout"
	"shoal/api/runspec"
	"shoal/api/schedspec"
	"shoal/internal/apierr"
	"shoal/internal/text/constraint"
)

// The limits of a scheduling policy.
const (
	maxRules            = 64 // of each list
	maxConstraintLength = 4096
	maxWeight           = 100
	maxUpdateRetries    = 100
	maxPartition        = 1_000_000
	maxHostname         = 63
)

var identityPattern = regexp.MustCompile(`^[a-zA-Z0-9][\w-]*$`)

// validateIdentity checks that each ordinal has a valid hostname.
func validateIdentity(r *runspec.Spec, spec *swarm.ServiceSpec) error {
	switch m := spec.Mode; {
	case r.Identity == "":
		return nil
	case m.Global != nil || m.GlobalJob != nil || m.ReplicatedJob != nil:
		return apierr.Invalid("invalid Run.Identity: only replicated services have stable identities; remove it, or use mode replicated")
	case !identityPattern.MatchString(r.Identity):
		return apierr.Invalid("invalid Run.Identity %q: use letters, digits, '-' and '_', starting with a letter or digit", r.Identity)
	}
	last := 0
	if m := spec.Mode.Replicated; m != nil && m.Replicas != nil {
		last = int(min(max(*m.Replicas, 1), maxPartition)) - 1 //nolint:gosec // bounded
	}
	if hostname := r.Identity + "-" + itoa(last); len(hostname) > maxHostname {
		return apierr.Invalid("invalid Run.Identity: the hostname %s is longer than %d characters; use a shorter identity", hostname, maxHostname)
	}
	return nil
}

// checkScheduling checks a policy, which may be nil, and makes its effects canonical.
func checkScheduling(p *schedspec.Policy) error {
	switch {
	case p == nil:
		return nil
	case max(len(p.NodeAffinity), len(p.Affinity), len(p.Tolerations)) > maxRules:
		return apierr.Invalid("invalid Scheduling: NodeAffinity, Affinity and Tolerations have at most %d entries each", maxRules)
	case p.UpdateRetries < 0 || p.UpdateRetries > maxUpdateRetries:
		return apierr.At("UpdateRetries", apierr.Invalid("invalid Scheduling.UpdateRetries %d: use 0 to %d", p.UpdateRetries, maxUpdateRetries))
	case p.UpdatePercent < 0 || p.UpdatePercent > 100:
		return apierr.At("UpdatePercent", apierr.Invalid("invalid Scheduling.UpdatePercent %d: use 1 to 100, or omit it", p.UpdatePercent))
	case p.Priority < -schedspec.MaxPriority || p.Priority > schedspec.MaxPriority:
		return apierr.At("Priority", apierr.Invalid("invalid Scheduling.Priority %d: use -%d to %[2]d", p.Priority, schedspec.MaxPriority))
	case p.Partition < 0 || p.Partition > maxPartition:
		return apierr.At("Partition",
			apierr.Invalid("invalid Scheduling.Partition %d: use the lowest ordinal to update, from 0 to %d", p.Partition, maxPartition))
	}
	if err := Outage("Scheduling.ReplaceAfter", p.ReplaceAfter); err != nil {
		return apierr.At("ReplaceAfter", err)
	}
	if b := p.Disruption; b != nil {
		if err := b.Validate(); err != nil {
			return apierr.At("Disruption", apierr.Invalid("invalid Scheduling.Disruption: %v", err))
		}
	}
	for i := range p.Tolerations {
		t := &p.Tolerations[i]
		t.Effect = canonicalEffect(t.Effect)
		if err := t.Validate(); err != nil {
			return apierr.At("Tolerations", apierr.Invalid("invalid Scheduling.Tolerations[%d]: %v", i, err))
		}
	}
	return cmp.Or(apierr.At("NodeAffinity", checkNodeAffinity(p.NodeAffinity)), apierr.At("Affinity", checkAffinity(p.Affinity)))
}

// Outage checks how long a node is waited for. 0 selects the default.
func Outage(field string, d time.Duration) error {
	if d != 0 && (d < schedspec.MinOutage || d > schedspec.MaxOutage) {
		return apierr.Invalid("invalid %s %s: use %s to %.0fh, or 0s for the default", field, d, schedspec.MinOutage, schedspec.MaxOutage.Hours())
	}
	return nil
}

// canonicalEffect returns an unknown effect unchanged, so that validation can name it.
func canonicalEffect(e schedspec.Effect) schedspec.Effect {
	if parsed, err := schedspec.ParseEffect(string(e)); err == nil {
		return parsed
	}
	return e
}

func checkWeight(field string, weight int) error {
	if weight < 0 || weight > maxWeight {
		return apierr.Invalid("invalid %s.Weight %d: use 1 to %d for a preference, or omit it for a requirement", field, weight, maxWeight)
	}
	return nil
}

func checkNodeAffinity(terms []schedspec.NodeTerm) error {
	for i, term := range terms {
		field := "Scheduling.NodeAffinity[" + itoa(i) + "]"
		if len(term.Constraints) == 0 || len(term.Constraints) > maxRules {
			return apierr.Invalid("invalid %s.Constraints: specify 1 to %d constraints", field, maxRules)
		}
		for j, text := range term.Constraints {
			if len(text) > maxConstraintLength {
				return apierr.Invalid("invalid %s.Constraints[%d]: it is longer than %d characters", field, j, maxConstraintLength)
			}
			if _, err := constraint.ParseStrict(text); err != nil {
				return apierr.Invalid("invalid %s.Constraints[%d] %q: %v", field, j, text, err)
			}
		}
		if err := checkWeight(field, term.Weight); err != nil {
			return err
		}
	}
	return nil
}

func checkAffinity(terms []schedspec.Affinity) error {
	for i, term := range terms {
		field := "Scheduling.Affinity[" + itoa(i) + "]"
		if len(term.Services) == 0 || len(term.Services) > maxRules {
			return apierr.Invalid("invalid %s.Services: specify 1 to %d services", field, maxRules)
		}
		if j := slices.IndexFunc(term.Services, func(s string) bool { return s == "" || len(s) > maxServiceName || !isServiceName(s) }); j >= 0 {
			return apierr.Invalid("invalid %s.Services[%d] %q: must be a service name", field, j, term.Services[j])
		}
		if err := constraint.CheckKey(term.Scope); term.Scope != "" && err != nil {
			return apierr.Invalid("invalid %s.Scope: %v", field, err)
		}
		if len(term.Scope) > maxConstraintLength {
			return apierr.Invalid("invalid %s.Scope: it is longer than %d characters", field, maxConstraintLength)
		}
		if err := checkWeight(field, term.Weight); err != nil {
			return err
		}
	}
	return nil
}

// Taints checks the taints of a node and makes their effects canonical.
func Taints(taints []schedspec.Taint) error {
	if len(taints) > maxRules {
		return apierr.Invalid("invalid Taints: a node has at most %d; remove some first", maxRules)
	}
	for i := range taints {
		t := &taints[i]
		t.Effect = canonicalEffect(t.Effect)
		if err := t.Validate(); err != nil {
			return apierr.Invalid("invalid Taints[%d]: %v", i, err)
		}
		if slices.ContainsFunc(taints[:i], func(o schedspec.Taint) bool { return o.Key == t.Key && o.Effect == t.Effect }) {
			return apierr.Invalid("invalid Taints[%d]: key %s has the effect %s twice; specify one value", i, t.Key, t.Effect)
		}
	}
	return nil
}

func checkStrategy(s *rollout.Strategy) error {
	if err := s.Validate(); err != nil {
		return apierr.At(s.Field(), apierr.Invalid("invalid %s: %v", s.Field(), err))
	}
	return nil
}
