package format

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/jobspec"
	"shoal/api/runspec"
	"shoal/core/converge"
)

// ExtendedServiceRows is ServiceRows with the ports that are published on one address, and with the schedules of jobs.
func ExtendedServiceRows(services []api.Service, trunc bool) []ServiceRow {
	plain, bound := make([]swarm.Service, len(services)), map[string][]runspec.Port{}
	isIdle := map[string]bool{}
	for i, s := range services {
		plain[i], bound[s.Spec.Name] = s.Service, s.Spec.Run.BoundPorts()
		isIdle[s.Spec.Name] = awaitsSchedule(s)
	}
	rows := ServiceRows(plain, trunc)
	for i, r := range rows {
		all := []string{r.Ports}
		for _, p := range bound[r.Name] {
			all = append(all, p.String())
		}
		rows[i].Ports = strings.TrimPrefix(strings.Join(all, ", "), ", ")
		if isIdle[r.Name] {
			rows[i].Tasks = "0/0 (scheduled)"
		}
	}
	return rows
}

// awaitsSchedule reports whether a service is a scheduled job between its runs.
func awaitsSchedule(s api.Service) bool {
	isIdle := s.ServiceStatus != nil && s.ServiceStatus.DesiredTasks == 0 && s.ServiceStatus.RunningTasks == 0
	if !isIdle || !converge.IsJob(&s.Spec.ServiceSpec) {
		return false
	}
	labeled, _ := jobspec.OfLabels(s.Spec.Labels) // an invalid label schedules nothing
	return cmp.Or(s.Spec.Job, labeled).Scheduled()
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
