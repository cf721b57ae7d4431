// Package check finds out whether a host can be a good node: what its kernel
// can do, what is in the way of shoal's ports and subnets, and, towards other
// nodes, what gets through.
//
// It changes nothing. What has to be tried is tried in a network namespace that
// goes away with the thread that made it.
package check

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"shoal/api"
)

// Engine answers for the Docker Engine of the host.
type Engine interface {
	Version(ctx context.Context) (version string, err error)
}

// Options is what the checks of a host need. All are optional.
type Options struct {
	Advertise netip.Addr     // that others reach this host at; zero: the one towards the default route
	Subnets   []netip.Prefix // in use by the cluster: the host must not have routes into them
	Pools     []netip.Prefix // that networks will be taken from
	Ports     []Port         // that must be free, or shoal's
	Engine    Engine         // nil: not asked
	BehindNAT bool           // Advertise belongs to a router that forwards it
}

// DefaultSubnets are in use by every cluster: the pool of gateway networks.
func DefaultSubnets() []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix("10.252.0.0/14")}
}

// DefaultPools are what Swarm takes networks from if it is not told otherwise.
func DefaultPools() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} }

// Host looks at this host. Every check gives at least one finding.
func Host(ctx context.Context, o Options) []api.Finding {
	// The checks that need ctx run first and together, so that a slow one cannot fail another.
	var docker []api.Finding
	var query sync.WaitGroup
	if o.Engine != nil {
		query.Go(func() { docker = append([]api.Finding{engine(ctx, o.Engine)}, limits(ctx, o.Engine)...) })
	}
	settings := sysctls(afterLoading(ctx, procValue))
	query.Wait()
	return slices.Concat(features(), settings, forwarding(ctx), ports(o.Ports), addresses(o), clock(), docker)
}

func ok(check, format string, args ...any) api.Finding {
	return api.Finding{Check: check, Level: api.OK, Detail: fmt.Sprintf(format, args...)}
}

func engine(ctx context.Context, e Engine) api.Finding {
	const check = "engine"
	version, err := e.Version(ctx)
	if err != nil {
		return api.Finding{Check: check, Level: api.Bad, Detail: err.Error(), Remedy: "start the Docker Engine, or set its socket with 'shoal daemon --engine'"}
	}
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return api.Finding{Check: check, Level: api.Warn, Detail: fmt.Sprintf("Docker Engine %s: cannot parse the version", version), Remedy: "check that it is 20.10 or later"}
	}
	if major < 20 || major == 20 && minor < 10 {
		return api.Finding{Check: check, Level: api.Bad, Detail: "Docker Engine " + version, Remedy: "install 20.10 or later"}
	}
	return ok(check, "Docker Engine %s", version)
}
