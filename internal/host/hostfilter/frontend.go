package hostfilter

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// ufwRule matches a line of `ufw status verbose`: its target, action and source.
var ufwRule = regexp.MustCompile(`(?m)^(.*?) +(ALLOW|LIMIT|DENY|REJECT) IN +(\S+)`)

func ufwCauses(status string, port uint16) []Cause {
	for _, match := range ufwRule.FindAllStringSubmatch(status, -1) {
		switch action := match[2]; {
		case !listsPort(match[1], int(port)):
		case action == "ALLOW" || action == "LIMIT":
			return nil
		case match[3] == "Anywhere":
			return []Cause{{
				Detail:     fmt.Sprintf("ufw blocks port %d/tcp with the rule '%s'", port, strings.Join(match[1:], " ")),
				Remedy:     "find that rule with ufw status numbered, and remove it with ufw delete",
				isExplicit: true,
			}}
		}
	}
	if !strings.Contains(status, "Status: active") || strings.Contains(status, "allow (incoming)") {
		return nil
	}
	return []Cause{{Detail: fmt.Sprintf("ufw has no rule that allows port %d/tcp", port), Remedy: fmt.Sprintf("run ufw allow %d/tcp", port)}}
}

func zoneCauses(zone string, port uint16) []Cause {
	settings := map[string]string{}
	for line := range strings.Lines(zone) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		settings[key] = value
	}
	service := map[uint16]string{80: "http", 443: "https"}[port]
	isAllowed := slices.Contains(strings.Fields(settings["services"]), service) || listsPort(settings["ports"], int(port))
	if isAllowed || settings["target"] == "" || settings["target"] == "ACCEPT" {
		return nil
	}
	return []Cause{{
		Detail: fmt.Sprintf("firewalld's default zone has no rule that allows port %d/tcp", port),
		Remedy: fmt.Sprintf("run firewall-cmd --add-port=%d/tcp, and again with --permanent", port),
	}}
}
