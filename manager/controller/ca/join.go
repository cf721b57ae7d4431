package ca

import (
	"context"
	"crypto/ecdsa"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"
	"unicode"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/dialback"
	"shoal/internal/apierr"
	"shoal/internal/limit"
	"shoal/internal/net/pki"
	"shoal/raftstore/state"
)

const maxHostname = 253 // of DNS

// Join lets a node in that came from address from. The same request sent again
// gives the same node: its id follows from its key.
func (c *CA) Join(ctx context.Context, request pki.JoinRequest, from netip.Addr) (*pki.JoinResponse, error) {
	now := time.Now()
	cluster := c.store.View().Cluster()
	if cluster == nil {
		return nil, fmt.Errorf("no cluster: %w", errdefs.ErrUnavailable)
	}
	var role pki.Role
	err := c.guesses.Try(from, now, func() (err error) {
		role, err = roleOf(cluster, request.Token, now)
		return err
	})
	if err != nil {
		c.refused.Inc()
		if errdefs.IsResourceExhausted(err) {
			c.refusals.Count(limit.ReasonGuesses, from.String())
		}
		c.log.Debug("join refused", "from", from, "error", err)
		return nil, err
	}
	fillHosts(&request, from)
	a, err := readApplication(request)
	if err != nil {
		return nil, err
	}
	if err := a.keepID(cluster, request); err != nil {
		return nil, err
	}
	a.role = role
	if err := a.locate(ctx, c.store.View(), request, from, dialback.Call); err != nil {
		return nil, err
	}
	node, certPEM, err := c.certify(ctx, a, request, now)
	if err != nil {
		return nil, fmt.Errorf("admit node %s: %w", a.nodeID, err)
	}
	return c.welcome(node, certPEM), nil
}

// certify has the certificate made before the node is in state: a CA outside that
// does not answer must not leave a node behind that never came.
func (c *CA) certify(ctx context.Context, a *application, request pki.JoinRequest, now time.Time) (*state.Node, []byte, error) {
	view := c.store.View()
	if a.returns { // a manager that lags behind would take it for one that is still there
		var err error
		if view, err = c.linearizable(ctx); err != nil {
			return nil, nil, err
		}
	}
	planned, _, err := planJoin(view, a)
	if err != nil {
		return nil, nil, err
	}
	certPEM, err := c.show.sign(ctx, view.Cluster(), planned, request.CSR, now)
	if err != nil {
		return nil, nil, err
	}
	node, err := c.admit(ctx, a, request.Token)
	if err == nil && node.CurrentRole() != planned.CurrentRole() {
		err = fmt.Errorf("the node's role has just changed: try again: %w", errdefs.ErrUnavailable)
	}
	return node, certPEM, err
}

// admit puts the node into state and returns it as it is there.
func (c *CA) admit(ctx context.Context, a *application, token string) (node *state.Node, err error) {
	err = c.store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		cluster := v.Cluster()
		if a.role, err = roleOf(cluster, token, time.Now()); err != nil {
			return nil, err // rotated meanwhile
		}
		var changed bool
		if node, changed, err = planJoin(v, a); err != nil || !changed {
			return nil, err
		}
		changes, err := succeed(v, node)
		return append(changes, state.Put(node)), err
	})
	return node, err
}

// planJoin is the node that lets a in, and whether state lacks it. A node that
// is there already keeps all that users have set on it, its role included: a
// manager's token does not promote it, unless it had left, and a worker's is not
// enough to come back as a manager.
func planJoin(v *state.View, a *application) (node *state.Node, changed bool, err error) {
	old := v.Node(a.nodeID)
	if err := a.checkLevel(v.Cluster()); err != nil {
		return nil, false, fmt.Errorf("%w: %w", err, errdefs.ErrFailedPrecondition)
	}
	if a.returns {
		if err := a.checkReturn(old); err != nil {
			return nil, false, err
		}
	}
	if old == nil {
		return a.newNode(v.Cluster()), true, nil
	}
	if (old.CurrentRole() == swarm.NodeRoleManager || old.Spec.Role == swarm.NodeRoleManager) && a.role != pki.RoleManager {
		return nil, false, fmt.Errorf("node %s is a manager, use a manager's join token: %w", old.ID, errdefs.ErrPermissionDenied)
	}
	next := *old
	next.Addr, next.GossipAddr, next.DataPathAddr = a.addr, a.gossipAddr, a.dataPathAddr
	next.ViaTunnel = a.viaTunnel
	next.Description.Hostname = a.hostname
	next.Status.Addr = host(a.addr)
	if a.returns {
		a.ask(&next)
	}
	changed = next.Spec.Availability != old.Spec.Availability || next.Spec.Role != old.Spec.Role || next.Addr != old.Addr || next.GossipAddr != old.GossipAddr ||
		next.Description.Hostname != old.Description.Hostname || next.Status.Addr != old.Status.Addr || next.DataPathAddr != old.DataPathAddr ||
		next.ViaTunnel != old.ViaTunnel
	return &next, changed, nil
}

// succeed demotes managers that are lost and whose address a manager that joins has:
// their machine was set up anew, or its first try to join came to nothing. Two members
// of the consensus cannot have one address.
func succeed(v *state.View, node *state.Node) (changes []state.Change, err error) {
	for old := range v.Nodes() {
		if old.ID == node.ID || old.Addr != node.Addr || old.Spec.Role != swarm.NodeRoleManager || node.Spec.Role != swarm.NodeRoleManager {
			continue
		}
		if old.Status.State != swarm.NodeStateDown { // or nobody has missed it yet: whoever joins asks again
			return nil, fmt.Errorf("addr: %s is in use by manager %s, which is not down: choose a different --advertise-addr: %w", node.Addr, old.ID, errdefs.ErrUnavailable)
		}
		next := *old
		next.Spec.Role, next.Role = swarm.NodeRoleWorker, old.CurrentRole()
		changes = append(changes, state.Put(&next))
	}
	return changes, nil
}

func (c *CA) welcome(node *state.Node, certPEM []byte) *pki.JoinResponse {
	view := c.store.View()
	cluster := view.Cluster()
	c.issued.WithLabelValues("join").Inc()
	c.log.Info("node joined", "node", node.ID, "role", node.CurrentRole(), "addr", node.Addr)
	return &pki.JoinResponse{
		NodeID: node.ID, ClusterID: cluster.ID, Role: pki.Role(node.CurrentRole()),
		Certificate: certPEM, RootCert: cluster.RootCert, GossipKeys: cluster.GossipKeys,
		Addr: node.Addr, GossipAddr: node.GossipAddr, DataPathAddr: node.DataPathAddr,
		Managers: managers(view, node.ID), Era: cluster.Era, Warnings: slices.Concat(hostnameWarnings(view, node), tunnelWarnings(node)),
	}
}

// managers are those that a node may talk to, but for itself.
func managers(v *state.View, self string) []pki.Manager {
	var list []pki.Manager
	for node := range v.Nodes() {
		if node.Spec.Role == swarm.NodeRoleManager && node.Addr != "" && node.ID != self {
			list = append(list, pki.Manager{NodeID: node.ID, Addr: node.Addr})
		}
	}
	return list
}

// application is a join request that has been read and found in order.
type application struct {
	nodeID           string
	returns          bool // it showed that it was this node before
	key              *ecdsa.PublicKey
	role             pki.Role
	level            int // the feature level that it understands
	addr, gossipAddr string
	dataPathAddr     netip.Addr
	viaTunnel        bool
	hostname         string
	availability     swarm.NodeAvailability
}

// readApplication checks every field; the token is not its business.
func readApplication(r pki.JoinRequest) (*application, error) {
	key, err := pki.ParseCSR(r.CSR)
	if err != nil {
		return nil, err // names csr
	}
	a := &application{key: key, addr: r.Addr, gossipAddr: r.GossipAddr, hostname: r.Hostname, level: max(1, r.Level)}
	if a.nodeID, err = pki.NodeIDOf(key); err != nil {
		return nil, err
	}
	if err := checkAddr("addr", r.Addr); err != nil {
		return nil, err
	}
	if err := checkAddr("gossipAddr", r.GossipAddr); err != nil {
		return nil, err
	}
	if a.dataPathAddr = r.DataPathAddr.Unmap(); a.dataPathAddr.IsValid() && !state.ValidDataPathAddr(a.dataPathAddr) {
		return nil, fmt.Errorf("dataPathAddr: %q is not a routable unicast address: %w", r.DataPathAddr, errdefs.ErrInvalidArgument)
	}
	if err := checkHostname(r.Hostname); err != nil {
		return nil, err
	}
	switch a.availability = swarm.NodeAvailability(r.Availability); a.availability {
	case "":
		a.availability = swarm.NodeAvailabilityActive
	case swarm.NodeAvailabilityActive, swarm.NodeAvailabilityPause, swarm.NodeAvailabilityDrain:
	default:
		return nil, fmt.Errorf("availability: %q, allowed values are active, pause and drain: %w", r.Availability, errdefs.ErrInvalidArgument)
	}
	return a, nil
}

// keepID gives a node that shows an earlier certificate for its key the id in
// it. The certificate may have expired: the key is what counts.
func (a *application) keepID(cluster *state.Cluster, r pki.JoinRequest) error {
	if len(r.Certificate) == 0 {
		return nil
	}
	cert, identity, err := pki.ReadEarlier(r.Certificate, cluster.RootCert)
	if err != nil {
		return err
	}
	if identity.Role.IsClient() || identity.ClusterID != cluster.ID || !a.key.Equal(cert.PublicKey) {
		return fmt.Errorf("certificate: %s of cluster %s did not sign the csr: %w", identity, identity.ClusterID, errdefs.ErrPermissionDenied)
	}
	a.nodeID, a.returns = identity.NodeID, true
	return nil
}

// checkLevel rejects a request that does not fit the cluster's feature level.
func (a *application) checkLevel(c *state.Cluster) error {
	if a.level < api.OldestLevel {
		return apierr.Precondition("the version of shoal on %s is too old for this cluster: upgrade it, and join again", a.hostname)
	}
	if a.role == pki.RoleManager {
		return c.Readable(a.level)
	}
	return nil
}

// checkReturn refuses to take a node back that is another one now: it was removed,
// which made its certificate void; it is a manager, whose log is gone; or it is
// there already, and this is a copy. Each may join as a new node.
func (a *application) checkReturn(old *state.Node) error {
	var why string
	switch {
	case old == nil:
		why = "has been removed"
	case old.CurrentRole() == swarm.NodeRoleManager:
		why = "is a manager that has lost its Raft state"
	case old.Status.State != swarm.NodeStateDown && old.Addr != a.addr:
		why = "is already running at " + old.Addr
	default:
		return nil
	}
	return errdefs.ErrConflict.WithMessage(fmt.Sprintf("node %s %s: it can only join as a new node", a.nodeID, why))
}

// ask puts on a node that comes back what its user asks for now: to be a manager,
// which begins with an empty log as any new one does, and an availability. Active is
// what clients send who were told nothing.
func (a *application) ask(n *state.Node) {
	if a.role == pki.RoleManager {
		n.Spec.Role, n.Role = swarm.NodeRoleManager, swarm.NodeRoleManager
	}
	if a.availability != swarm.NodeAvailabilityActive {
		n.Spec.Availability = a.availability
	}
}

func (a *application) newNode(cluster *state.Cluster) *state.Node {
	return &state.Node{
		Node: swarm.Node{
			ID: a.nodeID,
			Spec: swarm.NodeSpec{
				Annotations:  swarm.Annotations{Labels: map[string]string{}},
				Role:         swarm.NodeRole(a.role),
				Availability: a.availability,
			},
			Description: swarm.NodeDescription{Hostname: a.hostname, TLSInfo: cluster.TLSInfo},
			Status:      swarm.NodeStatus{State: swarm.NodeStateUnknown, Addr: host(a.addr)},
		},
		Addr: a.addr, GossipAddr: a.gossipAddr, DataPathAddr: a.dataPathAddr, ViaTunnel: a.viaTunnel, Role: swarm.NodeRole(a.role),
	}
}

// fillHosts puts the address that a request came from where it names no host.
func fillHosts(r *pki.JoinRequest, from netip.Addr) {
	for _, addr := range []*string{&r.Addr, &r.GossipAddr} {
		hostPart, port, err := net.SplitHostPort(*addr)
		if err != nil || !from.IsValid() {
			continue // checkAddr has the words for it
		}
		if ip, err := netip.ParseAddr(hostPart); hostPart == "" || err == nil && ip.IsUnspecified() {
			*addr = net.JoinHostPort(from.Unmap().String(), port)
		}
	}
}

func checkAddr(field, addr string) error {
	hostPart, port, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("%s: %q is not host:port: %w", field, addr, errdefs.ErrInvalidArgument)
	}
	ip, err := netip.ParseAddr(hostPart)
	if err != nil || ip.IsUnspecified() || ip.IsMulticast() {
		return fmt.Errorf("%s: %q is not a unicast host address: %w", field, addr, errdefs.ErrInvalidArgument)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("%s: port of %q must be 1 to 65535: %w", field, addr, errdefs.ErrInvalidArgument)
	}
	return nil
}

func checkHostname(name string) error {
	if name == "" || len(name) > maxHostname {
		return fmt.Errorf("hostname: must have 1 to %d characters, has %d: %w", maxHostname, len(name), errdefs.ErrInvalidArgument)
	}
	for _, c := range name {
		if unicode.IsSpace(c) || !unicode.IsPrint(c) {
			return fmt.Errorf("hostname: %q has unprintable characters or spaces: %w", name, errdefs.ErrInvalidArgument)
		}
	}
	return nil
}

func host(addr string) string {
	hostPart, _, _ := net.SplitHostPort(addr) // addr has been checked
	return hostPart
}
