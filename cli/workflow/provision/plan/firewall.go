package plan

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/host/hostfilter"
	"shoal/internal/net/nodeaddr"
)

// Rule allows incoming traffic.
type Rule struct {
	From netip.Addr // invalid: from anywhere
	Port nodeaddr.Port
}

// Ports are those that a cluster uses between its nodes, and for its routes.
type Ports struct {
	Nodes, Routes []nodeaddr.Port
}

// ProbeRules let the other hosts test the cluster port of a new host, from any address that they may have.
func ProbeRules(self Placement, all []Placement) (rules []Rule) {
	if self.Member != nil {
		return nil
	}
	port := nodeaddr.Defaults()[0]
	for _, peer := range all {
		if peer.Name == self.Name {
			continue
		}
		if !peer.Addr.IsValid() && self.Addr.IsValid() {
			return []Rule{{Port: port}}
		}
		for _, addr := range peer.Candidates() {
			rules = appendNew(rules, Rule{addr, port})
		}
	}
	return rules
}

// Rules returns what a host must allow in addition to what it has as a member. A node without
// inbound ports has no known source address, so the authenticated ports are opened to all for it.
func Rules(self Placement, all []Placement, used Ports) (rules []Rule) {
	for _, peer := range all {
		isKnown := self.Member != nil && peer.Member != nil
		if peer.Name == self.Name || isKnown {
			continue
		}
		for _, port := range used.Nodes {
			if peer.Addr.IsValid() || port.Authenticated && self.Addr.IsValid() {
				rules = appendNew(rules, Rule{peer.Addr, port})
			}
		}
	}
	if self.Member == nil {
		for _, port := range used.Routes {
			rules = append(rules, Rule{Port: port})
		}
	}
	return rules
}

// Packets returns what plain iptables and nftables rules must accept.
func Packets(rules []Rule) (packets []hostfilter.Packet) {
	for _, r := range rules {
		p := hostfilter.Packet{Protocol: r.Port.Protocol, Port: r.Port.Number, From: r.From, IPv6: r.From.Is6()}
		packets = append(packets, p)
		if !r.From.IsValid() {
			p.IPv6 = true
			packets = append(packets, p)
		}
	}
	return packets
}

// Commands returns the commands that add the rules. They can be repeated, and neither enable nor reload the firewall.
func (f Firewall) Commands(rules []Rule) [][]string {
	rules = slices.DeleteFunc(slices.Clone(rules), func(r Rule) bool { return f.NoIPv6 && r.From.Is6() })
	switch {
	case len(rules) == 0:
		return nil
	case f.Name == "ufw":
		return ufwCommands(rules)
	case f.Name == "firewalld":
		return firewalldCommands(rules, f.Zones)
	}
	return nil
}

// ufwCommands combines the ports of one source and protocol, because ufw starts slowly.
func ufwCommands(rules []Rule) (commands [][]string) {
	for _, from := range sources(rules) {
		for _, protocol := range []string{"tcp", "udp"} {
			var numbers []string
			for _, r := range rules {
				if r.From == from && r.Port.Protocol == protocol {
					numbers = append(numbers, strconv.Itoa(r.Port.Number))
				}
			}
			source := "any"
			if from.IsValid() {
				source = from.String()
			}
			if len(numbers) > 0 {
				commands = append(commands, []string{"ufw", "allow", "proto", protocol, "from", source, "to", "any", "port", strings.Join(numbers, ",")})
			}
		}
	}
	return commands
}

// firewalldCommands changes the running and the permanent configuration, because a reload would drop the user's temporary rules.
func firewalldCommands(rules []Rule, zones []string) (commands [][]string) {
	var openPorts, richRules []string
	for _, r := range rules {
		if !r.From.IsValid() {
			openPorts = append(openPorts, "--add-port="+r.Port.String())
			continue
		}
		family := "ipv4"
		if r.From.Is6() {
			family = "ipv6"
		}
		richRules = append(richRules, fmt.Sprintf("--add-rich-rule=rule family=%s source address=%s port port=%d protocol=%s accept",
			family, r.From, r.Port.Number, r.Port.Protocol))
	}
	for _, zone := range zones {
		for _, options := range [][]string{openPorts, richRules} {
			if len(options) > 0 {
				command := append([]string{"firewall-cmd", "--zone=" + zone}, options...)
				commands = append(commands, command, slices.Concat(command, []string{"--permanent"}))
			}
		}
	}
	return commands
}

// Describe summarizes rules, as in "2377/tcp from 192.0.2.2, 192.0.2.3", with a phrase for each set of ports.
func Describe(rules []Rule) (phrases []string) {
	var lists []string
	addrs := map[string][]string{}
	for _, from := range sources(rules) {
		var names []string
		for _, r := range rules {
			if r.From == from {
				names = append(names, r.Port.String())
			}
		}
		list := strings.Join(names, ", ")
		lists = appendNew(lists, list)
		if from.IsValid() {
			addrs[list] = append(addrs[list], from.String())
		} else {
			addrs[list] = append(addrs[list], "anywhere")
		}
	}
	for _, list := range lists {
		phrases = append(phrases, list+" from "+strings.Join(addrs[list], ", "))
	}
	return phrases
}

func sources(rules []Rule) (from []netip.Addr) {
	for _, r := range rules {
		from = appendNew(from, r.From)
	}
	return from
}
