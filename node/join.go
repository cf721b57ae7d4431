package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/internal/httperr"
	"shoal/internal/pki"
	"shoal/internal/wire"
	"shoal/manager"
	managerapi "shoal/manager/api"
	"shoal/manager/ca"
	"shoal/manager/validate"
	"shoal/node/statedir"
)

// joinWait is how long init and join wait for the node to be part of the
// cluster. After that it goes on in the background.
const joinWait = 20 * time.Second

var (
	errAlready = apierr.Unavailable(`This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.`)
	errNotPart = apierr.Unavailable("This node is not part of a swarm")
	errTimeout = apierr.Unavailable(`Timeout was reached before node joined. The attempt to join the swarm will continue in the background. Use the "docker info" command to see the current swarm status of your node`)
)

func (n *Node) handleInit(w http.ResponseWriter, r *http.Request) {
	var request api.InitRequest
	if err := n.decode(w, r, &request); err != nil {
		httperr.Write(w, err)
		return
	}
	if request.ForceNewCluster {
		n.handleRecover(w, r)
		return
	}
	nodeID, err := n.init(r.Context(), request)
	if err != nil {
		httperr.Write(w, err)
		return
	}
	if warnings := validate.SwarmWarnings(ca.DefaultSpec(), request.Spec); len(warnings) > 0 {
		managerapi.WarnIneffective(w, warnings)
		managerapi.LogUnknownFields(n.log, w, r)
	}
	wire.WriteJSON(w, nodeID)
}

func (n *Node) handleJoin(w http.ResponseWriter, r *http.Request) {
	var request swarm.JoinRequest
	if err := n.decode(w, r, &request); err != nil {
		httperr.Write(w, err)
		return
	}
	if err := n.join(r.Context(), request); err != nil {
		httperr.Write(w, err)
	}
}

func (n *Node) decode(w http.ResponseWriter, r *http.Request, into any) error {
	var body json.RawMessage
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<20)).Decode(&body)
	if err == nil {
		err = json.Unmarshal(body, into)
	}
	if err != nil {
		return apierr.Invalid("invalid JSON in the request body: %v", err)
	}
	managerapi.WarnUnknownFields(w, body, into)
	managerapi.LogUnknownFields(n.log, w, r)
	return nil
}

// init starts a cluster of this node alone.
func (n *Node) init(ctx context.Context, request api.InitRequest) (nodeID string, err error) {
	n.change.Lock()
	defer n.change.Unlock()
	if m, _ := n.current(); m != nil {
		return "", errAlready
	}
	if err := validate.CheckNewSwarm(ca.DefaultSpec(), request.Spec); err != nil {
		return "", err
	}
	addrs, err := n.addresses(request.ListenAddr, request.AdvertiseAddr)
	if err != nil {
		return "", err
	}
	if addrs.dataPath, err = resolveDataPath(request.DataPathAddr); err != nil {
		return "", err
	}
	if err := n.tryListen(addrs); err != nil {
		return "", err
	}
	founding, credential, err := n.found(ctx, request, addrs)
	if err != nil {
		return "", errors.Join(err, n.cfg.dir().Wipe())
	}
	r, _, err := n.firstRecord(founding.Cluster, credential, addrs)
	if err != nil {
		return "", errors.Join(err, n.cfg.dir().Wipe())
	}
	return n.comeUp(ctx, newMember(n, r, founding))
}

// found makes the identity and the first objects of a new cluster.
func (n *Node) found(ctx context.Context, request api.InitRequest, addrs addresses) (*manager.Founding, *pki.Credential, error) {
	if err := n.cfg.dir().Begin(); err != nil {
		return nil, nil, err
	}
	request.Spec.EncryptionConfig.AutoLockManagers = request.Spec.EncryptionConfig.AutoLockManagers || request.AutoLockManagers
	cluster, err := ca.NewCluster(ctx, ca.Founding{
		Spec: request.Spec, DefaultAddrPool: request.DefaultAddrPool, SubnetSize: request.SubnetSize, DataPathPort: request.DataPathPort,
		MeshPool: request.MeshPool,
	}, time.Now())
	if err != nil {
		return nil, nil, err
	}
	first, credential, err := n.firstManager(ctx, cluster, addrs, string(request.Availability))
	if err != nil {
		return nil, nil, err
	}
	founding := &manager.Founding{Cluster: cluster, Node: first}
	return founding, credential, n.avoidHostNetworks(founding, request)
}

// join makes this node part of the cluster that the token is of.
func (n *Node) join(ctx context.Context, request swarm.JoinRequest) error {
	n.change.Lock()
	defer n.change.Unlock()
	if m, _ := n.current(); m != nil {
		return errAlready
	}
	token, err := checkJoin(request)
	if err != nil {
		return err
	}
	addrs, err := n.addresses(request.ListenAddr, request.AdvertiseAddr)
	if err != nil {
		return err
	}
	if addrs.dataPath, err = resolveDataPath(request.DataPathAddr); err != nil {
		return err
	}
	if err := n.tryListen(addrs); err != nil {
		return err
	}
	m, err := n.askToJoin(ctx, request, token, addrs)
	if err != nil {
		return errors.Join(err, n.cfg.dir().Wipe())
	}
	n.start(m)
	return n.awaitReady(ctx, m)
}

func checkJoin(r swarm.JoinRequest) (pki.Token, error) {
	if len(r.RemoteAddrs) == 0 {
		return pki.Token{}, apierr.Invalid("at least 1 RemoteAddr is required to join")
	}
	for _, addr := range r.RemoteAddrs {
		if _, _, err := splitAddress(addr, "", defaultPort); err != nil || addr == "" {
			return pki.Token{}, apierr.Invalid("RemoteAddrs: %q is not HOST:PORT of a manager", addr)
		}
	}
	switch r.Availability {
	case "", swarm.NodeAvailabilityActive, swarm.NodeAvailabilityPause, swarm.NodeAvailabilityDrain:
	default:
		return pki.Token{}, apierr.Invalid("Availability: %q is not active, pause or drain", r.Availability)
	}
	if r.JoinToken == "" {
		return pki.Token{}, pki.ErrTokenRefused
	}
	return pki.ParseToken(r.JoinToken)
}

// askToJoin asks for a certificate: as the node that this machine was before, if
// the cluster takes it back, else as a new one.
func (n *Node) askToJoin(ctx context.Context, request swarm.JoinRequest, token pki.Token, addrs addresses) (*member, error) {
	if err := n.cfg.dir().Begin(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, joinWait)
	defer cancel()
	ask := pki.JoinRequest{
		Token: token.Text(), Addr: addrs.advertise, GossipAddr: n.gossipAddr(addrs), DataPathAddr: addrs.dataPath.Addr,
		Hostname: hostname(), Availability: string(request.Availability), Level: n.cfg.Level,
	}
	if was := n.returning(token); was != nil {
		keyPEM, keyErr := was.KeyPEM()
		csrPEM, err := was.CSR()
		if err := errors.Join(keyErr, err); err != nil {
			return nil, err
		}
		ask.CSR, ask.Certificate = csrPEM, was.CertPEM()
		m, err := n.askManagers(ctx, request.RemoteAddrs, token, ask, keyPEM, addrs)
		if !errdefs.IsConflict(err) {
			return m, err
		}
		n.log.Info("joining with a new node ID", "was", was.Identity().NodeID, "reason", err)
	}
	keyPEM, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		return nil, err
	}
	ask.CSR, ask.Certificate = csrPEM, nil
	return n.askManagers(ctx, request.RemoteAddrs, token, ask, keyPEM, addrs)
}

// askManagers asks one manager after the other.
func (n *Node) askManagers(ctx context.Context, remotes []string, token pki.Token, ask pki.JoinRequest, keyPEM []byte, addrs addresses) (*member, error) {
	var failures error
	for _, remote := range remotes {
		host, port, _ := splitAddress(remote, "", defaultPort) // checked before
		response, err := pki.FetchJoin(ctx, net.JoinHostPort(host, port), token, ask)
		if err != nil {
			failures = errors.Join(failures, err) // names the address
			continue
		}
		return n.admitted(response, keyPEM, addrs)
	}
	return nil, failures
}

// admitted writes down what the cluster has given this node.
func (n *Node) admitted(response *pki.JoinResponse, keyPEM []byte, addrs addresses) (*member, error) {
	if response.DataPathAddr != addrs.dataPath.Addr {
		return nil, apierr.NotImplemented("--data-path-addr requires a newer version of shoal on the managers; upgrade them, run 'shoal cluster finalize', remove the unused node %s and join again", response.NodeID)
	}
	credential, err := n.newCredential(keyPEM, response.Certificate, response.RootCert)
	if err != nil {
		return nil, err
	}
	key, _, err := statedir.LoadDataKey(n.cfg.dir().DataKey(), nil)
	if err != nil {
		return nil, err
	}
	r := n.newRecord(credential.Identity(), addrs)
	r.Managers, r.Era = response.Managers, response.Era
	if err := errors.Join(r.SealGossipKeys(key, response.GossipKeys), r.MakeTunnelKey(key)); err != nil {
		return nil, err
	}
	if err := r.Save(n.cfg.dir().Record()); err != nil {
		return nil, err
	}
	return newMember(n, r, nil), errors.Join(os.RemoveAll(n.cfg.dir().Unfinished()), os.RemoveAll(string(n.cfg.dir().Earlier())))
}

// newCredential writes this node's identity to disk, and the data key that seals
// it and all that follows.
func (n *Node) newCredential(keyPEM, certPEM, rootPEM []byte) (*pki.Credential, error) {
	if err := os.MkdirAll(n.cfg.dir().CertDir(), 0o700); err != nil {
		return nil, err
	}
	key, err := statedir.MakeDataKey(n.cfg.dir().DataKey())
	if err != nil {
		return nil, err
	}
	return pki.NewCredential(n.cfg.dir().CertDir(), key, keyPEM, certPEM, rootPEM)
}

// awaitReady waits until the node is part of the cluster.
func (n *Node) awaitReady(ctx context.Context, m *member) error {
	timeout := time.NewTimer(joinWait)
	defer timeout.Stop()
	select {
	case <-m.ready:
		return nil
	case <-timeout.C:
		if _, err := n.current(); err != nil {
			return fmt.Errorf("%w (%w)", errTimeout, err)
		}
		return errTimeout
	case <-ctx.Done():
		return ctx.Err()
	}
}

// notUp says why a new cluster did not come up in time. Unlike a join, init
// gives up then.
func (n *Node) notUp(m *member, err error) error {
	if !errors.Is(err, errTimeout) {
		return err
	}
	const text = "the new cluster did not start within %s and was removed: %v"
	if _, failure := n.current(); failure != nil {
		return apierr.Unavailable(text, joinWait, failure)
	}
	return apierr.Unavailable(text, joinWait, fmt.Sprintf("this node cannot reach itself at %s; set --advertise-addr to an address of this host and check the firewall", m.record.Load().Advertise))
}

func (n *Node) newRecord(identity pki.Identity, addrs addresses) *statedir.Record {
	return &statedir.Record{
		Version: statedir.RecordVersion, NodeID: identity.NodeID, ClusterID: identity.ClusterID,
		Listen: addrs.listen, Advertise: addrs.advertise, Asked: &addrs.asked, DataPath: addrs.dataPath, Machine: n.cfg.Machine,
	}
}

// addresses are those of the request, else those of the daemon's flags.
func (n *Node) addresses(listen, advertise string) (addresses, error) {
	if listen == "0.0.0.0:2377" {
		listen = "" // the docker CLI sends its default always
	}
	a, err := resolveAddresses(cmp.Or(listen, n.cfg.ListenAddr), cmp.Or(advertise, n.cfg.AdvertiseAddr))
	a.asked = statedir.Asked{Listen: listen, Advertise: advertise}
	return a, err
}

// tryListen finds out before anything is written that a port is taken.
func (n *Node) tryListen(a addresses) error {
	if n.cfg.Network != nil {
		return nil
	}
	if err := tryPort("tcp", a.listen, "choose another port with --listen-addr; beside a Docker Swarm, use --listen-addr 0.0.0.0:2378 --gossip-port 7948"); err != nil {
		return err
	}
	host, _, _ := net.SplitHostPort(a.listen)
	gossip := net.JoinHostPort(host, strconv.Itoa(n.cfg.GossipPort))
	const wayOut = "stop that process, or set the same --gossip-port on every node's daemon"
	return errors.Join(tryPort("tcp", gossip, wayOut), tryPort("udp", gossip, wayOut))
}

func tryPort(network, addr, wayOut string) error {
	var l io.Closer
	var err error
	if network == "udp" {
		l, err = net.ListenPacket(network, addr)
	} else {
		l, err = net.Listen(network, addr)
	}
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return apierr.Precondition("listen address %s/%s is in use by another process: %s", addr, network, wayOut)
	case err != nil:
		return apierr.Precondition("listen address %s/%s: %v", addr, network, err)
	}
	return l.Close()
}

func (n *Node) gossipAddr(a addresses) string {
	host, _, _ := net.SplitHostPort(a.advertise)
	return net.JoinHostPort(host, strconv.Itoa(n.cfg.GossipPort))
}

func hostname() string {
	name, err := os.Hostname()
	if err != nil {
		return "unknown"
	}
	return name
}
