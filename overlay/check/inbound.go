package check

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Inbound reports the TCP ports of a host process for which ufw or firewalld's default zone has no rule.
func Inbound(ctx context.Context, check string, ports []uint16) []Finding {
	if len(ports) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 1500*time.Millisecond) // the leader waits 5 s for all checks
	defer cancel()
	output := func(name string, args ...string) string {
		cmd := exec.CommandContext(ctx, name, args...)
		cmd.Env = append(os.Environ(), "LC_ALL=C", "LANGUAGE=C")
		text, err := cmd.Output()
		if err != nil { // not installed, or not running
			return ""
		}
		return string(text)
	}
	return inbound(check, ports, output("ufw", "status", "verbose"), output("firewall-cmd", "--list-all"))
}

func inbound(check string, ports []uint16, ufw, zone string) (found []Finding) {
	for _, port := range ports {
		add := func(firewall, remedy string) {
			detail := fmt.Sprintf("%s has no rule that allows port %d/tcp", firewall, port)
			found = append(found, Finding{Check: check, Level: Warn, Detail: detail, Remedy: remedy})
		}
		if ufwBlocks(ufw, port) {
			add("ufw", fmt.Sprintf("run ufw allow %d/tcp", port))
		}
		if zoneBlocks(zone, port) {
			add("firewalld's default zone", fmt.Sprintf("run firewall-cmd --add-port=%d/tcp, and again with --permanent", port))
		}
	}
	return found
}

func ufwBlocks(status string, port uint16) bool {
	for line := range strings.Lines(strings.ReplaceAll(status, "LIMIT IN", "ALLOW IN")) {
		if target, _, allows := strings.Cut(line, "ALLOW IN"); allows && listsPort(target, port) {
			return false
		}
	}
	return strings.Contains(status, "Status: active") && !strings.Contains(status, "allow (incoming)")
}

func zoneBlocks(zone string, port uint16) bool {
	settings := map[string]string{}
	for line := range strings.Lines(zone) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		settings[key] = value
	}
	service := map[uint16]string{80: "http", 443: "https"}[port]
	allowed := slices.Contains(strings.Fields(settings["services"]), service) || listsPort(settings["ports"], port)
	return !allowed && settings["target"] != "" && settings["target"] != "ACCEPT"
}

// listsPort reads words such as 80, 80,443/tcp, 8000:9000/tcp and 8000-9000/tcp.
func listsPort(text string, port uint16) bool {
	for word := range strings.FieldsSeq(text) {
		list, protocol, _ := strings.Cut(word, "/")
		for item := range strings.SplitSeq(strings.ReplaceAll(list, ":", "-"), ",") {
			first, last, _ := strings.Cut(item, "-")
			low, err := strconv.Atoi(first)
			high, _ := strconv.Atoi(cmp.Or(last, first)) // 0 matches no port
			if err == nil && low <= int(port) && int(port) <= high && cmp.Or(protocol, "tcp") == "tcp" {
				return true
			}
		}
	}
	return false
}
