package allocator

import (
	"cmp"
	"maps"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// isNodeLocal reports whether each node creates a network of this driver for itself.
func isNodeLocal(driver string) bool {
	return driver == "bridge" || driver == "macvlan" || driver == "ipvlan"
}

func configFrom(r *network.CreateRequest) string {
	if r.ConfigFrom == nil {
		return ""
	}
	return r.ConfigFrom.Network
}

func requestedPools(r *network.CreateRequest) []network.IPAMConfig {
	if r.IPAM == nil || len(r.IPAM.Config) == 0 {
		return nil
	}
	return r.IPAM.Config
}

// checkLocal leaves the driver's options to the engines.
func checkLocal(r *network.CreateRequest) error {
	if configFrom(r) != "" {
		return nil
	}
	if err := network.ValidateIPAM(r.IPAM, true); err != nil {
		return apierr.Invalid("%s", strings.ReplaceAll(err.Error(), "config:\n", "config: "))
	}
	return nil
}

func newLocalNetwork(id string, r *network.CreateRequest) (*state.Network, error) {
	if err := checkLocal(r); err != nil {
		return nil, err
	}
	n := &state.Network{NodeLocal: true, LocalPools: requestedPools(r)}
	n.ID, n.Spec = id, spec(r)
	n.DriverState = swarm.Driver{Name: r.Driver, Options: maps.Clone(r.Options)}
	n.IPAMOptions = &swarm.IPAMOptions{}
	if from := configFrom(r); from != "" {
		n.Spec.ConfigFrom = &network.ConfigReference{Network: from}
	}
	return n, nil
}

func localWarnings(r *network.CreateRequest) (warnings []string) {
	from, pools := configFrom(r), requestedPools(r)
	switch {
	case from != "" && (len(pools)+len(r.Options) > 0 || r.Internal || enabled(r.EnableIPv6, false)):
		warnings = append(warnings, "subnets, options, --internal and --ipv6 have no effect: they come from the config-only network "+from+" on each node")
	case from == "" && r.Driver != "bridge" && len(pools) > 0:
		warnings = append(warnings, "each node assigns addresses from "+cmp.Or(pools[0].IPRange, pools[0].Subnet)+
			" independently, so tasks on two nodes can get the same one: use static addresses, or --config-from with a range per node")
	}
	if r.Attachable {
		warnings = append(warnings, "only services can attach to a swarm-scoped "+r.Driver+" network; standalone containers cannot")
	}
	return warnings
}
