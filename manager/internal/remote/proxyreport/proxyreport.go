// Package proxyreport asks a node about its ingress proxy.
package proxyreport

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"shoal/api/assignment"
	"shoal/api/ingress"
	"shoal/internal/noderpc"
	"shoal/raftstore/state"
)

const maxBytes = 8 << 20

// Get takes a transport that accepts a node ID as the host of a URL. rawQuery may be "".
func Get(ctx context.Context, nodes http.RoundTripper, n *state.Node, rawQuery string) (ingress.Report, error) {
	if nodes == nil || !slices.Contains(n.Capabilities, assignment.CapabilityRoutes) {
		return ingress.Report{}, errors.New("it has no ingress proxy: upgrade shoal there")
	}
	return noderpc.Call[ingress.Report](ctx, nodes.RoundTrip, noderpc.Get(n.ID, ingress.ReportPath+rawQuery), maxBytes)
}
