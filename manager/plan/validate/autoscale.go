package validate

import (
	"errors"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/autoscale"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// Autoscale checks the policy in a service's setting, which may be nil, or in its label.
// It assumes a service without routes; see AutoscaleOf.
func Autoscale(setting *autoscale.Policy, spec *swarm.ServiceSpec) error {
	return AutoscaleOf(&state.Service{Autoscale: setting, Spec: *spec})
}

// AutoscaleOf checks the policy of a service whose ActiveRoutes are set.
func AutoscaleOf(s *state.Service) error {
	setting, spec := s.Autoscale, &s.Spec
	p, where := setting, "autoscale policy"
	if text, labeled := spec.Labels[autoscale.Label]; labeled {
		var err error
		if p, err = autoscale.Parse(text); err != nil {
			return apierr.Invalid("invalid label %s: %v", autoscale.Label, err)
		}
		if setting == nil {
			where = "label " + autoscale.Label
		} else if p.String() != setting.String() {
			return apierr.Invalid(`label %s conflicts with the policy from --autoscale or x-autoscale: remove one of them; "shoal autoscale rm" removes both`, autoscale.Label)
		}
	}
	if p == nil {
		return nil
	}
	if err := suits(p, spec, query.Proxied(s)); err != nil {
		return apierr.Invalid("invalid %s: %v", where, err)
	}
	return nil
}

// Policy checks a policy on its own.
func Policy(p *autoscale.Policy) error {
	if err := p.Validate(); err != nil {
		return apierr.Invalid("invalid autoscale policy: %v", err)
	}
	return nil
}

func suits(p *autoscale.Policy, spec *swarm.ServiceSpec, proxied bool) error {
	const remedy = "add a route, publish a port in ingress mode, or attach the service to an overlay network with endpoint mode vip"
	_, memory := query.UsageBase(spec)
	switch balanced := proxied || query.Balanced(spec); {
	case spec.Mode.Replicated == nil:
		return fmt.Errorf("mode: a %s service cannot be autoscaled: use mode replicated, or remove the policy", query.ModeName(spec.Mode))
	case p.Memory.Percent > 0 && memory == 0:
		return errors.New("memory: a percentage needs a memory reservation or limit: add one, or use a size such as 400M")
	case !proxied && p.RequestSignal() != "":
		return fmt.Errorf("%s: only requests through a route are counted: add a route, or use connections or cpu", p.RequestSignal())
	case !balanced && p.Connections > 0:
		return errors.New("connections: no connection passes the load balancer: " + remedy)
	case !balanced && p.ConnectionRate > 0:
		return errors.New("connection-rate: no connection passes the load balancer: " + remedy)
	case !balanced && p.Min == 0 && len(p.External)+len(p.Schedule) == 0:
		return errors.New("min: nothing could wake the service from 0 replicas: add a prometheus, http or schedule signal, " + remedy)
	case p.Min == 0 && hasHostPort(spec):
		return errors.New("min: connections to host-mode ports neither wake the service nor keep it awake: publish them in ingress mode, or use min=1")
	}
	return nil
}

func hasHostPort(spec *swarm.ServiceSpec) bool {
	return spec.EndpointSpec != nil && slices.ContainsFunc(spec.EndpointSpec.Ports, func(p swarm.PortConfig) bool {
		return p.PublishMode == swarm.PortConfigPublishModeHost
	})
}
