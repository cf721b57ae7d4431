package node

import (
	"context"
	"net/http"

	"shoal/api/ingress"
	"shoal/api/route"
	"shoal/api/tasklog"
	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/core/volumerpc"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	"shoal/manager"
	"shoal/manager/authz"
	"shoal/manager/remote/relay"
	"shoal/node/engineproxy"
	"shoal/node/listener"
	"shoal/overlay/check"
	"shoal/worker/executor"
	"shoal/worker/volume"
)

// rpcs are the calls that every node answers, whatever its role. A manager's own
// are behind them.
func (m *member) rpcs() authz.Handlers {
	return authz.Handlers{
		"POST " + check.Path:                   wire.HandleJSON(m.examine),
		"POST " + check.ProbePath:              m.probeContainer,
		"POST " + manager.PathManagers:         wire.Handle(m.summoned),
		"POST " + pathAddresses:                wire.HandleJSON(m.handleAddressCall),
		"POST " + manager.PathConnectToManager: manager.ConnectBack(m.dialNodeID),
		"POST " + manager.PathRetire:           m.retire,
		"GET " + manager.PathLevel:             m.tellLevel,
		"GET " + manager.PathHostNetworks:      m.listHostNetworks,
		"GET " + assignment.ImagesPath:         wire.HandleJSON(m.worker.StoredImages),
		"GET " + assignment.ImageExportPath:    m.worker.ExportImage,
		"GET " + assignment.PathsPath:          wire.HandleJSON(m.worker.PathReport),
		"POST " + assignment.BuildPath:         wire.Handle(m.worker.ServeBuild),
		"POST " + assignment.PrepullPath:       wire.Handle(m.worker.Prepull),
		"GET " + usage.Path:                    m.worker.ServeUsage,
		"GET " + ingress.ReportPath:            wire.HandleJSON(m.worker.IngressReport),
		"POST " + assignment.RouteCheckPath:    wire.HandleJSON(m.worker.CheckRoutes),
		"GET " + assignment.CertificatePath:    wire.HandleJSON(m.certificateValidity),
		"POST " + tasklog.SearchPath:           wire.Handle(m.worker.SearchLogs),
		"POST " + tasklog.DeletePath:           wire.HandleJSON(m.worker.DeleteLogs),
		"POST " + volumerpc.Path:               m.serveVolumes,
		"POST " + volume.DataPath:              m.serveVolumeData,
		relay.Path + "/":                       m.engineDoor().ServeHTTP,
	}
}

func (m *member) serveVolumes(w http.ResponseWriter, r *http.Request) {
	var agent volumerpc.Agent
	if own := m.worker.Volumes(); own != nil {
		agent = own
	}
	volumerpc.NewHandler(agent).ServeHTTP(w, r)
}

func (m *member) serveVolumeData(w http.ResponseWriter, r *http.Request) {
	m.worker.Volumes().ServeData(w, r, authz.CallerOf(r.Context()).Name)
}

// isMember reports whether the node that calls is of the cluster, as far as a
// manager runs here that can tell. Who manages the cluster since it was recovered
// this node may not know yet: it is just about to be told.
func (m *member) isMember(r *http.Request, peer authz.Caller) error {
	mgr := m.manager()
	if mgr == nil {
		return nil
	}
	if r.URL.Path == manager.PathManagers {
		if era, err := eraOf(r); err == nil && era > m.era() {
			return nil
		}
	}
	return mgr.Member(peer.Name)
}

// rpcHandler answers sessions and the calls of other managers, and on every node
// the leader who asks how it is, and managers who want its engine.
func (m *member) rpcHandler() http.Handler {
	mux := authz.Bind(route.For(route.NodeRPC), m.rpcs(), m.isMember, authz.SameProtocol)
	mux.Handle("/", m.managerOnly(func(w http.ResponseWriter, r *http.Request, mgr handlers) {
		if done, ok := m.node.admit(w, r); ok {
			defer done()
			mgr.RPC().ServeHTTP(w, r)
		}
	}))
	return authz.Authenticate(authz.ByCertificate, mux)
}

func (m *member) serveRPC(ctx context.Context) error {
	return listener.ServeHTTP2(ctx, m.doors.Door(listener.ProtocolRPC), m.rpcHandler())
}

// handlers is what a manager serves on the cluster's listener.
type handlers interface {
	RPC() http.Handler
	Join() http.Handler
}

func (m *member) managerOnly(h func(http.ResponseWriter, *http.Request, handlers)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mgr := m.manager()
		if mgr == nil {
			httperr.WriteStatus(w, http.StatusServiceUnavailable, noderpc.ErrNotManager)
			return
		}
		h(w, r, mgr)
	})
}

// engineDoor lets managers call this node's engine, for containers of the
// cluster.
func (m *member) engineDoor() http.Handler {
	return m.node.engine.Door(m.owns, m.log)
}

// owns reports whether a container with these labels is of the cluster: of one
// of its tasks, or on one of its networks since it was made.
func (m *member) owns(labels map[string]string) bool {
	if labels[executor.TaskLabel] != "" {
		return labels[executor.ClusterLabel] == m.record.Load().ClusterID
	}
	return labels[engineproxy.LabelAttachment] != ""
}

func (m *member) serveSessions(ctx context.Context) error {
	return listener.ServeSessions(ctx, m.doors.Door(listener.ProtocolSession), m.rpcHandler())
}
