package provision

import (
	"context"
	"fmt"
	"strings"

	"shoal/cli/workflow/provision/plan"
	"shoal/internal/host/hostfilter"
	"shoal/internal/net/nodeaddr"
	"shoal/internal/text/shellword"
)

func (h *host) readFilter(ctx context.Context) error {
	out, err := h.session.Run(ctx, hostfilter.Script)
	if err != nil {
		return fmt.Errorf("read the firewall rules: %w", err)
	}
	h.filter = hostfilter.Parse(out)
	h.ClusterPortRule = h.filter.RuleAgainst(nodeaddr.Cluster)
	return nil
}

// firewallsFor names the firewalls that need the rules.
func (h *host) firewallsFor(rules []plan.Rule) string {
	names := h.filter.Open(plan.Packets(rules)).Firewalls
	if h.Firewall.Name != "" && len(rules) > 0 {
		names = append(names, h.Firewall.Name)
	}
	return strings.Join(names, " and ")
}

// allow adds rules to the host's active firewalls.
func (h *host) allow(ctx context.Context, rules []plan.Rule) error {
	var commands []string
	for _, command := range h.Firewall.Commands(rules) {
		commands = append(commands, shellword.Join(command))
	}
	if len(commands) > 0 {
		if _, err := h.session.Run(ctx, strings.Join(commands, "\n")); err != nil {
			return fmt.Errorf("open ports in %s: %w", h.Firewall.Name, err)
		}
	}
	packets := plan.Packets(rules)
	if h.Member == nil {
		packets = append(packets, hostfilter.Forwarded()...)
	}
	return h.openPlainRules(ctx, packets)
}

// openPlainRules changes the files first, so that a repeated run can go by the active rules.
func (h *host) openPlainRules(ctx context.Context, packets []hostfilter.Packet) error {
	if len(h.filter.Open(packets).Commands) == 0 {
		return nil
	}
	if err := h.readFilter(ctx); err != nil { // the positions of the rules may have changed
		return err
	}
	change := h.filter.Open(packets)
	if len(change.Commands) == 0 {
		return nil
	}
	names := strings.Join(change.Firewalls, " and ")
	if _, err := h.session.Run(ctx, strings.Join(append(change.Save, change.Commands...), "\n")); err != nil {
		return fmt.Errorf("open ports in %s: %w\n  Run these commands on the host, and add them to the rules that it loads at boot:\n    %s",
			names, err, strings.Join(change.Commands, "\n    "))
	}
	h.unsavedRules = append(h.unsavedRules, change.Unsaved...)
	return nil
}

func (f *formation) warnOfUnsavedRules() {
	for _, h := range f.all {
		if len(h.unsavedRules) > 0 {
			f.warn("%s: the new firewall rules last until a reboot, because shoal found no file that has their chain with one rule on each line. Add these commands to what loads the host's rules:\n    %s",
				h.Name, strings.Join(h.unsavedRules, "\n    "))
		}
	}
}
