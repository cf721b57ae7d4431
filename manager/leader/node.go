package leader

import (
	"context"
	"errors"
	"net/http"

	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/raftstore/state"
)

const maxReportBytes = 1 << 20

// pathReports takes a transport that accepts a node ID as the host of a URL, or nil.
func pathReports(nodes http.RoundTripper) func(context.Context, *state.Node) (assignment.PathReport, error) {
	return func(ctx context.Context, n *state.Node) (assignment.PathReport, error) {
		if nodes == nil {
			return assignment.PathReport{}, errNoTransport
		}
		return noderpc.Call[assignment.PathReport](ctx, nodes.RoundTrip, noderpc.Get(n.ID, assignment.PathsPath), maxReportBytes)
	}
}

var errNoTransport = errors.New("this manager cannot call nodes")

func routeChecks(nodes http.RoundTripper) func(context.Context, string, assignment.RouteCheck) ([]assignment.Response, error) {
	return func(ctx context.Context, nodeID string, check assignment.RouteCheck) ([]assignment.Response, error) {
		if nodes == nil {
			return nil, errNoTransport
		}
		return noderpc.Call[[]assignment.Response](ctx, nodes.RoundTrip, noderpc.Post(nodeID, assignment.RouteCheckPath, check), maxReportBytes)
	}
}

func nodeCertificates(nodes http.RoundTripper) func(context.Context, *state.Node) (assignment.Validity, error) {
	return func(ctx context.Context, n *state.Node) (assignment.Validity, error) {
		if nodes == nil {
			return assignment.Validity{}, errNoTransport
		}
		return noderpc.Call[assignment.Validity](ctx, nodes.RoundTrip, noderpc.Get(n.ID, assignment.CertificatePath), maxReportBytes)
	}
}
