package query

import (
	"cmp"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

// InsertDefaults returns the spec with what applies where it says nothing. The order of a service with
// routes stays empty, because it is decided for each task. The spec handed in is not touched.
func InsertDefaults(spec swarm.ServiceSpec, isRouted bool) swarm.ServiceSpec {
	t := &spec.TaskTemplate
	if t.ContainerSpec != nil {
		c := *t.ContainerSpec
		if c.StopGracePeriod == nil {
			c.StopGracePeriod = new(state.StopGracePeriod(&spec))
		}
		if c.DNSConfig == nil {
			c.DNSConfig = &swarm.DNSConfig{}
		}
		t.ContainerSpec = &c
	}
	if t.Resources == nil {
		t.Resources = &swarm.ResourceRequirements{}
	}
	if t.Placement == nil {
		t.Placement = &swarm.Placement{}
	}
	t.RestartPolicy = defaultRestart(t.RestartPolicy)
	order := swarm.UpdateOrderStopFirst
	if isRouted {
		order = ""
	}
	spec.UpdateConfig = defaultUpdate(spec.UpdateConfig, swarm.UpdateFailureActionRollback, order)
	spec.RollbackConfig = defaultUpdate(spec.RollbackConfig, swarm.UpdateFailureActionPause, order)
	return spec
}

func defaultRestart(given *swarm.RestartPolicy) *swarm.RestartPolicy {
	p := swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionAny}
	if given != nil {
		p = *given
	}
	if p.Delay == nil {
		p.Delay = new(5 * time.Second)
	}
	if p.MaxAttempts == nil {
		p.MaxAttempts = new(uint64(0))
	}
	return &p
}

func defaultUpdate(given *swarm.UpdateConfig, failureAction, order string) *swarm.UpdateConfig {
	u := swarm.UpdateConfig{Parallelism: 1}
	if given != nil {
		u = *given
	}
	u.FailureAction = cmp.Or(u.FailureAction, failureAction)
	u.Order = cmp.Or(u.Order, order)
	if u.Monitor == 0 {
		u.Monitor = 5 * time.Second
	}
	return &u
}

// Deref returns the value that p points to, or the zero value.
func Deref[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
