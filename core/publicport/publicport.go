// Package publicport decides which ports of databases a service opens to everybody, and whether its user has chosen that.
// Compose files often keep such ports from development, and published ports bypass the host's firewall.
package publicport

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/datapath"
)

// Label is the service label that lists the container ports, with commas, that are meant to be public.
// A spec has no other place for the address 0.0.0.0, and Docker's clients can set a label too.
const Label = "shoal.public-ports"

// Unaccepted returns the ports of databases among those that a service publishes on all addresses, except for those in its label.
// A port inside a range, as for passive FTP, only happens to have the number of a database.
func Unaccepted(labels map[string]string, published []swarm.PortConfig) (ports []swarm.PortConfig) {
	has := func(target uint32) bool {
		return slices.ContainsFunc(published, func(p swarm.PortConfig) bool { return p.TargetPort == target })
	}
	for _, p := range published {
		isTCP := p.Protocol == "" || p.Protocol == swarm.PortConfigProtocolTCP
		if !isTCP || datapath.Database(p.TargetPort) == "" || slices.Contains(listed(labels), text(p.TargetPort)) {
			continue
		}
		if isInRange := has(p.TargetPort-1) && has(p.TargetPort+1); !isInRange {
			ports = append(ports, p)
		}
	}
	return ports
}

// Accept adds ports that Unaccepted has returned to the label. labels must not be nil.
func Accept(labels map[string]string, ports ...swarm.PortConfig) {
	for _, p := range ports {
		store(labels, append(listed(labels), text(p.TargetPort)))
	}
}

// Retain removes the other ports from the label, so that publishing one again is a new choice.
func Retain(labels map[string]string, published []swarm.PortConfig) {
	store(labels, slices.DeleteFunc(listed(labels), func(target string) bool {
		return !slices.ContainsFunc(published, func(p swarm.PortConfig) bool { return text(p.TargetPort) == target })
	}))
}

// Refusal says why an unaccepted port of a service is refused, and what to write instead.
func Refusal(service string, p swarm.PortConfig) string {
	mapping := ":" + text(p.TargetPort)
	if p.PublishedPort != 0 {
		mapping = text(p.PublishedPort) + mapping
	}
	return fmt.Sprintf(`port %d is usually that of %s, and would be open to the internet, even with ufw: write "127.0.0.1:%[4]s" for its `+
		`node only, or "0.0.0.0:%[4]s" for everybody; or leave it out, because other services and "shoal port-forward %[3]s %[1]d" do not need it`,
		p.TargetPort, datapath.Database(p.TargetPort), service, mapping)
}

func listed(labels map[string]string) []string {
	return strings.Fields(strings.ReplaceAll(labels[Label], ",", " "))
}

func store(labels map[string]string, targets []string) {
	if len(targets) == 0 {
		delete(labels, Label)
		return
	}
	slices.Sort(targets)
	labels[Label] = strings.Join(slices.Compact(targets), ",")
}

func text(port uint32) string { return strconv.FormatUint(uint64(port), 10) }
