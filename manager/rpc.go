package manager

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/route"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/internal/net/pki"
	"shoal/internal/net/wire"
	"shoal/manager/api"
	"shoal/manager/authz"
	"shoal/manager/replication"
	"shoal/manager/task/dispatcher"
)

// Paths of the internal RPCs that are the manager's own.
const (
	pathReport = "/rpc/report"
	pathAPI    = "/api"
	// PathLeave is where a node that leaves says so, after its last session.
	PathLeave = "/rpc/leave"
	// PathAttach, PathDetach and PathAttachments are where a node gets, gives
	// back and lists the places of its own containers on networks.
	PathAttach      = "/rpc/attach"
	PathDetach      = "/rpc/detach"
	PathAttachments = "/rpc/attachments"
	// PathRefill is where a manager without a log asks the leader for admission.
	PathRefill = replication.PathRefill
	// PathRetire is where a node is told that it is a worker, with its ID in ParamNode.
	PathRetire = replication.PathRetire
	ParamNode  = replication.ParamNode
	// PathManagers is where a node is told who the managers are, with the era of their cluster in ParamEra.
	PathManagers = replication.PathManagers
	ParamEra     = replication.ParamEra
)

func (m *Manager) rpcHandlers() authz.Handlers {
	return authz.Handlers{
		"POST " + assignment.Path:      m.dispatcher.ServeHTTP,
		"POST " + pki.RenewPath:        m.ca.RenewHandler().ServeHTTP,
		"POST " + PathLeave:            wire.Handle(m.left),
		"POST " + PathAttach:           wire.Handle(m.toLeader.attach),
		"POST " + PathDetach:           wire.Handle(m.toLeader.detach),
		"POST " + PathAttachments:      wire.Handle(m.toLeader.attachments),
		"POST " + PathWake:             wire.Handle(m.toLeader.wake),
		"POST " + assignment.LeasePath: wire.HandleJSON(m.renewLeases),
		"GET " + PathImage + "/":       m.nodes.image,
		"POST " + pathReport:           wire.HandleJSON(m.report),
		"POST " + pathAudit:            wire.Handle(m.accesses.receive),
		"POST " + PathRefill:           wire.HandleJSON(m.membership.Refill),
		"GET " + replication.PathHash:  wire.Handle(m.comparison.ServeHash),
		"GET " + pathIndex:             wire.HandleJSON(m.toLeader.serveIndex),
		pathAPI + "/":                  http.StripPrefix(pathAPI, versioned(m.apiMux())).ServeHTTP,

		"POST " + PathConnectToWorker:         ConnectBack(m.cfg.DialPeer),
		"POST " + PathRestart:                 wire.Handle(m.restarting),
		"POST " + assignment.AddressPath:      wire.HandleJSON(m.assignAddresses),
		"POST " + pathImageOwner:              wire.Handle(m.serveImageOwner),
		"POST " + assignment.LoadedImagePath:  wire.HandleJSON(m.serveLoadedImage),
		"POST " + pathListCertificate:         wire.Handle(m.serveListing),
		"GET " + assignment.ImageSourcePath:   wire.HandleJSON(m.nodes.imageSource),
		"POST " + assignment.UnusedImagesPath: wire.HandleJSON(m.nodes.unusedImages),
	}
}

// bindRoutes builds the handlers that API, RPC and Join return.
func (m *Manager) bindRoutes() {
	m.toLeader.handler = &forwarder{
		nodeID: m.nodeID, leader: m.store, client: m.toLeader.client, prefix: pathAPI, next: m.apiMux(),
		body: api.BodyLimit, refusals: m.cfg.Refusals,
	}
	member := func(_ *http.Request, peer authz.Caller) error { return m.Member(peer.Name) }
	m.rpc = authz.Authenticate(authz.ByCertificate, authz.Bind(route.For(route.ManagerRPC), m.rpcHandlers(), member, authz.SameProtocol))
	issue := audited(m.ca.Door()).ServeHTTP
	m.join = authz.Authenticate(joiningNode, authz.Bind(route.For(route.Join), authz.Handlers{pki.JoinPath: issue, pki.RenewPath: issue}, authz.SameProtocol))
}

func joiningNode(r *http.Request) authz.Caller {
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	return authz.Caller{Role: route.Anonymous, Description: "join token from " + from}
}

// RPC serves the internal calls. It authorises each: the peer's certificate
// must have the role, and its node must still be of the cluster.
func (m *Manager) RPC() http.Handler { return m.rpc }

// Join serves the door for nodes that have no certificate yet.
func (m *Manager) Join() http.Handler { return m.join }

// Member reports whether a node is of the cluster, as far as this manager
// knows: one that has no state yet cannot tell, and lets the leader decide.
func (m *Manager) Member(nodeID string) error {
	view := m.store.View()
	if view.Cluster() != nil && view.Node(nodeID) == nil {
		return fmt.Errorf("node %s is not a member of the cluster: %w", nodeID, errdefs.ErrPermissionDenied)
	}
	return nil
}

// identity names who sent a request.
func identity(r *http.Request) (nodeID, role string, ok bool) {
	peer := authz.ByCertificate(r)
	return peer.Name, string(peer.Role), peer.Role != ""
}

// left notes that the calling node leaves. Only the leader can.
func (m *Manager) left(_ http.ResponseWriter, r *http.Request) error {
	nodeID, _, _ := identity(r) // authz.Bind has seen to it
	return m.dispatcher.Left(r.Context(), nodeID)
}

// maxReportBytes bounds a batch of another manager, and the response to it.
const maxReportBytes = 64 << 20

// report takes in what another manager's dispatcher has heard.
func (m *Manager) report(_ http.ResponseWriter, r *http.Request) (dispatcher.Answer, error) {
	var batch dispatcher.Batch
	if err := json.NewDecoder(io.LimitReader(r.Body, maxReportBytes)).Decode(&batch); err != nil {
		return dispatcher.Answer{}, apierr.Invalid("%v", err)
	}
	return m.dispatcher.Report(r.Context(), batch)
}

// newForwardingTransport is NewTransport for the calls of a manager.
func newForwardingTransport(dial func(ctx context.Context, addr, protocol string) (net.Conn, error)) *wire.Transport {
	t := NewTransport(dial)
	t.Forwards = true
	return t
}

// NewTransport reaches managers over one HTTP/2 connection each, which
// is given up when it stays silent.
func NewTransport(dial func(ctx context.Context, addr, protocol string) (net.Conn, error)) *wire.Transport {
	return &wire.Transport{Transport: &http.Transport{
		DialTLSContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
			defer cancel()
			return dial(ctx, addr, RPCProtocol)
		},
		ForceAttemptHTTP2:  true,
		DisableCompression: true,
		IdleConnTimeout:    time.Minute,
		HTTP2:              &http.HTTP2Config{SendPingTimeout: time.Second, PingTimeout: 2 * time.Second},
	}}
}
