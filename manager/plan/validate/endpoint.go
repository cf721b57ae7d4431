package validate

import (
	"math"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
)

func validateEndpoint(spec *swarm.ServiceSpec) error {
	e := spec.EndpointSpec
	if e == nil {
		return nil
	}
	type published struct {
		protocol swarm.PortConfigProtocol
		port     uint32
	}
	seen := map[published]bool{}
	for i, p := range e.Ports {
		if err := validatePort(portField(i), p); err != nil {
			return err
		}
		if e.Mode == swarm.ResolutionModeDNSRR && p.PublishMode == swarm.PortConfigPublishModeIngress {
			return apierr.RPCInvalid("EndpointSpec: port published with ingress mode can't be used with dnsrr mode")
		}
		key := published{p.Protocol, p.PublishedPort}
		if p.PublishedPort != 0 && seen[key] {
			return apierr.RPCInvalid("EndpointSpec: duplicate published ports provided")
		}
		seen[key] = true
	}
	for i, p := range e.Ports {
		if p.PublishMode == swarm.PortConfigPublishModeIngress && p.Protocol == swarm.PortConfigProtocolSCTP {
			return apierr.Unsupported(portField(i)+".Protocol sctp", "publish it with mode=host, or use tcp or udp")
		}
	}
	return nil
}

func portField(i int) string { return "EndpointSpec.Ports[" + itoa(i) + "]" }

func validatePort(field string, p swarm.PortConfig) error {
	switch p.Protocol {
	case swarm.PortConfigProtocolTCP, swarm.PortConfigProtocolUDP, swarm.PortConfigProtocolSCTP:
	default:
		return apierr.Invalid("invalid %s.Protocol: %q, allowed values are tcp, udp and sctp", field, p.Protocol)
	}
	switch p.PublishMode {
	case swarm.PortConfigPublishModeHost, swarm.PortConfigPublishModeIngress:
	default:
		return apierr.Invalid("invalid %s.PublishMode: %q, allowed values are host and ingress", field, p.PublishMode)
	}
	if p.TargetPort == 0 || p.TargetPort > math.MaxUint16 {
		return apierr.Invalid("invalid %s.TargetPort: %d, allowed values are 1 to 65535", field, p.TargetPort)
	}
	if p.PublishedPort > math.MaxUint16 {
		return apierr.Invalid("invalid %s.PublishedPort: %d, allowed values are 0 (any) to 65535", field, p.PublishedPort)
	}
	return nil
}
