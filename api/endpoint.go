package api

import (
	"cmp"

	"github.com/docker/docker/api/types/swarm"
)

// Endpoint is a name under which clients on a service's networks reach it, like a
// Kubernetes Service. Several services of a stack can have an endpoint of the same name,
// which then stands for all of them.
type Endpoint struct {
	// Name resolves as NAME, NAME.NS, NAME.NS.svc and NAME.NS.svc.cluster.local, where NS is
	// the service's stack, or "default" if it has none.
	Name string
	// Namespace is a second value for NS.
	Namespace string `json:",omitempty"`
	// Headless resolves the name to the tasks instead of the virtual IP, and each task as
	// HOSTNAME.NAME. Clients then connect to the target ports.
	Headless bool `json:",omitempty"`
	// PublishNotReady includes tasks that are starting or not ready in the answers of a
	// headless endpoint, so that peers can find each other.
	PublishNotReady bool           `json:",omitempty"`
	Ports           []EndpointPort `json:",omitempty"`
	// Hostname limits a headless endpoint to the task with this hostname, such as db-0.
	Hostname string `json:",omitempty"`
	// ExternalName makes the name an alias (CNAME) of another one, instead of a name of the service.
	ExternalName string `json:",omitempty"`
	// SessionAffinity sends each client address to one task, on all of the service's virtual IPs and published ports.
	SessionAffinity bool `json:",omitempty"`
}

// EndpointPort forwards a port of the virtual IP to a port of the tasks. The endpoints of a
// service share its virtual IP, so they cannot forward one port to different targets.
type EndpointPort struct {
	Name       string                   `json:",omitempty"` // for the SRV record _NAME._PROTOCOL.ENDPOINT
	Protocol   swarm.PortConfigProtocol `json:",omitempty"` // "": tcp
	Port       uint16
	TargetPort uint16 `json:",omitempty"` // 0: Port
}

// WithDefaults returns p with its protocol and target port set.
func (p EndpointPort) WithDefaults() EndpointPort {
	p.Protocol, p.TargetPort = cmp.Or(p.Protocol, swarm.PortConfigProtocolTCP), cmp.Or(p.TargetPort, p.Port)
	return p
}

// Translated reports whether the target port differs from the port.
func (p EndpointPort) Translated() bool { return p.TargetPort != 0 && p.TargetPort != p.Port }
