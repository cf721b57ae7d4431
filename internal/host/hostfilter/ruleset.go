package hostfilter

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// ruleset is the text of plain rules, as a program prints or loads it.
type ruleset struct {
	program string // iptables, ip6tables or nft
	file    string // empty for the active rules
	lines   []string
}

func (s ruleset) isNft() bool { return s.program == "nft" }

func (s ruleset) name() string {
	if s.isNft() {
		return "nftables"
	}
	return s.program
}

func (s ruleset) chains() []*chain {
	if s.isNft() {
		return parseNft(s.lines)
	}
	return parseIptables(s.lines, s.program == "ip6tables")
}

type chain struct {
	family, table, name string // in nftables' terms
	hook                string
	dropsByDefault      bool
	rules               []rule
	endLine             int
}

func (c *chain) receives(p Packet) bool {
	isIP := slices.Contains([]string{"inet", "ip", "ip6"}, c.family)
	if p.forwarded != "" {
		return isIP && c.hook == "forward"
	}
	return c.hook == "input" && (c.family == "inet" || c.family == family(p.IPv6))
}

// selects reports whether the chain has exceptions or bans of its own.
func (c *chain) selects() bool {
	return slices.ContainsFunc(c.rules, func(r rule) bool { return r.verdict == "accept" || r.verdict == "return" || r.sources != "" })
}

func family(ipv6 bool) string {
	if ipv6 {
		return "ip6"
	}
	return "ip"
}

// rule has the usual conditions, each as a list with commas.
type rule struct {
	text     string
	line     int
	position string // its number for iptables, and its handle for nft

	protocols, ports, sources, states, link string
	// hasOtherCondition makes it match no packet: a ban list does not decide whether a port is open.
	// A limit on the rate of matches is no such condition, because ordinary traffic is below it.
	hasOtherCondition bool
	verdict, target   string // in nftables' terms
}

// internalLink matches interfaces at which no clients arrive.
var internalLink = regexp.MustCompile(`^(lo$|docker|br-|veth|shoal|virbr|tailscale|wg|tun)`)

func lists(list, item string) bool {
	return list == "" || slices.Contains(strings.Split(strings.ToLower(list), ","), item)
}

func (r rule) namesPort(p Packet) bool {
	numeric := strings.NewReplacer("https", "443", "http", "80").Replace(r.ports)
	return lists(r.protocols, p.Protocol) && listsPort(numeric, p.Port)
}

func (r rule) matches(p Packet) bool {
	if p.forwarded != "" && strings.HasPrefix(r.text, p.forwarded+" accept") {
		return true
	}
	// An interface on which everything is accepted is a private one.
	isPrivateLink := internalLink.MatchString(r.link) || r.link != "" && r.verdict == "accept" && r.ports == ""
	if r.hasOtherCondition || isPrivateLink {
		return false
	}
	hasPort := r.ports == "" || r.namesPort(p)
	return hasPort && lists(r.protocols, p.Protocol) && lists(r.states, "new") && r.hasSource(p.From)
}

func (r rule) hasSource(from netip.Addr) bool {
	for source := range strings.SplitSeq(r.sources, ",") {
		subnet, _ := netip.ParsePrefix(source) // an invalid one contains nothing
		if source == "" || source == from.String() || subnet.Contains(from) {
			return true
		}
	}
	return false
}

// restricts reports whether the operator has opened the port to chosen clients only.
func (r rule) restricts(p Packet) bool {
	isOperators := !strings.Contains(r.text, "shoal") // in the comment, or in the name of an interface
	return !p.From.IsValid() && isOperators && r.verdict == "accept" && r.namesPort(p)
}

// block is the place where a packet is dropped. Its rule is nil for the chain's policy.
type block struct {
	chain *chain
	rule  *rule
}

func (b block) String() string {
	if b.rule == nil {
		return "the policy of chain " + b.chain.name
	}
	return fmt.Sprintf("the rule '%s' in chain %s", b.rule.text, b.chain.name)
}

// isDefault is false for a rule that singles out the port or the source.
func (b block) isDefault() bool { return b.rule == nil || b.rule.ports == "" && b.rule.sources == "" }

// blocks has an entry for each base chain that drops the packet, because all of them must accept it.
func (s ruleset) blocks(p Packet) (found []block) {
	chains := s.chains()
	for _, c := range chains {
		if !c.receives(p) {
			continue
		}
		switch end := follow(chains, c, p, map[*chain]bool{}); {
		case end.rule == nil && c.dropsByDefault:
			found = append(found, block{chain: c})
		case end.rule != nil && end.rule.verdict != "accept":
			found = append(found, end)
		}
	}
	return found
}

// follow returns the rule that decides on a packet, if there is one.
func follow(chains []*chain, c *chain, p Packet, seen map[*chain]bool) block {
	seen[c] = true
	for _, r := range c.rules {
		if !r.matches(p) && !r.restricts(p) {
			continue
		}
		switch r.verdict {
		case "accept", "drop", "reject":
			return block{c, &r}
		case "return":
			return block{}
		}
		isTarget := func(to *chain) bool { return to.family == c.family && to.table == c.table && to.name == r.target }
		i := slices.IndexFunc(chains, isTarget)
		if i < 0 || seen[chains[i]] {
			continue
		}
		end := follow(chains, chains[i], p, seen)
		// An exception in a chain such as LOGDROP would also apply to the bans that jump there.
		jump := block{c, &r}
		dropsAll := end.rule != nil && end.rule.verdict != "accept" && end.isDefault()
		if dropsAll && (!jump.isDefault() || !end.chain.selects()) {
			return jump
		}
		if end.rule != nil || r.verdict == "goto" {
			return end
		}
	}
	return block{}
}
