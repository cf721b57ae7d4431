package node

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/cli/command"
	"shoal/internal/net/nodeaddr"
)

const firewallWarning = `WARNING: the firewalls of the other nodes may still admit %s, the public address of node %s. ` +
	`Before you give it up, delete its rules on each node. One of these commands lists them:
    sudo ufw status numbered | grep -wF %[1]s
    sudo firewall-cmd --list-all-zones | grep -wF %[1]s
    sudo sh -c 'iptables-save; ip6tables-save; nft -a list ruleset' | grep -wF %[1]s
`

// warnAboutFirewalls names the rules that the set-up may have added for a removed node.
func warnAboutFirewalls(ctx context.Context, s *command.Shell, api *client.Client, removed swarm.Node) {
	addr, _ := netip.ParseAddr(removed.Status.Addr) // an invalid one is not public
	if !nodeaddr.IsPublic(addr) {
		return
	}
	others, _ := api.NodeList(ctx, swarm.NodeListOptions{}) // the removal has succeeded regardless
	if !hasAddress(others, removed.Status.Addr) {
		fmt.Fprintf(s.Err, firewallWarning, removed.Status.Addr, removed.Description.Hostname)
	}
}

// hasAddress is true after a host has joined again, or for nodes behind one NAT.
func hasAddress(nodes []swarm.Node, address string) bool {
	return slices.ContainsFunc(nodes, func(n swarm.Node) bool { return n.Status.Addr == address })
}
