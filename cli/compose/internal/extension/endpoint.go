package extension

import (
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
)

// Endpoints converts x-endpoints.
func Endpoints(v Value) (out []api.Endpoint) {
	for _, name := range v.names("{web: {ports: [{port: 80, target: 8080}]}}") {
		m := v.Get(name).Mapping("ports", "headless", "publish_not_ready", "namespace")
		e := api.Endpoint{Name: name, Namespace: m.Get("namespace").Text(), Headless: m.Get("headless").Bool(), PublishNotReady: m.Get("publish_not_ready").Bool()}
		for _, item := range m.Get("ports").items() {
			p := item.Mapping("name", "port", "target", "protocol")
			e.Ports = append(e.Ports, api.EndpointPort{
				Name: p.Get("name").Text(), Protocol: swarm.PortConfigProtocol(p.Get("protocol").Choice("tcp", "udp")),
				Port: p.Get("port").required().port(), TargetPort: p.Get("target").port(),
			})
		}
		out = append(out, e)
	}
	return out
}
