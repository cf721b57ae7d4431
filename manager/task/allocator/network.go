package allocator

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/apierr"
	"shoal/raftstore/state"
)

// Options of the driver that a network may have. Others have no effect.
const (
	OptionEncrypted = "encrypted"
	OptionMTU       = "com.docker.network.driver.mtu"
	OptionVNI       = "com.docker.network.driver.overlay.vxlanid_list"

	// optionSerial is what Swarm's networks say of their address driver; it is
	// how addresses are given out here too.
	optionSerial = "com.docker.network.ipam.serial"
)

// Numbers of VXLAN networks.
const (
	meshVNI  = 4095 // of the network between the nodes: no user's network has it
	firstVNI = 4097 // 4096 is that of ingress, as in Swarm
	lastVNI  = 1<<24 - 1
)

// Bounds of a network's MTU: the least that the families ask of a link, and
// the most that fits in a packet of 64 KiB with VXLAN's headers.
const (
	minMTU  = 576
	minMTU6 = 1280
	maxMTU  = 65535 - 50
)

// CheckNetwork refuses a network that no state of the cluster could take in.
func CheckNetwork(r *network.CreateRequest) error {
	if err := checkKind(r); err != nil {
		return err
	}
	if isNodeLocal(r.Driver) {
		return checkLocal(r)
	}
	if _, err := readOptions(r); err != nil {
		return apierr.At("Options", err)
	}
	_, err := readPools(r)
	return apierr.At("IPAM", err)
}

// NetworkWarnings names what has no effect in r, from which n was made, and what
// may surprise its user.
func NetworkWarnings(n *state.Network, r *network.CreateRequest, hosts []HostNetwork) (warnings []string) {
	if n.NodeLocal {
		warnings = localWarnings(r)
	} else {
		warnings = overlayWarnings(n, r)
	}
	if r.IPAM != nil {
		for _, key := range slices.Sorted(maps.Keys(r.IPAM.Options)) {
			if key != optionSerial {
				warnings = append(warnings, "IPAM option "+key+" has no effect: the default IPAM driver has no options")
			}
		}
	}
	for i, w := range warnings {
		warnings[i] = "network " + r.Name + ": " + w
	}
	if overlap := OverlapWarning(n, hosts); overlap != "" {
		warnings = append(warnings, overlap)
	}
	return warnings
}

func overlayWarnings(n *state.Network, r *network.CreateRequest) (warnings []string) {
	for _, key := range slices.Sorted(maps.Keys(r.Options)) {
		if key != OptionEncrypted && key != OptionMTU && key != OptionVNI {
			warnings = append(warnings, "option "+key+" has no effect: overlay networks use "+OptionEncrypted+", "+OptionMTU+" and "+OptionVNI)
		}
	}
	for _, c := range requestedPools(r) {
		subnet, _ := netip.ParsePrefix(c.Subnet) // checked by readPools
		switch {
		case slices.ContainsFunc(n.Pools, func(p state.Pool) bool { return p.Subnet == subnet }):
		case subnet.Addr().Is6() && !n.Spec.IPv6Enabled:
			warnings = append(warnings, "subnet "+c.Subnet+" has no effect without EnableIPv6 (--ipv6, enable_ipv6)")
		default:
			warnings = append(warnings, "subnet "+c.Subnet+" has no effect: a network uses only its first subnet of each family")
		}
	}
	return warnings
}

// NewNetwork makes the network that r asks for: its number and its subnets are
// those asked for, else the lowest that no other network of the view has and that
// avoid the host networks, by default those that the nodes last reported.
func NewNetwork(v *state.View, id string, r *network.CreateRequest, hosts ...HostNetwork) (*state.Network, error) {
	if err := checkKind(r); err != nil {
		return nil, err
	}
	if isNodeLocal(r.Driver) {
		return newLocalNetwork(id, r)
	}
	o, err := readOptions(r)
	if err != nil {
		return nil, err
	}
	if len(hosts) == 0 {
		hosts = v.HostNetworks()
	}
	pools, err := allocatePools(v, r, hosts)
	if err != nil {
		return nil, apierr.At("IPAM", err)
	}
	n := &state.Network{Pools: pools, Encrypted: o.encrypted, MTU: o.mtu}
	if n.VNI, err = allocateVNI(v, o.vni); err != nil {
		return nil, apierr.At("Options", err)
	}
	n.ID, n.Spec = id, spec(r)
	n.DriverState = swarm.Driver{Name: "overlay", Options: maps.Clone(r.Options)}
	if n.DriverState.Options == nil {
		n.DriverState.Options = map[string]string{}
	}
	n.DriverState.Options[OptionVNI] = strconv.FormatUint(uint64(n.VNI), 10)
	n.IPAMOptions = &swarm.IPAMOptions{Driver: swarm.Driver{Name: "default"}, Configs: configs(pools)}
	return n, nil
}

// spec is what was asked for, in the form of the cluster's API.
func spec(r *network.CreateRequest) swarm.NetworkSpec {
	s := swarm.NetworkSpec{
		Annotations:         swarm.Annotations{Name: r.Name, Labels: maps.Clone(r.Labels)},
		DriverConfiguration: &swarm.Driver{Name: cmp.Or(r.Driver, "overlay"), Options: maps.Clone(r.Options)},
		IPv6Enabled:         enabled(r.EnableIPv6, false), Internal: r.Internal, Attachable: r.Attachable, Ingress: r.Ingress,
		Scope: "swarm",
	}
	if s.Labels == nil {
		s.Labels = map[string]string{}
	}
	if r.IPAM != nil {
		s.IPAMOptions = &swarm.IPAMOptions{Driver: swarm.Driver{Name: r.IPAM.Driver}}
		for _, c := range r.IPAM.Config {
			s.IPAMOptions.Configs = append(s.IPAMOptions.Configs, swarm.IPAMConfig{Subnet: c.Subnet, Range: c.IPRange, Gateway: c.Gateway})
		}
	}
	return s
}

func configs(pools []state.Pool) (out []swarm.IPAMConfig) {
	for _, p := range pools {
		c := swarm.IPAMConfig{Subnet: p.Subnet.String(), Gateway: p.Gateway.String()}
		if p.Range.IsValid() {
			c.Range = p.Range.String()
		}
		out = append(out, c)
	}
	return out
}

func enabled(p *bool, otherwise bool) bool {
	if p == nil {
		return otherwise
	}
	return *p
}

// checkKind refuses the kinds of networks that are the engine's alone.
func checkKind(r *network.CreateRequest) error {
	switch {
	case r.ConfigOnly:
		return apierr.Unsupported("ConfigOnly (--config-only)", "create it on each node, through that node's socket")
	case configFrom(r) != "" && !isNodeLocal(r.Driver):
		return apierr.Unsupported("ConfigFrom (--config-from)", "set the options on the overlay network itself, or use the bridge, macvlan or ipvlan driver")
	case r.Ingress && cmp.Or(r.Driver, "overlay") != "overlay":
		return errdefs.ErrNotImplemented.WithMessage("rpc error: code = Unimplemented desc = only overlay driver is currently supported for ingress network")
	case cmp.Or(r.Driver, "overlay") != "overlay" && !isNodeLocal(r.Driver):
		return apierr.At("Driver", apierr.Unsupported("Driver "+r.Driver+" with scope swarm", "use overlay, bridge, macvlan or ipvlan"))
	case r.Scope != "" && r.Scope != "swarm" && r.Scope != "global":
		return apierr.Invalid("invalid Scope: %q, cluster networks have scope swarm", r.Scope)
	case r.Ingress && r.Attachable:
		return errdefs.ErrInvalidArgument.WithMessage("rpc error: code = InvalidArgument desc = ingress network cannot be attachable")
	case !enabled(r.EnableIPv4, true):
		return apierr.Invalid("IPv4 cannot be disabled in a Swarm scoped network")
	case r.IPAM == nil:
		return nil
	case cmp.Or(r.IPAM.Driver, "default") != "default":
		return apierr.At("IPAM.Driver", apierr.Unsupported("IPAM.Driver "+r.IPAM.Driver, "managers allocate addresses, so omit it"))
	}
	return nil
}

// options are the options of the driver, read.
type options struct {
	encrypted bool
	mtu       int
	vni       uint32
}

func readOptions(r *network.CreateRequest) (o options, err error) {
	for _, key := range slices.Sorted(maps.Keys(r.Options)) {
		value := r.Options[key]
		switch key {
		case OptionEncrypted:
			o.encrypted, err = strconv.ParseBool(cmp.Or(value, "true"))
			if err != nil {
				return o, apierr.Invalid("invalid option %s: %q, must be true or false", key, value)
			}
		case OptionMTU:
			least := minMTU
			if enabled(r.EnableIPv6, false) {
				least = minMTU6
			}
			o.mtu, err = strconv.Atoi(value)
			if err != nil || o.mtu < least || o.mtu > maxMTU {
				return o, apierr.Invalid("invalid option %s: %q, must be from %d to %d", key, value, least, maxMTU)
			}
		case OptionVNI:
			n, err := strconv.ParseUint(value, 10, 32)
			if err != nil || n == 0 || n > lastVNI || n == meshVNI {
				return o, apierr.Invalid("invalid option %s: %q, must be one number from 1 to %d; %d is reserved for the routing mesh", key, value, lastVNI, meshVNI)
			}
			o.vni = uint32(n)
		}
	}
	if o.encrypted && r.Ingress {
		return o, apierr.Unsupported("Options encrypted of an ingress network", "routing mesh traffic cannot be encrypted, so omit it")
	}
	return o, nil
}

// allocateVNI returns wish if it is free; wish 0 is the lowest that is.
func allocateVNI(v *state.View, wish uint32) (uint32, error) {
	if wish != 0 {
		if other := v.NetworkByVNI(wish); other != nil {
			return 0, apierr.Precondition("option %s: VXLAN ID %d is in use by network %s", OptionVNI, wish, other.Spec.Name)
		}
		return wish, nil
	}
	for vni := uint32(firstVNI); vni <= lastVNI; vni++ {
		if v.NetworkByVNI(vni) == nil {
			return vni, nil
		}
	}
	return 0, apierr.Precondition("all VXLAN IDs up to %d are taken: remove networks", lastVNI)
}
