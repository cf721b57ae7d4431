// Package outside connects from the user's computer to the ports at which nodes serve routes.
package outside

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/api"
	"shoal/internal/net/nodeaddr"
)

const (
	// check names the findings.
	check = "from outside"
	// dialTimeout allows for a lost SYN packet on a slow link.
	dialTimeout = 3 * time.Second
)

// Target is a node, as clients would reach it.
type Target struct {
	Node  string
	Addrs []netip.Addr
	// Private means that nothing suggests a path from this computer to the addresses.
	Private bool
}

// NewTarget prefers a node's public addresses, and then those that ssh connects to directly.
func NewTarget(node string, advertised netip.Addr, dialed []netip.Addr) Target {
	t := Target{Node: node}
	for _, addr := range append(slices.Clone(dialed), advertised) {
		if nodeaddr.IsPublic(addr) && !slices.Contains(t.Addrs, addr) {
			t.Addrs = append(t.Addrs, addr)
		}
	}
	if len(t.Addrs) == 0 {
		t.Addrs = dialed
	}
	if len(t.Addrs) == 0 {
		t.Addrs = []netip.Addr{advertised}
		t.Private = true
	}
	return t
}

// Result has the ports that accept a connection at some address of a target, and the others.
type Result struct {
	Target
	Open, Closed []uint16
}

// Connects reports whether a TCP connection succeeds.
func Connects(ctx context.Context, to netip.AddrPort) bool {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", to.String())
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

// Probe tries all ports at once.
func (t Target) Probe(ctx context.Context, ports []uint16, connects func(context.Context, netip.AddrPort) bool) Result {
	isOpen := make([]bool, len(ports))
	var dials sync.WaitGroup
	for i, port := range ports {
		dials.Go(func() {
			isOpen[i] = slices.ContainsFunc(t.Addrs, func(addr netip.Addr) bool { return connects(ctx, netip.AddrPortFrom(addr, port)) })
		})
	}
	dials.Wait()
	r := Result{Target: t}
	for i, port := range ports {
		if isOpen[i] {
			r.Open = append(r.Open, port)
		} else {
			r.Closed = append(r.Closed, port)
		}
	}
	return r
}

func (r Result) String() string {
	if len(r.Closed) == 0 {
		return "this computer connects to " + r.describe(r.Open...)
	}
	return "this computer cannot connect to " + r.describe(r.Closed...)
}

func (r Result) describe(ports ...uint16) string {
	var names, addrs []string
	for _, port := range ports {
		names = append(names, fmt.Sprint(port, "/tcp"))
	}
	for _, addr := range r.Addrs {
		addrs = append(addrs, addr.String())
	}
	return strings.Join(names, " and ") + " at " + strings.Join(addrs, " or ")
}

// AddTo reports the closed ports in a diagnosis. If that has the firewall rule for one, its finding gets the level blocked.
// Any other is a warning, because the node may be private on purpose.
func (r Result) AddTo(d *api.Diagnosis, blocked api.Level) {
	unexplained := slices.Clone(r.Closed)
	for i, f := range d.Findings {
		if f.Node == r.Node && slices.Contains(r.Closed, f.BlockedPort) {
			d.Findings[i].Level = blocked
			d.Findings[i].Detail = fmt.Sprintf("this computer cannot connect to %s: %s", r.describe(f.BlockedPort), f.Detail)
			unexplained = slices.DeleteFunc(unexplained, func(port uint16) bool { return port == f.BlockedPort })
		}
	}
	if len(unexplained) == 0 || r.Private {
		return
	}
	r.Closed = unexplained
	d.Findings = append(d.Findings, api.NodeFinding{
		Node:  r.Node,
		Check: check, Level: api.Warn, Detail: r.String(),
		Remedy: "open the ports in the provider's firewall or the router, unless the node is private or admits only some clients on purpose",
	})
}
