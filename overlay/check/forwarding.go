package check

import (
	"context"
	"fmt"
	"os/exec"

	"github.com/google/nftables"

	"shoal/api"
)

// forwarding looks for a firewall policy to which shoal cannot add an exception.
func forwarding(ctx context.Context) []api.Finding {
	chains, err := new(nftables.Conn).ListChains()
	if err != nil {
		return []api.Finding{{Check: "forwarding", Level: api.Warn, Detail: fmt.Sprintf("cannot read the firewall rules: %v", err), Remedy: "run this as root"}}
	}
	_, err = exec.LookPath("iptables-save")
	found := forwardPolicy(chains, err == nil)
	if found.Level == api.Warn && readFirewall(ctx).ForwardsClusterTraffic() {
		found = ok("forwarding", "nftables has exceptions for cluster traffic")
	}
	return []api.Finding{found}
}

func forwardPolicy(chains []*nftables.Chain, hasIptables bool) api.Finding {
	for _, c := range chains {
		if c.Policy == nil || *c.Policy != nftables.ChainPolicyDrop || c.Hooknum == nil || *c.Hooknum != *nftables.ChainHookForward {
			continue
		}
		detail := fmt.Sprintf("chain %s of nftables table %s drops forwarded traffic by default", c.Name, c.Table.Name)
		switch ofIptables := c.Table.Name == "filter" && c.Name == "FORWARD" && c.Table.Family != nftables.TableFamilyINet; {
		case !ofIptables:
			return api.Finding{Check: "forwarding", Level: api.Warn, Detail: detail, Remedy: `make sure that it has the rules iifname "shoal*" accept and oifname "shoal*" accept`}
		case !hasIptables:
			return api.Finding{Check: "forwarding", Level: api.Bad, Detail: detail + ", and iptables is not installed", Remedy: "install iptables, with which shoal adds its exceptions"}
		}
	}
	return ok("forwarding", "no default policy blocks cluster traffic")
}
