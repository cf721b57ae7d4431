package format

import (
	"fmt"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
)

// ExtendedServiceRows is ServiceRows with the ports that are published on one address.
func ExtendedServiceRows(services []api.Service, trunc bool) []ServiceRow {
	plain, bound := make([]swarm.Service, len(services)), map[string][]runspec.Port{}
	for i, s := range services {
		plain[i], bound[s.Spec.Name] = s.Service, s.Spec.Run.BoundPorts()
	}
	rows := ServiceRows(plain, trunc)
	for i, r := range rows {
		all := []string{r.Ports}
		for _, p := range bound[r.Name] {
			all = append(all, p.String())
		}
		rows[i].Ports = strings.TrimPrefix(strings.Join(all, ", "), ", ")
	}
	return rows
}

// hostPort shows a port of a running task once for each address that it is bound to.
func hostPort(p swarm.PortConfig, bound []runspec.Port) (out []string) {
	for _, number := range []uint32{p.PublishedPort, 0} { // 0: the engine chose it
		for _, b := range bound {
			if b.PublishedPort == number && b.TargetPort == p.TargetPort && b.Protocol == p.Protocol {
				b.PublishedPort = p.PublishedPort
				out = append(out, b.String())
			}
		}
		if len(out) > 0 {
			return out
		}
	}
	return []string{fmt.Sprintf("*:%d->%d/%s", p.PublishedPort, p.TargetPort, p.Protocol)}
}
