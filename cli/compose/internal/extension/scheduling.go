package extension

import (
	"errors"
	"strconv"

	"shoal/api/schedspec"
	"shoal/internal/constraint"
)

// Self is the name by which a service's affinity refers to the service.
const Self = "self"

// Scheduling converts the extensions in deploy, deploy.placement and deploy.update_config.
// service returns the name in the cluster of a service that the file refers to.
func Scheduling(deploy Value, service func(Value) string) *schedspec.Policy {
	placement := deploy.Get("placement")
	p := &schedspec.Policy{
		Ordered:       deploy.Get("x-order").Choice("ordered", "parallel") == "ordered",
		Partition:     deploy.Get("update_config").Get("x-partition").count(),
		UpdateRetries: deploy.Get("update_config").Get("x-retries").count(),
		Disruption:    budget(deploy.Get("x-disruption")),
	}
	for _, item := range placement.Get("x-node-affinity").items() {
		p.NodeAffinity = append(p.NodeAffinity, nodeTerm(item.Mapping("constraints", "weight")))
	}
	for _, item := range placement.Get("x-affinity").items() {
		p.Affinity = append(p.Affinity, affinity(item.Mapping("near", "apart", "scope", "weight"), service))
	}
	for _, item := range placement.Get("x-tolerate").items() {
		p.Tolerations = append(p.Tolerations, parsed(item.required(), schedspec.ParseToleration))
	}
	if p.IsZero() {
		return nil
	}
	return p
}

func budget(v Value) *schedspec.Budget {
	m := v.Mapping("max_unavailable", "min_available")
	if !m.IsSet() {
		return nil
	}
	b := &schedspec.Budget{MaxUnavailable: m.Get("max_unavailable").Text(), MinAvailable: m.Get("min_available").Text()}
	if key := m.oneOf("max_unavailable", "min_available"); key != "" && b.Validate() != nil {
		m.Get(key).Fail("must be a number of tasks, or a percentage such as 25%%")
	}
	return b
}

func nodeTerm(m Value) schedspec.NodeTerm {
	term := schedspec.NodeTerm{Weight: weight(m)}
	for _, item := range m.Get("constraints").required().items() {
		term.Constraints = append(term.Constraints, parsed(item.required(), func(text string) (string, error) {
			_, err := constraint.ParseStrict(text)
			return text, err
		}))
	}
	return term
}

func affinity(m Value, service func(Value) string) schedspec.Affinity {
	a := schedspec.Affinity{Weight: weight(m)}
	a.Scope = parsed(m.Get("scope"), func(key string) (string, error) { return key, constraint.CheckKey(key) })
	key := m.oneOf("near", "apart")
	if a.Apart = key == "apart"; key == "" {
		return a
	}
	targets := []Value{m.Get(key)}
	if _, isList := m.Get(key).raw.([]any); isList {
		targets = m.Get(key).items()
	}
	for _, target := range targets {
		a.Services = append(a.Services, service(target))
	}
	return a
}

func weight(m Value) int {
	return parsed(m.Get("weight"), func(text string) (int, error) {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > 100 {
			return 0, errors.New("use 1 to 100 for a preference, or remove it for a requirement")
		}
		return n, nil
	})
}
