// Package plan decides how hosts become nodes: what is wrong with them, what they lack, which addresses
// and roles they get, and which firewall rules they need. Its functions are pure.
package plan

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"shoal/api/schedspec"
	"shoal/cli/connect/remote"
	"shoal/internal/docker/platform"
)

// Node labels that set-up over SSH writes.
const (
	// DestinationLabel is the node's SSH destination, for later additions and upgrades.
	DestinationLabel = remote.DestinationLabel
	// FoundersLabel is on the first manager. It lists the hostnames that `cluster create` was given,
	// which tells an interrupted run from another cluster.
	FoundersLabel = "shoal.created-with"
)

// Host is a machine that is, or will be, a node.
type Host struct {
	Name string // the SSH destination; the hostname for a member without one
	Facts
	SSH SSH
	// Advertise is the address that the user has chosen, if any.
	Advertise netip.Addr
	// ClusterPortRule describes the firewall rule with which the operator has closed the cluster port, if any.
	ClusterPortRule string
	// ClusterID and NodeID are what its daemon reports. They are empty outside a cluster.
	ClusterID, NodeID string
	// Member is set if it is a node of the cluster that is being changed.
	Member *Member
}

// SSH describes the connection to a host.
type SSH struct {
	User string
	Root bool
	// Dialed are the addresses that ssh connects to. They may be translated.
	Dialed []netip.Addr
	// Local is the host's own end of the connection.
	Local netip.Addr
	// Proxied means that the connection passes a jump host, and Forwarded that a router changes its port.
	Proxied, Forwarded bool
}

// Member is what the cluster knows about a node.
type Member struct {
	ID, Hostname           string
	Manager, Leader, Ready bool
	Down, Left             bool
	CreatedAt              time.Time
	// Addr is invalid if the node accepts no connections.
	Addr   netip.Addr
	Labels map[string]string
	Taints []schedspec.Taint
}

// Facts are what a script has found on a host.
type Facts struct {
	Kernel, Machine, Hostname string
	// Identity is equal for two connections to the same host.
	Identity string
	// Distribution is the ID from os-release, followed by ID_LIKE.
	Distribution  []string
	Programs      []string
	Systemd       bool
	Groups        []string // of the SSH user
	Addrs         []netip.Prefix
	Networks      []netip.Prefix // its IPv4 addresses and routes
	Engine        string         // its version; empty if it does not run
	InSwarm       bool
	DockerIsSnap  bool
	CloudInitRuns bool
	Firewall      Firewall
	Shoal         Installation
}

// Firewall is the active host firewall.
type Firewall struct {
	Name   string   // ufw or firewalld; empty if neither is active
	Zones  []string // of firewalld, for the host's interfaces
	NoIPv6 bool     // it accepts no IPv6 rules
}

// Installation is the shoal that a host already has.
type Installation struct {
	Path, Version, SHA256 string
	Package               string // deb or rpm, if a package owns Path
	// RunningSHA256 is that of the executable of shoal.service, if it runs.
	RunningSHA256       string
	HasSocket, HasState bool
	ElectionTimeout     time.Duration // 0 if it is not configured
}

// ParseFacts reads lines of KEY=VALUE. Keys of lists are repeated.
func ParseFacts(text string) Facts {
	var f Facts
	texts := map[string]*string{
		"kernel": &f.Kernel, "machine": &f.Machine, "hostname": &f.Hostname, "identity": &f.Identity, "engine": &f.Engine,
		"firewall": &f.Firewall.Name, "shoal": &f.Shoal.Path, "version": &f.Shoal.Version, "sha256": &f.Shoal.SHA256,
		"package": &f.Shoal.Package, "running": &f.Shoal.RunningSHA256,
	}
	lists := map[string]*[]string{"distribution": &f.Distribution, "program": &f.Programs, "groups": &f.Groups, "zone": &f.Firewall.Zones}
	flags := map[string]*bool{
		"systemd": &f.Systemd, "swarm": &f.InSwarm, "no-ipv6": &f.Firewall.NoIPv6, "socket": &f.Shoal.HasSocket, "state": &f.Shoal.HasState,
		"snap": &f.DockerIsSnap, "cloud-init": &f.CloudInitRuns,
	}
	prefixes := map[string]*[]netip.Prefix{"address": &f.Addrs, "network": &f.Networks}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch {
		case texts[key] != nil:
			*texts[key] = value
		case lists[key] != nil:
			*lists[key] = appendNew(*lists[key], strings.Fields(value)...)
		case flags[key] != nil:
			*flags[key] = true
		case key == "election-timeout":
			f.Shoal.ElectionTimeout, _ = time.ParseDuration(value) // the daemon reports an invalid one
		case prefixes[key] != nil:
			if prefix, err := netip.ParsePrefix(value); err == nil {
				*prefixes[key] = append(*prefixes[key], prefix)
			}
		}
	}
	return f
}

// Arch returns Go's name for the host's architecture, or "" if shoal does not run on it.
func (f Facts) Arch() string {
	if arch := platform.Architecture(f.Machine); arch == "amd64" || arch == "arm64" {
		return arch
	}
	return ""
}

func (f Facts) has(program string) bool { return slices.Contains(f.Programs, program) }

func appendNew[T comparable](list []T, items ...T) []T {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
