package extension

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/cli/load/option"
	"shoal/internal/text/keyvalue"
)

func endpoints(p *[]api.Endpoint) Type {
	t := named(p, "{web: {ports: [{port: 80, target: 8080}]}}", func(e *api.Endpoint) *string { return &e.Name }, endpoint)
	return editable(t, p, parseEndpoint, func(e api.Endpoint) string { return e.Name })
}

func endpoint(e *api.Endpoint) Type {
	return mapping(
		key("ports", "Ports of the virtual IP", list(&e.Ports, endpointPort)),
		key("headless", "Resolve the name to the tasks instead of the virtual IP", boolean(&e.Headless)),
		key("publish_not_ready", "Include tasks that are not ready in a headless endpoint", boolean(&e.PublishNotReady)),
		key("namespace", "A second namespace in which the name resolves", text(&e.Namespace)),
		key("hostname", "Limit a headless endpoint to the task with this hostname", text(&e.Hostname)),
		key("external_name", "Make the name an alias of this DNS name", text(&e.ExternalName)),
		key("session_affinity", "Send each client address to one task", boolean(&e.SessionAffinity)),
	)
}

func endpointPort(p *api.EndpointPort) Type {
	return mapping(
		key("name", "Name in SRV records", text(&p.Name)),
		key("port", "Port that clients connect to", port(&p.Port).required()),
		key("target", "Port of the tasks, if it differs", port(&p.TargetPort)),
		key("protocol", "The default is tcp", choice(&p.Protocol, "tcp", "udp")),
	)
}

// parseEndpoint reads the value of --endpoint. The managers check the names.
func parseEndpoint(text string) (e api.Endpoint, err error) {
	fields, err := keyvalue.Fields(text)
	if err != nil {
		return e, err
	}
	e.Name = fields[0]
	for _, field := range fields[1:] {
		switch name, value := keyvalue.Cut(field); name {
		case "port":
			var p api.EndpointPort
			p, err = parseEndpointPort(value)
			e.Ports = append(e.Ports, p)
		default:
			if !slices.Contains([]string{"namespace", "hostname", "external_name"}, name) && !strings.Contains(field, "=") {
				value = "true"
			}
			err = setOption(endpoint(&e).Keys, name, value, fmt.Errorf("unknown option %q", field))
		}
		if err != nil {
			return e, err
		}
	}
	return e, nil
}

// parseEndpointPort reads [NAME:]PORT[:TARGET][/PROTOCOL].
func parseEndpointPort(text string) (p api.EndpointPort, err error) {
	ports, protocol, _ := strings.Cut(text, "/")
	p.Protocol = swarm.PortConfigProtocol(protocol)
	if name, rest, ok := strings.Cut(ports, ":"); ok && strings.Trim(name, "0123456789") != "" {
		p.Name, ports = name, rest
	}
	port, target, translated := strings.Cut(ports, ":")
	if p.Port, err = option.PortNumber(port); err == nil && translated {
		p.TargetPort, err = option.PortNumber(target)
	}
	return p, err
}
