package check

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"shoal/api"
)

const (
	floatingCheck = "floating address"
	cloudRemedy   = "most clouds ignore gratuitous ARP: there, use a load balancer and run 'shoal route settings --floating-address none'"
)

// Floating connects to the floating address, unless this node holds it and so would not use the network.
// Only a holder has a finding with the level OK.
func Floating(ctx context.Context, addr netip.AddrPort, held bool) []api.Finding {
	if held {
		return []api.Finding{{Check: floatingCheck, Level: api.OK, Detail: fmt.Sprintf("holds %s", addr.Addr())}}
	}
	dialer := net.Dialer{Timeout: time.Second} // the leader waits 5 s for all checks
	conn, err := dialer.DialContext(ctx, "tcp", addr.String())
	if err == nil {
		_ = conn.Close()
		return nil
	}
	return []api.Finding{{
		Check: floatingCheck, Level: api.Warn, Detail: fmt.Sprintf("unreachable from this node: %v", err),
		Remedy: fmt.Sprintf("check that an ingress node is active and allows TCP port %d; %s", addr.Port(), cloudRemedy),
	}}
}

// severalHolders covers networks that drop ARP broadcasts: each node elects itself there, so none tests the address.
func severalHolders(asked []Asked) (found []api.NodeFinding) {
	warning := api.Finding{
		Check: floatingCheck, Level: api.Warn, Detail: "held by several nodes at once", Remedy: "allow ARP broadcasts between them; " + cloudRemedy,
	}
	for _, a := range asked {
		if a.Err == nil && slices.ContainsFunc(a.Report.Findings, func(f api.Finding) bool { return f.Check == floatingCheck && f.Level == api.OK }) {
			found = append(found, api.NodeFinding{Node: a.Name, Finding: warning})
		}
	}
	if len(found) == 1 {
		return nil
	}
	return found
}
