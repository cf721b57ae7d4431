// Package hostfilter finds the rule of a host's firewall that blocks a port, and the commands that open it.
// It reads ufw, firewalld, and plain iptables and nftables rules. Its functions are pure.
package hostfilter

import (
	"cmp"
	_ "embed"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Script prints the input of [Parse]. It needs root, and changes nothing.
//
//go:embed rules.sh
var Script string

// Packet is the first packet of a connection to the host.
type Packet struct {
	Protocol string
	Port     int
	IPv6     bool
	From     netip.Addr // invalid: from anywhere

	// forwarded is an nftables match. It stands for routed traffic, in place of the other fields.
	forwarded string
}

// Host has the firewall rules of a host.
type Host struct {
	ufw, zone string
	// saved are the files from which the active rules are loaded at boot.
	active, saved []ruleset
}

// Parse reads the output of [Script].
func Parse(output string) (h Host) {
	for section := range strings.SplitSeq(output, "\n@@ ") {
		header, text, _ := strings.Cut(section, "\n")
		program, file, _ := strings.Cut(header, " ")
		set := ruleset{program: program, file: file, lines: strings.Split(text, "\n")}
		switch {
		case program == "":
		case program == "ufw":
			h.ufw = text
		case program == "firewalld":
			h.zone = text
		case file == "":
			h.active = append(h.active, set)
		default:
			h.saved = append(h.saved, set)
		}
	}
	return h
}

// Cause is why a firewall blocks a port.
type Cause struct {
	Detail, Remedy string
	// isExplicit means that a rule singles out the port.
	isExplicit bool
}

// RuleAgainst describes the rule with which the operator has closed a TCP port, or returns "". Set-up does not override it.
func (h Host) RuleAgainst(port uint16) string {
	for _, cause := range h.Causes(port) {
		if cause.isExplicit {
			return cause.Detail
		}
	}
	return ""
}

// Causes returns what blocks a TCP port for IPv4 clients. A port that is open to chosen clients has none.
func (h Host) Causes(port uint16) []Cause {
	causes := slices.Concat(ufwCauses(h.ufw, port), zoneCauses(h.zone, port))
	packet := Packet{Protocol: "tcp", Port: int(port)}
	for _, set := range h.active {
		for _, b := range set.blocks(packet) {
			causes = append(causes, Cause{
				Detail:     fmt.Sprintf("%s blocks port %d/tcp with %s", set.name(), port, b),
				Remedy:     fmt.Sprintf("run %s, and add the same rule to those that the host loads at boot", set.command(b, packet)),
				isExplicit: !b.isDefault(),
			})
		}
	}
	return causes
}

// listsPort reads words such as 80, 80,443/tcp, 8000:9000/tcp and 8000-9000/tcp.
func listsPort(text string, port int) bool {
	for word := range strings.FieldsSeq(text) {
		list, protocol, _ := strings.Cut(word, "/")
		for item := range strings.SplitSeq(strings.ReplaceAll(list, ":", "-"), ",") {
			first, last, _ := strings.Cut(item, "-")
			low, err := strconv.Atoi(first)
			high, _ := strconv.Atoi(cmp.Or(last, first)) // 0 matches no port
			isInRange := err == nil && low <= port && port <= high
			if isInRange && cmp.Or(protocol, "tcp") == "tcp" {
				return true
			}
		}
	}
	return false
}
