package upgradenote

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/access"
	"shoal/api/client"
	"shoal/api/ingress"
	"shoal/core/assignment"
	"shoal/core/publicport"
)

// addTraffic finds the services, routes and networks that the closed defaults affect.
func (a affected) addTraffic(ctx context.Context, manager *client.Client) {
	if services, err := manager.ListServices(ctx, swarm.ServiceListOptions{}); err == nil {
		a[hasPublicDatabases] = namesOf(services, publishesDatabase)
		a[hasReadOnlySockets] = namesOf(services, mountsReadOnlySocket)
		a[hasRoutersUnderPolicy] = routersUnderPolicy(services)
	}
	if status, err := manager.ListRoutes(ctx); err == nil {
		a[hasPrivateNames] = namesOf(status.Routes, func(r ingress.RouteStatus) (string, bool) {
			return r.Match(), len(r.WithDefaultAccess().Allow) > len(r.Allow)
		})
	}
	if networks, err := manager.NetworkList(ctx, network.ListOptions{}); err == nil {
		a[hasLANNetworks] = namesOf(networks, func(n network.Summary) (string, bool) {
			isOnLAN := n.Driver == "macvlan" || n.Driver == "ipvlan"
			return n.Name, isOnLAN && n.Scope == "swarm"
		})
	}
	if cluster, err := manager.InspectSwarm(ctx); err == nil {
		a[hasClearText] = nameIf(cluster.Spec.Encrypt == nil, "all nodes")
	}
}

// addCredentials also reads the problems, of which one is about routes.
func (a affected) addCredentials(ctx context.Context, manager *client.Client) {
	if problems, err := manager.Problems(ctx); err == nil {
		a[hasReopenedRoutes] = namesOf(problems, func(p api.Problem) (string, bool) { return p.Object.Name, p.Kind == "route.unprotected" })
	}
	if tokens, err := manager.ListTokens(ctx); err == nil {
		a[hasViewers] = namesOf(tokens, func(c access.Credential) (string, bool) { return c.Name, c.Role == access.Viewer })
		a[hasScopedDeployers] = namesOf(tokens, func(c access.Credential) (string, bool) {
			return c.Name, c.Role != access.Viewer && len(c.Stacks) > 0 && !c.Has(access.Engine)
		})
	}
	// The audit log is bounded, and scripts are not in it, so it cannot rule this condition out.
	entries, _ := manager.Audit(ctx, 0)
	for _, entry := range entries {
		for _, what := range entry.What {
			if name, isCertificate := strings.CutPrefix(what, "certificate for client "); isCertificate {
				a[hasUnlistedCertificates] = append(a[hasUnlistedCertificates], name)
			}
		}
	}
}

func publishesDatabase(s api.Service) (name string, is bool) {
	return s.Spec.Name, s.Spec.EndpointSpec != nil && len(publicport.Unaccepted(s.Spec.Labels, s.Spec.EndpointSpec.Ports)) > 0
}

func mountsReadOnlySocket(s api.Service) (name string, is bool) {
	isReadOnlySocket := func(m mount.Mount) bool {
		isSocket := slices.Contains([]string{"docker.sock", "shoal.sock"}, path.Base(m.Source))
		isDirectory := slices.Contains([]string{"/", "/run", "/var/run", "/run/shoal", "/var/run/shoal"}, path.Clean(m.Source))
		return m.ReadOnly && (isSocket || isDirectory)
	}
	return s.Spec.Name, slices.ContainsFunc(containersOf(s), func(c swarm.ContainerSpec) bool {
		return c.Labels[assignment.SocketLabel] == "read-only" || slices.ContainsFunc(c.Mounts, isReadOnlySocket)
	})
}

// routersUnderPolicy names the services that can forward packets, and share a network with one that has a policy.
func routersUnderPolicy(services []api.Service) []string {
	hasPolicy := map[string]bool{} // by network ID
	for _, s := range services {
		for _, n := range s.Spec.TaskTemplate.Networks {
			hasPolicy[n.Target] = hasPolicy[n.Target] || s.Spec.NetworkPolicy != nil
		}
	}
	isUnderPolicy := func(n swarm.NetworkAttachmentConfig) bool { return hasPolicy[n.Target] }
	return namesOf(services, func(s api.Service) (string, bool) {
		task := assignment.Spec{Task: s.Spec.TaskTemplate, Run: s.Spec.Run}
		return s.Spec.Name, task.MayRoute() && slices.ContainsFunc(s.Spec.TaskTemplate.Networks, isUnderPolicy)
	})
}

func containersOf(s api.Service) (containers []swarm.ContainerSpec) {
	if main := s.Spec.TaskTemplate.ContainerSpec; main != nil {
		containers = append(containers, *main)
	}
	if run := s.Spec.Run; run != nil {
		for _, c := range slices.Concat(run.InitContainers, run.Sidecars) {
			containers = append(containers, c.Spec)
		}
	}
	return containers
}
