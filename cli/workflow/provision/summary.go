package provision

import (
	"fmt"
	"slices"
	"strings"

	"shoal/cli/workflow/provision/plan"
	"shoal/internal/host/hostfilter"
)

func (f *formation) printPlan() {
	out := f.shell.Out
	fmt.Fprintln(out, "\nPlan:")
	for _, h := range f.all {
		steps := f.steps(h)
		isPromoted := f.placement(h).IsPromoted()
		if len(steps) == 0 && !isPromoted && !slices.Contains(f.named, h) {
			continue
		}
		role := f.placement(h).Role()
		if isPromoted {
			role = "a worker, to be promoted to a " + role
		} else if h.Member != nil {
			role = "already a " + role
		}
		fmt.Fprintf(out, "  %s: %s\n", h.Name, role)
		for _, step := range steps {
			fmt.Fprintf(out, "    %s\n", step)
		}
	}
	if f.source != nil {
		fmt.Fprintf(out, "  Restore the state, images and volumes of cluster %s from %s\n", f.source.Cluster, f.source.Repository)
		oldNodes := "Remove its nodes that do not reconnect, and give their labels to these hosts"
		if f.source.IsTrial {
			oldNodes = "Give these hosts the labels of its nodes, but change neither that cluster nor the repository"
		}
		fmt.Fprintln(out, "  "+oldNodes)
	} else if f.manager == nil {
		fmt.Fprintf(out, "  Encryption of traffic between nodes: %s\n", f.encryption())
		fmt.Fprintf(out, "  Address pools: %s for networks, %s for the routing mesh\n", f.pools.Networks, f.pools.Mesh)
	}
	if f.setup.ACMEEmail != "" {
		fmt.Fprintf(out, "  Contact for certificates: %s, which accepts the authority's terms\n", f.setup.ACMEEmail)
	}
	if len(newHosts(f.all)) > 0 && len(f.all) > 1 {
		fmt.Fprintln(out, "  A test between the hosts confirms or corrects the addresses and roles.")
	}
	addsManager := slices.ContainsFunc(newHosts(f.all), func(h *host) bool { return f.placement(h).Manager })
	if addsManager && f.manager != nil {
		fmt.Fprintln(out, "  If the round trip needs a longer election timeout, the managers' daemons restart one at a time. Containers keep running.")
	}
	fmt.Fprintln(out)
	for _, h := range f.all {
		f.printWarnings(h)
	}
}

func (f *formation) steps(h *host) (steps []string) {
	if h.Member == nil {
		steps = plan.InstallFor(h.Facts, f.available[h.Arch()]).Steps()
	}
	rules := plan.Rules(f.placement(h), f.placed, f.ports)
	rules = slices.DeleteFunc(rules, func(r plan.Rule) bool { return h.firewallsFor([]plan.Rule{r}) == "" })
	for _, phrase := range plan.Describe(rules) {
		steps = append(steps, h.firewallsFor(rules)+": allow "+phrase)
	}
	if h.Member == nil && len(h.filter.Open(hostfilter.Forwarded()).Commands) > 0 {
		steps = append(steps, "nftables: forward the traffic of containers")
	}
	if f.joinsGroup(h) {
		steps = append(steps, "add "+h.SSH.User+" to the group docker, which has root access")
	}
	if h.Member == nil && h.Systemd {
		steps = append(steps, "enable and start shoal.service")
	}
	return steps
}

func (f *formation) printWarnings(h *host) {
	if !h.isInspected() {
		if rules := plan.Rules(f.placement(h), f.placed, f.ports); len(rules) > 0 {
			f.warn("%s: %v\n  If it has a firewall, allow %s", h.Name, h.err, strings.Join(plan.Describe(rules), ", and "))
		}
		return
	}
	if h.Member != nil {
		return
	}
	if missing := plan.InstallFor(h.Facts, f.available[h.Arch()]).Unavailable; len(missing) > 0 {
		f.warn("%s: install %s yourself to move and back up volumes%s", h.Name, strings.Join(missing, " and "), h.InstallHint())
	}
	if !h.Systemd {
		f.warn("%s has no systemd: configure its init system to run 'shoal daemon' at boot", h.Name)
	}
}
