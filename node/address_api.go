package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/backoff"
	"shoal/internal/net/nodeaddr"
	"shoal/internal/wakeup"
	"shoal/manager"
	"shoal/manager/plan/query"
	"shoal/node/address"
	"shoal/node/listener"
	"shoal/node/statedir"
	"shoal/raftstore/state"
)

const (
	// pathAddresses is where a manager passes api.NodeAddresses to a node.
	pathAddresses = "/rpc/addresses"
	// addressCallTime bounds a call to a node or manager whose address may be wrong.
	addressCallTime = 10 * time.Second
	addressPoll     = 100 * time.Millisecond

	noSessionYet = "the addresses are stored, but the node has no session yet: see `shoal status`"
)

// handleAddresses serves POST /shoal/v1/nodes/{id}/addresses.
func (n *Node) handleAddresses(w http.ResponseWriter, r *http.Request) (none api.NodeAddressesResponse, _ error) {
	var to api.NodeAddresses
	if err := n.decode(w, r, &to); err != nil {
		return none, err
	}
	if to == (api.NodeAddresses{}) {
		return none, apierr.Invalid("nothing to change: set AdvertiseAddr, ListenAddr, DataPathAddr or ManagerAddr")
	}
	m, failure := n.current()
	switch {
	case m == nil:
		return none, errNotPart
	case errors.Is(failure, statedir.ErrLocked):
		return none, statedir.ErrLocked
	}
	other, err := m.findOther(r.PathValue("id"))
	if err != nil {
		return none, err
	}
	if other != nil {
		return m.changeOther(r.Context(), other, to)
	}
	n.change.Lock()
	defer n.change.Unlock()
	if current, _ := n.current(); current != m {
		return none, apierr.Conflict("the node's membership has just changed: try again")
	}
	restarted, response, err := m.changeAddresses(r.Context(), to)
	if err != nil || r.TLS != nil { // the listener of a remote client is about to close
		return response, err
	}
	if !await(r.Context(), restarted) {
		response.Warnings = append(response.Warnings, noSessionYet)
	}
	return response, nil
}

// findOther returns the node that ref names, or nil if that is this one.
func (m *member) findOther(ref string) (*state.Node, error) {
	own := m.record.Load().NodeID
	if ref == "self" || ref == own {
		return nil, nil
	}
	if mgr := m.manager(); mgr != nil && mgr.View().Node(own) != nil {
		found, err := query.FindNode(mgr.View(), ref)
		if err != nil || found.ID == own {
			return nil, err
		}
		return found, nil
	}
	if hostname, _ := os.Hostname(); strings.EqualFold(ref, hostname) {
		return nil, nil
	}
	return nil, apierr.Precondition("no manager runs on this node, so it can change only its own addresses: use the node name self, or run this on a manager")
}

// handleAddressCall serves pathAddresses.
func (m *member) handleAddressCall(w http.ResponseWriter, r *http.Request) (response api.NodeAddressesResponse, err error) {
	var to api.NodeAddresses
	if err := m.node.decode(w, r, &to); err != nil {
		return response, err
	}
	_, response, err = m.changeAddresses(r.Context(), to)
	return response, err
}

// changeAddresses stores the addresses, and restarts the member if it has to. done reports when it has a session with them.
func (m *member) changeAddresses(ctx context.Context, to api.NodeAddresses) (done func() bool, response api.NodeAddressesResponse, err error) {
	if !await(ctx, m.copyChecked.Load) {
		return nil, response, apierr.Unavailable("the node has not started: see `shoal status`")
	}
	m.addressing.Lock()
	defer m.addressing.Unlock()
	before := m.record.Load()
	if before.Copy != "" {
		return nil, response, apierr.Precondition("the state directory is from another machine: if this one replaces it, start `shoal daemon --moved` first")
	}
	next, err := m.node.withAddresses(*before, to)
	if err != nil {
		return nil, response, err
	}
	if err := m.checkReachable(ctx, before, &next); err != nil {
		return nil, response, err
	}
	managerAddr, err := m.checkManagerAddr(ctx, to.ManagerAddr)
	if err != nil {
		return nil, response, err
	}
	m.remember(func(r *statedir.Record) {
		r.Asked = next.Asked
		r.Flags = m.node.addressFlags() // the request is newer
		r.DataPath = next.DataPath
		setAddresses(r, address.Set{Listen: next.Listen, Advertise: next.Advertise, BehindNAT: next.BehindNAT})
		if managerAddr != "" && !slices.Contains(r.JoinAddrs, managerAddr) {
			r.JoinAddrs = append(slices.Clone(r.JoinAddrs), managerAddr)
		}
	})
	if err := m.saveRecord(); err != nil { // remember does not for a node that has had no session
		return nil, response, err
	}
	response = api.NodeAddressesResponse{AdvertiseAddr: next.Advertise, ListenAddr: next.Listen}
	if next.BehindNAT && to.AdvertiseAddr != "" {
		response.Warnings = []string{fmt.Sprintf("the host does not have the address %s, so a router must forward it there", next.Advertise)}
	}
	if next.Listen == before.Listen && next.Advertise == before.Advertise && next.DataPath == before.DataPath {
		return m.hasSession, response, nil
	}
	m.log.Warn("node address changed on request", "listen", next.Listen, "advertise", next.Advertise, "was_advertise", before.Advertise)
	boot := m.boot.Load()
	wakeup.Send(m.readdressed)
	return func() bool { return m.boot.Load() != boot && m.hasSession() }, response, nil
}

// changeGivenAddresses is changeAddresses for a recovery or restore, whose request may have none.
func (m *member) changeGivenAddresses(ctx context.Context, to api.NodeAddresses) (done func() bool, err error) {
	if to.ListenAddr == nodeaddr.DefaultListenAddr {
		to.ListenAddr = ""
	}
	if to == (api.NodeAddresses{}) {
		return func() bool { return true }, nil
	}
	done, _, err = m.changeAddresses(ctx, to)
	return done, err
}

func (m *member) hasSession() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.session
}

// watchAddressRequests ends the run after changeAddresses, once its response is on the way.
func (m *member) watchAddressRequests(ctx context.Context) error {
	select {
	case <-m.readdressed:
		_ = backoff.Pause(ctx, addressQuiet) // the run ends either way
		return errReaddressed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// checkManagerAddr completes addr, which may be empty, if a manager of this cluster responds there.
func (m *member) checkManagerAddr(ctx context.Context, addr string) (string, error) {
	if addr == "" {
		return "", nil
	}
	remote, err := address.Remote(addr)
	if err != nil {
		return "", apierr.Invalid("invalid ManagerAddr %q: %v", addr, err)
	}
	ctx, cancel := context.WithTimeout(ctx, addressCallTime)
	defer cancel()
	conn, err := m.dial(ctx, remote, listener.ProtocolRPC)
	if err != nil {
		return "", apierr.Precondition("no manager of this cluster responds at %s: check the address and the firewall (%v)", remote, err)
	}
	_ = conn.Close() // nothing was sent
	return remote, nil
}

// changeOther passes a change to another node, at the address that it has had or else at its new one.
func (m *member) changeOther(ctx context.Context, node *state.Node, to api.NodeAddresses) (response api.NodeAddressesResponse, err error) {
	transport := manager.NewTransport(func(ctx context.Context, addr, _ string) (net.Conn, error) {
		return m.dialNodeID(ctx, node.ID, addr)
	})
	defer transport.CloseIdleConnections()
	addrs := []string{node.DialAddr()}
	_, port, _ := net.SplitHostPort(node.Addr)
	if net.ParseIP(to.AdvertiseAddr) != nil {
		addrs = append(addrs, net.JoinHostPort(to.AdvertiseAddr, port))
	} else if _, _, err := net.SplitHostPort(to.AdvertiseAddr); err == nil {
		addrs = append(addrs, to.AdvertiseAddr)
	}
	for _, addr := range addrs {
		call, cancel := context.WithTimeout(ctx, 2*addressCallTime)
		response, err = noderpc.Call[api.NodeAddressesResponse](call, transport.RoundTrip, noderpc.Post(addr, pathAddresses, to), 1<<20)
		cancel()
		if !noderpc.IsUnreachable(err) {
			break
		}
	}
	name := node.Description.Hostname
	switch {
	case noderpc.IsUnreachable(err):
		return response, apierr.Unavailable("node %s does not respond at %s: run this command on that node, with the node name self", name, strings.Join(addrs, " or "))
	case err != nil:
		return response, fmt.Errorf("node %s: %w", name, err)
	}
	if !await(ctx, func() bool { return m.seesAt(node.ID, response.AdvertiseAddr) }) {
		response.Warnings = append(response.Warnings, "the addresses are stored, but the node is not ready at them yet: see `shoal status` there")
	}
	return response, nil
}

func (m *member) seesAt(nodeID, addr string) bool {
	mgr := m.manager()
	if mgr == nil {
		return false
	}
	node := mgr.View().Node(nodeID)
	return node != nil && node.Addr == addr && node.Status.State == swarm.NodeStateReady
}

// await reports whether a condition has come true within the time of a join.
func await(ctx context.Context, condition func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, joinWait)
	defer cancel()
	for !condition() {
		if backoff.Pause(ctx, addressPoll) != nil {
			return false
		}
	}
	return true
}
