package remote

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"shoal/internal/text/shellword"
)

// Route is how ssh reaches a host.
type Route struct {
	// Addrs are the addresses that ssh dials. A name that a proxy resolves has none.
	Addrs []netip.Addr
	Port  string
	// Proxied means that ProxyJump or ProxyCommand applies.
	Proxied bool
}

// Route asks ssh how its configuration applies to the host.
func (s *Session) Route(ctx context.Context) (Route, error) {
	out, err := runSSH(ctx, nil, s.args([]string{"-G"}))
	if err != nil {
		return Route{}, err
	}
	route, hostname := parseConfig(out)
	if len(route.Addrs) > 0 || route.Proxied {
		return route, nil
	}
	addrs, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", hostname) // ssh may know more names, such as those of mDNS
	for _, addr := range addrs {
		route.Addrs = append(route.Addrs, addr.Unmap())
	}
	return route, nil
}

// parseConfig reads the output of ssh -G.
func parseConfig(text string) (route Route, hostname string) {
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch key {
		case "hostname":
			hostname = value
		case "port":
			route.Port = value
		case "proxyjump", "proxycommand":
			route.Proxied = route.Proxied || value != "none"
		}
	}
	if addr, err := netip.ParseAddr(hostname); err == nil {
		route.Addrs = []netip.Addr{addr.Unmap()}
	}
	return route, hostname
}

// withLoginAdvice adds the next step to the error of a login. ssh discards a jump host's own
// message, such as "Permission denied", if the login is to be shared.
func withLoginAdvice(err error, d Destination, route Route) error {
	isRefused := strings.Contains(err.Error(), "Permission denied (") || strings.Contains(err.Error(), "Too many authentication failures")
	if isRefused {
		err = fmt.Errorf("%w\n    Check the user name. To use another key, run 'ssh-add KEY', or set IdentityFile for %s in ~/.ssh/config", err, d.Host)
	}
	if route.Proxied {
		err = fmt.Errorf("%w\n    To see errors of the jump host or ProxyCommand, run: ssh -S none %s true", err, shellword.Join(d.args()))
	}
	return err
}
