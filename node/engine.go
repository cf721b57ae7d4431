package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"

	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/sync/errgroup"

	"shoal/api"
	"shoal/internal/limit"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	"shoal/manager"
	"shoal/manager/authz"
	"shoal/manager/plan/events"
	"shoal/manager/remote/logs"
	"shoal/manager/remote/relay"
	"shoal/node/engineproxy"
	"shoal/node/scoped"
	"shoal/worker"
)

// ping answers with the headers by which clients choose a version and know
// what this node is.
func (n *Node) ping(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Api-Version", n.engine.SupportedVersions(r.Context()).Max)
	h.Set("Ostype", "linux")
	n.engine.Introduce(r.Context(), h)
	h.Set("Server", "Shoal/"+n.cfg.Version+" (linux)")
	h.Set("Swarm", n.swarmHeader())
	h.Set("Cache-Control", "no-cache, no-store, must-revalidate")
	h.Set("Pragma", "no-cache")
	h.Set("Content-Type", "text/plain; charset=utf-8")
	if r.Method == http.MethodGet {
		fmt.Fprint(w, "OK")
	}
}

func (n *Node) swarmHeader() string {
	state := n.state()
	if state != swarm.LocalNodeStateActive {
		return string(state)
	}
	if n.manager() != nil {
		return "active/manager"
	}
	return "active/worker"
}

// manager returns the manager that runs on this node, or nil.
func (n *Node) manager() *manager.Manager {
	if m, _ := n.current(); m != nil {
		return m.manager()
	}
	return nil
}

// runningWorker returns the worker of this node, or nil.
func (n *Node) runningWorker() *worker.Worker {
	if m, _ := n.current(); m != nil {
		return m.runningWorker.Load()
	}
	return nil
}

// shoalVersion says what this binary is and which cluster it is in.
func (n *Node) shoalVersion(w http.ResponseWriter, r *http.Request) {
	supported := n.engine.SupportedVersions(r.Context())
	answer := api.Version{Version: n.cfg.Version, APIVersion: supported.Max, MinAPIVersion: supported.Min, State: n.state(), Engine: n.cfg.Engine}
	if m, _ := n.current(); m != nil {
		answer.NodeID, answer.ClusterID, answer.Role = m.record.Load().NodeID, m.record.Load().ClusterID, swarm.NodeRole(m.role())
	}
	wire.WriteJSON(w, answer)
}

// info is the engine's, with the cluster's part put in.
func (n *Node) info(w http.ResponseWriter, r *http.Request) {
	answer := map[string]json.RawMessage{}
	if err := n.engine.Get(r.Context(), "/info", &answer); err != nil {
		httperr.WriteStatus(w, http.StatusServiceUnavailable, err)
		return
	}
	cluster := n.swarmInfo()
	text, err := json.Marshal(cluster)
	if err != nil {
		httperr.WriteStatus(w, http.StatusInternalServerError, err)
		return
	}
	answer["Swarm"] = text
	if len(cluster.Warnings) > 0 {
		var warnings []string
		_ = json.Unmarshal(answer["Warnings"], &warnings) // absent or null: none
		answer["Warnings"], _ = json.Marshal(append(warnings, cluster.Warnings...))
	}
	wire.WriteJSON(w, answer)
}

func (n *Node) swarmInfo() swarm.Info {
	m, failure := n.current()
	info := swarm.Info{LocalNodeState: n.state(), ControlAvailable: n.manager() != nil}
	if failure != nil {
		info.Error = failure.Error()
	}
	if m == nil {
		return info
	}
	info.NodeID = m.record.Load().NodeID
	info.NodeAddr, _, _ = net.SplitHostPort(m.record.Load().Advertise)
	for _, peer := range m.managers() {
		info.RemoteManagers = append(info.RemoteManagers, swarm.Peer{NodeID: peer.NodeID, Addr: peer.Addr})
	}
	if manager := m.manager(); manager != nil {
		manager.Describe(&info)
	}
	return info
}

// events streams the engine's events, and on a manager between them the
// cluster's, and those of its containers on other nodes.
func (n *Node) events(w http.ResponseWriter, r *http.Request) {
	m, _ := n.current()
	rights := authz.CallerOf(r.Context()).Rights
	if (m == nil || m.manager() == nil) && rights != nil { // demoted during the request
		n.cluster(w, r)
		return
	}
	if m == nil || m.manager() == nil {
		r = r.Clone(r.Context())
		r.URL.Path = relay.EventsPath(n.engine.APIVersion(r.Context()))
		n.engine.ServeHTTP(w, r)
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	out := &eventWriter{w: w, control: http.NewResponseController(w)}
	mgr := m.manager()
	if err := checkEventQuery(ctx, mgr, r.URL.Query()); err != nil {
		httperr.Write(w, err)
		return
	}
	fromEngines := scoped.Events(mgr, rights, out.write)
	var all errgroup.Group
	for _, tell := range []func() error{
		func() error { return mgr.Events(ctx, r.URL.Query(), out.write) },
		func() error { return remoteEvents(mgr)(ctx, r.URL.Query(), fromEngines) },
		func() error { return n.engine.Events(ctx, r.URL.RawQuery, out.open, placed(m, mgr, fromEngines)) },
	} {
		all.Go(func() error {
			err := tell()
			if err != nil { // they end by themselves when the query has an end
				cancel()
			}
			return err
		})
	}
	err := all.Wait()
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, events.ErrSlow):
		n.refusals.Count(limit.ReasonSlow, authz.CallerOf(r.Context()).String())
		out.giveUp(m.record.Load().NodeID, err)
	case err != nil && r.Context().Err() == nil && !out.begun():
		httperr.Write(w, err)
	}
}

// membership describes this node to the engine proxy. It is nil outside a cluster.
func (n *Node) membership() *engineproxy.Membership {
	m, _ := n.current()
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	out := &engineproxy.Membership{
		NodeID: m.record.Load().NodeID, NotManager: n.cluster,
		Attachments: m.attachments, NetworkReady: m.networkReady, GatewayReady: m.gatewayReady,
	}
	if mgr := m.inCharge; mgr != nil {
		out.Cluster, out.View = mgr.API(), mgr.View
		out.HasNetwork = func(name string) bool { return mgr.View().NetworkByName(name) != nil }
	}
	return out
}

// container serves a request about a container, which a manager finds on any node.
func (n *Node) container(w http.ResponseWriter, r *http.Request) {
	if m, _ := n.current(); m == nil || !n.engine.Elsewhere(m.manager(), m.record.Load().NodeID, w, r) {
		n.engine.Original(w, r)
	}
}

// withManager has serve respond on this node's manager, without the leader.
func (n *Node) withManager(serve func(*manager.Manager, http.ResponseWriter, *http.Request)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if mgr := n.manager(); mgr != nil {
			mgr.AwaitState(r.Context())
			serve(mgr, w, r)
			return
		}
		n.cluster(w, r) // says why not
	}
}

// logs answers a call for logs on this manager: they are streams, which a leader
// has no part in.
func (n *Node) logs(serve func(*logs.Logs, http.ResponseWriter, *http.Request)) http.HandlerFunc {
	return n.withManager(func(mgr *manager.Manager, w http.ResponseWriter, r *http.Request) { serve(mgr.Logs(), w, r) })
}
