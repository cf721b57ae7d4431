package upgradenote

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/rollout"
	"shoal/api/volumespec"
	"shoal/internal/traefiklabel"
)

// condition is what a cluster must have for a note to apply.
type condition int

const (
	always condition = iota
	hasRoutes
	hasTraefikLabels
	hasTraefikServiceMiddlewares
	hasCanaries
	hasVolumeMounts
	hasScheduledBackups
	hasStandbyCopies
	hasGitSources
	hasProviders
	hasTokens
	hasSlowHeartbeat
	hasPublicAddresses
)

const (
	// teamLevel introduced Git sources and providers.
	teamLevel = 4
	// longestIgnoredHeartbeat is the period that 1.0.0 used in place of a longer one.
	longestIgnoredHeartbeat = 5 * time.Second
)

// findAbsent returns the conditions that are known not to hold. One that cannot be read is not among them.
// level is 0 if it is unknown.
func findAbsent(ctx context.Context, manager *client.Client, level int) map[condition]bool {
	absent := map[condition]bool{}
	if routes, err := manager.ListRoutes(ctx); err == nil {
		absent[hasRoutes] = len(routes.Routes) == 0 && len(routes.Skipped) == 0
	}
	if services, err := manager.ListServices(ctx, swarm.ServiceListOptions{}); err == nil {
		absent[hasTraefikLabels] = !slices.ContainsFunc(services, usesTraefik)
		absent[hasTraefikServiceMiddlewares] = !slices.ContainsFunc(services, usesServiceMiddlewares)
		absent[hasCanaries] = !slices.ContainsFunc(services, usesCanary)
		absent[hasVolumeMounts] = !slices.ContainsFunc(services, mountsVolume)
	}
	if claims, err := manager.ListClaims(ctx); err == nil {
		absent[hasScheduledBackups] = !slices.ContainsFunc(claims, func(c volumespec.ClaimStatus) bool { return c.Backup != nil })
		absent[hasStandbyCopies] = !slices.ContainsFunc(claims, func(c volumespec.ClaimStatus) bool { return c.Standby != nil })
	}
	if predatesTeams := level > 0 && level < teamLevel; predatesTeams {
		absent[hasGitSources] = true
		absent[hasProviders] = true
	}
	if sources, err := manager.ListGitSources(ctx); err == nil {
		absent[hasGitSources] = len(sources) == 0
	}
	if providers, err := manager.ListProviders(ctx); err == nil {
		absent[hasProviders] = len(providers) == 0
	}
	if tokens, err := manager.ListTokens(ctx); err == nil {
		absent[hasTokens] = len(tokens) == 0 && absent[hasProviders] // a login is a token too
	}
	if cluster, err := manager.InspectSwarm(ctx); err == nil {
		absent[hasSlowHeartbeat] = cluster.Spec.Dispatcher.HeartbeatPeriod <= longestIgnoredHeartbeat
	}
	if nodes, err := manager.ListNodes(ctx, swarm.NodeListOptions{}); err == nil {
		absent[hasPublicAddresses] = !slices.ContainsFunc(nodes, mayBePublic)
	}
	return absent
}

// labelSets returns the labels of a service, and those of its containers.
func labelSets(s api.Service) []map[string]string {
	sets := []map[string]string{s.Spec.Labels}
	if c := s.Spec.TaskTemplate.ContainerSpec; c != nil {
		sets = append(sets, c.Labels)
	}
	return sets
}

func usesTraefik(s api.Service) bool { return slices.ContainsFunc(labelSets(s), traefiklabel.Present) }

func usesServiceMiddlewares(s api.Service) bool {
	for _, labels := range labelSets(s) {
		for _, options := range traefiklabel.Section(labels, "services") {
			if options["middlewares"] != "" {
				return true
			}
		}
	}
	return false
}

func usesCanary(s api.Service) bool {
	isInSpec := s.Spec.Strategy != nil && s.Spec.Strategy.Canary != nil
	return isInSpec || s.Spec.Labels[rollout.CanaryLabel] != ""
}

func mountsVolume(s api.Service) bool {
	isVolume := func(m mount.Mount) bool { return m.Type != mount.TypeBind && m.Type != mount.TypeTmpfs }
	c := s.Spec.TaskTemplate.ContainerSpec
	return c != nil && slices.ContainsFunc(c.Mounts, isVolume)
}

func mayBePublic(n api.Node) bool {
	addr, err := netip.ParseAddr(n.Status.Addr)
	return err != nil || !addr.IsPrivate()
}
