package hostfilter

import (
	"fmt"
	"slices"
	"strings"

	"shoal/internal/text/shellword"
)

// comment marks the rules that open a port. The daemon's own rules have another.
const comment = "shoal-setup"

const (
	fromCluster = `iifname "shoal*"`
	toCluster   = `oifname "shoal*"`
)

// ForwardsClusterTraffic reports whether the nftables rules could be read, and drop no routed traffic of cluster networks.
func (h Host) ForwardsClusterTraffic() bool {
	return slices.ContainsFunc(h.active, func(s ruleset) bool {
		isRead := slices.ContainsFunc(s.chains(), func(c *chain) bool { return c.hook == "forward" })
		return isRead && s.blocks(Packet{forwarded: fromCluster}) == nil && s.blocks(Packet{forwarded: toCluster}) == nil
	})
}

// Forwarded returns the routed traffic of cluster networks, and of builds on the engine's default bridge.
func Forwarded() []Packet {
	return []Packet{
		{forwarded: fromCluster},
		{forwarded: toCluster},
		{forwarded: `iifname "docker0"`},
		{forwarded: `oifname "docker0" ct state established,related`},
	}
}

// Change opens ports in plain iptables and nftables rules.
type Change struct {
	// Firewalls names those that change.
	Firewalls []string
	// Commands change the active rules, and Save the files that are loaded at boot. Both are shell commands.
	Commands, Save []string
	// Unsaved are the commands whose rules no known file takes, in a form that works after a reboot.
	Unsaved []string
}

// Open returns the change that admits the packets. Each rule goes directly before the one that drops everything
// else, so that the operator's bans still apply. A port that the operator has closed or restricted stays so.
func (h Host) Open(packets []Packet) (c Change) {
	for _, set := range h.active {
		before := len(c.Commands)
		for _, p := range packets {
			for _, b := range set.defaultBlocks(p) {
				c.Commands = append(c.Commands, set.command(b, p))
				if !h.isSaved(set.program, b.chain, p) {
					c.Unsaved = append(c.Unsaved, set.command(block{b.chain, &rule{}}, p))
				}
			}
		}
		if len(c.Commands) > before {
			c.Firewalls = append(c.Firewalls, set.name())
		}
	}
	// In a table for both IP families, two packets need the same rule.
	c.Commands = slices.Compact(c.Commands)
	c.Unsaved = slices.Compact(c.Unsaved)
	for _, set := range h.saved {
		if !slices.Contains(c.Firewalls, set.name()) {
			continue
		}
		if lines := set.edited(packets); len(lines) > len(set.lines) {
			c.Save = append(c.Save, set.saveCommand(lines))
		}
	}
	return c
}

func (s ruleset) defaultBlocks(p Packet) []block {
	return slices.DeleteFunc(s.blocks(p), func(b block) bool { return !b.isDefault() })
}

// isSaved reports whether a file has the end of the chain, at which packets to any other port are dropped.
func (h Host) isSaved(program string, c *chain, p Packet) bool {
	p.Port = -1
	isSameChain := func(b block) bool { return b.chain.table == c.table && b.chain.name == c.name }
	return slices.ContainsFunc(h.saved, func(s ruleset) bool {
		return s.program == program && slices.ContainsFunc(s.defaultBlocks(p), isSameChain)
	})
}

func (s ruleset) acceptRule(p Packet) string {
	if !s.isNft() {
		text := fmt.Sprintf("-p %s --dport %d -m comment --comment %s -j ACCEPT", p.Protocol, p.Port, comment)
		if p.From.IsValid() {
			return fmt.Sprintf("-s %s %s", p.From, text)
		}
		return text
	}
	match := fmt.Sprintf("%s dport %d", p.Protocol, p.Port)
	if p.forwarded != "" {
		match = p.forwarded
	} else if p.From.IsValid() {
		match = fmt.Sprintf("%s saddr %s %s", family(p.IPv6), p.From, match)
	}
	return fmt.Sprintf("%s accept comment %q", match, comment)
}

// command accepts a packet before a block. A rule without a position stands for the top of the chain.
func (s ruleset) command(b block, p Packet) string {
	c := b.chain
	if !s.isNft() {
		place := "-A " + shellword.Quote(c.name)
		if b.rule != nil {
			place = strings.TrimSpace("-I " + shellword.Quote(c.name) + " " + b.rule.position)
		}
		return fmt.Sprintf("%s -w %s %s", s.program, place, s.acceptRule(p))
	}
	words := []string{"nft", "insert", "rule", c.family, c.table, c.name}
	if b.rule == nil {
		words[1] = "add"
	} else if b.rule.position != "" {
		words = append(words, "position", b.rule.position)
	}
	return shellword.Join(append(words, s.acceptRule(p)))
}

// edited returns the lines of a file with the missing rules. Saving the active rules instead would include the engine's.
func (s ruleset) edited(packets []Packet) (lines []string) {
	added := map[int][]string{}
	for _, p := range packets {
		for _, b := range s.defaultBlocks(p) {
			line := b.chain.endLine
			if b.rule != nil {
				line = b.rule.line
			}
			prefix := "-A " + b.chain.name + " "
			if s.isNft() {
				prefix = "\t\t"
			}
			added[line] = append(added[line], prefix+s.acceptRule(p))
		}
	}
	for i, line := range s.lines {
		lines = append(lines, slices.Compact(added[i])...)
		lines = append(lines, line)
	}
	return lines
}

// saveCommand replaces a file only with one that loads, because a host would otherwise boot without its firewall.
func (s ruleset) saveCommand(lines []string) string {
	check := s.program + "-restore --test"
	if s.isNft() {
		check = "nft --check --file"
	}
	const script = `file=$(readlink -f %s); new=$file.shoal
cp -a "$file" "$new" && printf %%s %s >"$new" && %s "$new" && sync "$new" && mv "$new" "$file" || { rm -f "$new"; exit 1; }`
	return fmt.Sprintf(script, shellword.Quote(s.file), shellword.Quote(strings.Join(lines, "\n")), check)
}
