package node

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strconv"

	"github.com/docker/docker/api/types/system"

	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/internal/net/pki"
	"shoal/internal/net/wire"
	"shoal/node/engineproxy"
	"shoal/node/listener"
	"shoal/overlay"
	"shoal/overlay/check"
)

// maxExamine is far above what a list of all nodes of a cluster takes.
const maxExamine = 4 << 20

// examine answers the leader's question how this node is.
func (m *member) examine(w http.ResponseWriter, r *http.Request) (check.Report, error) {
	var request check.Request
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxExamine)).Decode(&request); err != nil {
		return check.Report{}, apierr.Invalid("invalid JSON: %v", err)
	}
	return check.Answer(r.Context(), request, m.local(request.Port)), nil
}

// probeContainer starts or stops this node's probe container for the leader.
func (m *member) probeContainer(w http.ResponseWriter, r *http.Request) {
	var request check.ProbeRequest
	var response check.ProbeResponse
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxExamine)).Decode(&request)
	switch {
	case err != nil:
		httperr.WriteStatus(w, http.StatusBadRequest, fmt.Errorf("invalid JSON: %w", err))
		return
	case m.worker == nil || m.worker.PathChecker() == nil:
	case request.Stop:
		err = m.worker.PathChecker().Stop()
	default:
		response.Addr, err = m.worker.PathChecker().Start(r.Context(), request.Encrypted)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	wire.WriteJSON(w, response)
}

// local is what the checks need of this node. vxlan is the port that the
// cluster uses.
func (m *member) local(vxlan int) check.Local {
	l := check.Local{NodeID: m.record.Load().NodeID, Dial: m.dialPeer, Options: m.checkOptions(vxlan)}
	if m.worker != nil { // else it is not there yet
		l.Audit, l.Findings = m.worker.AuditNetworks, m.worker.Findings
		if paths := m.worker.PathChecker(); paths != nil {
			l.Paths = paths.Check
		}
	}
	return l
}

func (m *member) checkOptions(vxlan int) check.Options {
	r := m.record.Load()
	advertise, _ := netip.ParseAddrPort(r.Advertise) // checked when it was chosen
	_, port, _ := net.SplitHostPort(r.Listen)
	listen, _ := strconv.Atoi(port)
	if vxlan == 0 {
		vxlan = overlay.DefaultPort
	}
	tunnelPort := overlay.TunnelPort
	if w := m.runningWorker.Load(); w != nil {
		tunnelPort = cmp.Or(w.TunnelPort(), tunnelPort)
	}
	return check.Options{
		BehindNAT: r.BehindNAT && !r.DataPath.Addr.IsValid(),
		Advertise: cmp.Or(r.DataPath.Addr, advertise.Addr()), Ports: check.Ports(listen, m.cfg.GossipPort, vxlan, tunnelPort), Engine: engineVersion{m.node.engine},
	}
}

// dialPeer connects to a node and makes sure that it is that one.
func (m *member) dialPeer(ctx context.Context, p check.Peer) (net.Conn, error) {
	return m.dialNodeID(ctx, p.NodeID, p.Addr)
}

func (m *member) dialNodeID(ctx context.Context, nodeID, addr string) (net.Conn, error) {
	dialer := tlsDialer(pki.Client{Credential: m.credential.Load(), Protocols: []string{listener.ProtocolRPC}, NodeID: nodeID})
	return m.dialTLS(ctx, dialer, m.tunnelRoute(nodeID, addr))
}

// engineVersion asks the local engine.
type engineVersion struct{ proxy *engineproxy.Proxy }

// Version implements check.Engine.
func (e engineVersion) Version(ctx context.Context) (string, error) {
	var v struct{ Version string }
	err := e.proxy.Get(ctx, "/version", &v)
	return v.Version, err
}

// Info lets package check find unsupported limits.
func (e engineVersion) Info(ctx context.Context) (info system.Info, err error) {
	err = e.proxy.Get(ctx, "/info", &info)
	return info, err
}

// EngineVersion asks the engine at a unix:// address, where no node runs.
func EngineVersion(ctx context.Context, engine string) (string, error) {
	return askEngine(ctx, engine, engineVersion.Version)
}

// EngineInfo is like EngineVersion, for what `docker info` shows.
func EngineInfo(ctx context.Context, engine string) (system.Info, error) {
	return askEngine(ctx, engine, engineVersion.Info)
}

func askEngine[T any](ctx context.Context, engine string, ask func(engineVersion, context.Context) (T, error)) (none T, _ error) {
	cfg, err := Config{Engine: engine}.withDefaults()
	if err != nil {
		return none, err
	}
	proxy := engineproxy.New(cfg.engineSocket(), cfg.Log)
	defer proxy.Close()
	return ask(engineVersion{proxy}, ctx)
}
