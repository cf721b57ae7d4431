package problem

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/datapath"
	"shoal/core/publicport"
	"shoal/manager/plan/query"
)

// exposedDatabases finds the ports that came without an address, as through Docker's API, which cannot carry one.
func exposedDatabases(f facts) (found []condition) {
	for s := range activeServices(f.view) {
		ports := publicport.Unaccepted(s.Spec.Labels, query.Deref(s.Spec.EndpointSpec).Ports)
		if len(ports) == 0 {
			continue
		}
		accepted := map[string]string{}
		maps.Copy(accepted, s.Spec.Labels)
		publicport.Accept(accepted, ports...)
		var removals []string
		for _, p := range ports {
			removals = append(removals, fmt.Sprint("--publish-rm target=", p.TargetPort, ",mode=", cmp.Or(p.PublishMode, swarm.PortConfigPublishModeIngress)))
		}
		label := publicport.Label + "=" + accepted[publicport.Label]
		found = append(found, condition{
			key: "exposed/" + s.ID, object: serviceObject(s), stack: stackOf(s),
			summary: fmt.Sprintf("service %s publishes %s on all addresses, regardless of ufw", s.Spec.Name, datapath.Database(ports[0].TargetPort)),
			cause: "other services do not need a published port, so remove it, also from the compose file. " +
				"If it is meant to be public, add " + label + " to deploy.labels, or with --label-add",
			fix: "shoal service update " + strings.Join(removals, " ") + " " + s.Spec.Name,
		})
	}
	return found
}
