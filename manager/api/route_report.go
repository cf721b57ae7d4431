package api

import (
	"context"
	"errors"
	"net/http"

	"shoal/api/ingress"
	"shoal/core/noderpc"
	"shoal/raftstore/state"
)

const maxProxyReportBytes = 8 << 20

// ProxyReport takes a transport that accepts a node ID as the host of a URL. rawQuery may be "".
func ProxyReport(ctx context.Context, nodes http.RoundTripper, n *state.Node, rawQuery string) (ingress.Report, error) {
	if nodes == nil {
		return ingress.Report{}, errors.New("this manager cannot call nodes")
	}
	return noderpc.Call[ingress.Report](ctx, nodes.RoundTrip, noderpc.Get(n.ID, ingress.ReportPath+rawQuery), maxProxyReportBytes)
}
