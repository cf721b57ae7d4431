package service

import (
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
)

func validateEndpoint(text string) (string, error) {
	_, err := parseEndpoint(text)
	return text, err
}

// parseEndpoint reads the value of --endpoint. The managers check the names.
func parseEndpoint(text string) (api.Endpoint, error) {
	fields, err := splitOptions(text)
	if err != nil {
		return api.Endpoint{}, err
	}
	e := api.Endpoint{Name: fields[0]}
	for _, field := range fields[1:] {
		switch key, value, _ := strings.Cut(field, "="); {
		case field == "headless":
			e.Headless = true
		case field == "publish-not-ready":
			e.PublishNotReady = true
		case key == "namespace":
			e.Namespace = value
		case key == "port":
			port, err := parseEndpointPort(value)
			if err != nil {
				return api.Endpoint{}, err
			}
			e.Ports = append(e.Ports, port)
		default:
			return api.Endpoint{}, fmt.Errorf("unknown option %q", field)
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
	if p.Port, err = parsePort(port); err == nil && translated {
		p.TargetPort, err = parsePort(target)
	}
	return p, err
}

// changedEndpoints returns old with the changes of the flags, or nil if there are none.
func (s *settingFlags) changedEndpoints(old []api.Endpoint) ([]api.Endpoint, error) {
	if len(s.endpoints.add)+len(s.endpoints.rm) == 0 {
		return nil, nil
	}
	list := append([]api.Endpoint{}, old...) // never nil, which would keep them
	list = slices.DeleteFunc(list, func(e api.Endpoint) bool { return slices.Contains(s.endpoints.rm, e.Name) })
	for _, text := range s.endpoints.add {
		added, err := parseEndpoint(text)
		if err != nil {
			return nil, err
		}
		list = append(slices.DeleteFunc(list, func(e api.Endpoint) bool { return e.Name == added.Name }), added)
	}
	return list, nil
}
