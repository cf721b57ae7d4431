package check

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"shoal/api"
)

// procValue reads a file below /proc/sys; "" is one that is not there.
func procValue(path string) string {
	data, err := os.ReadFile("/proc/sys/" + path)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(data))
}

// sysctls looks at the settings that the data plane leans on.
func sysctls(value func(path string) string) []api.Finding {
	found := []api.Finding{ok("ip_forward", "IPv4 forwarding is enabled")}
	if value("net/ipv4/ip_forward") != "1" {
		found[0] = api.Finding{Check: "ip_forward", Level: api.Warn, Detail: "IPv4 forwarding is disabled; the daemon enables it when it starts", Remedy: "sysctl -w net.ipv4.ip_forward=1, and keep it in /etc/sysctl.d"}
	}
	switch value("net/ipv6/conf/all/disable_ipv6") {
	case "0":
		found = append(found, ok("ipv6", "IPv6 is enabled"))
	case "1":
		found = append(found, api.Finding{Check: "ipv6", Level: api.Warn, Detail: "IPv6 is disabled: networks with IPv6 and published ports on IPv6 addresses do not work here", Remedy: "sysctl -w net.ipv6.conf.all.disable_ipv6=0, if you need IPv6"})
	default:
		found = append(found, api.Finding{Check: "ipv6", Level: api.Warn, Detail: "this kernel has no IPv6: networks with IPv6 do not work here", Remedy: "use a kernel with IPv6 if you need it"})
	}
	if value("net/bridge/bridge-nf-call-iptables") == "" {
		return append(found, api.Finding{Check: "br_netfilter", Level: api.Bad, Detail: "the br_netfilter module cannot be loaded, so virtual IPs will not work", Remedy: "install the kernel modules package, then run modprobe br_netfilter"})
	}
	return append(found, ok("br_netfilter", "the module is available"))
}

// clock asks the kernel whether someone keeps its time right.
func clock() []api.Finding {
	var t unix.Timex
	state, err := unix.Adjtimex(&t)
	return []api.Finding{clockFinding(state, t.Status, err)}
}

func clockFinding(state int, status int32, err error) api.Finding {
	switch {
	case err != nil:
		return api.Finding{Check: "clock", Level: api.Warn, Detail: fmt.Sprintf("cannot read the clock synchronization status: %v", err), Remedy: "check that chrony or systemd-timesyncd is running"}
	case state == unix.TIME_ERROR || status&unix.STA_UNSYNC != 0:
		return api.Finding{Check: "clock", Level: api.Warn, Detail: "system clock is not synchronized", Remedy: "enable chrony or systemd-timesyncd"}
	}
	return ok("clock", "synchronized")
}
