package writer

import (
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/internal/text/bytesize"
)

func (w *writer) deploy(s stackspec.Service) (t tree) {
	switch m := s.Mode; {
	case m.Global != nil:
		t.put("mode", "global")
	case m.GlobalJob != nil:
		t.put("mode", "global-job")
	case m.ReplicatedJob != nil:
		t.put("mode", "replicated-job")
		if m.ReplicatedJob.TotalCompletions != nil {
			t.put("replicas", *m.ReplicatedJob.TotalCompletions)
		}
	case m.Replicated != nil && m.Replicated.Replicas != nil:
		t.put("replicas", *m.Replicated.Replicas)
	}
	if !s.Autoscale.IsZero() {
		t.put("x-autoscale", s.Autoscale.String())
	}
	if e := s.EndpointSpec; e != nil {
		t.add("endpoint_mode", string(e.Mode))
	}
	image := ""
	if c := s.TaskTemplate.ContainerSpec; c != nil {
		image = c.Image
	}
	t.add("labels", w.without(s.Labels, image))
	if u := s.UpdateConfig; u != nil {
		t.put("update_config", updates(u))
	}
	if u := s.RollbackConfig; u != nil {
		t.put("rollback_config", updates(u))
	}
	t.add("resources", resources(s.TaskTemplate.Resources))
	if r := s.TaskTemplate.RestartPolicy; r != nil {
		policy := tree{}
		policy.add("condition", string(r.Condition))
		policy.add("delay", lasting(r.Delay))
		if r.MaxAttempts != nil {
			policy.put("max_attempts", *r.MaxAttempts)
		}
		policy.add("window", lasting(r.Window))
		t.put("restart_policy", policy)
	}
	if p := s.TaskTemplate.Placement; p != nil {
		placement := tree{}
		placement.add("constraints", p.Constraints)
		var preferences []tree
		for _, preference := range p.Preferences {
			if preference.Spread != nil {
				preferences = append(preferences, tree{{"spread", preference.Spread.SpreadDescriptor}})
			}
		}
		placement.add("preferences", preferences)
		placement.add("max_replicas_per_node", p.MaxReplicas)
		t.add("placement", placement)
	}
	job(&t, s, s.Labels[stackspec.Label])
	return t
}

func updates(u *swarm.UpdateConfig) tree {
	t := tree{{"parallelism", u.Parallelism}}
	for key, d := range map[string]time.Duration{"delay": u.Delay, "monitor": u.Monitor} {
		if d != 0 {
			t.put(key, d.String())
		}
	}
	t.add("failure_action", u.FailureAction)
	if u.MaxFailureRatio != 0 {
		t.put("max_failure_ratio", strconv.FormatFloat(float64(u.MaxFailureRatio), 'f', -1, 32))
	}
	t.add("order", u.Order)
	return t
}

func resources(r *swarm.ResourceRequirements) (t tree) {
	if r == nil {
		return nil
	}
	if l := r.Limits; l != nil {
		limits := amounts(l.NanoCPUs, l.MemoryBytes)
		limits.add("pids", l.Pids)
		t.put("limits", limits)
	}
	if l := r.Reservations; l != nil {
		reserved := amounts(l.NanoCPUs, l.MemoryBytes)
		var generic []tree
		for _, g := range l.GenericResources {
			if d := g.DiscreteResourceSpec; d != nil {
				generic = append(generic, tree{{"discrete_resource_spec", tree{{"kind", d.Kind}, {"value", d.Value}}}})
			}
		}
		reserved.add("generic_resources", generic)
		t.put("reservations", reserved)
	}
	return t
}

func amounts(nano, memory int64) (t tree) {
	if nano != 0 {
		whole, part := nano/1e9, nano%1e9
		text := strconv.FormatInt(whole, 10)
		if part != 0 {
			text += "." + strings.TrimRight(strings.Repeat("0", 9-len(strconv.FormatInt(part, 10)))+strconv.FormatInt(part, 10), "0")
		}
		t.put("cpus", text)
	}
	if memory != 0 {
		t.put("memory", bytesize.Exact(memory))
	}
	return t
}
