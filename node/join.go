package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/apierr"
	"shoal/internal/net/nodeaddr"
	"shoal/manager"
	managerapi "shoal/manager/api"
	"shoal/manager/controller/ca"
	"shoal/manager/plan/validate"
	"shoal/node/address"
	"shoal/node/enroll"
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

func (n *Node) handleInit(w http.ResponseWriter, r *http.Request) (string, error) {
	var request api.InitRequest
	if err := n.decode(w, r, &request); err != nil {
		return "", err
	}
	if request.ForceNewCluster {
		to := api.NodeAddresses{AdvertiseAddr: request.AdvertiseAddr, ListenAddr: request.ListenAddr, DataPathAddr: request.DataPathAddr}
		return n.recover(context.WithoutCancel(r.Context()), to)
	}
	nodeID, err := n.init(r.Context(), request)
	if err != nil {
		return "", err
	}
	if warnings := validate.SwarmWarnings(ca.DefaultSpec(), request.Spec); len(warnings) > 0 {
		managerapi.WarnIneffective(w, warnings)
		managerapi.LogUnknownFields(n.log, w, r)
	}
	return nodeID, nil
}

func (n *Node) handleJoin(w http.ResponseWriter, r *http.Request) error {
	var request swarm.JoinRequest
	if err := n.decode(w, r, &request); err != nil {
		return err
	}
	return n.join(r.Context(), request, func(warnings []string) {
		for _, warning := range warnings {
			w.Header().Add(api.WarningHeader, warning)
			n.log.Warn("joined with a warning", "warning", warning) // Docker's client shows no header
		}
	})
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
	e, err := n.enrollment(request.ListenAddr, request.AdvertiseAddr, request.DataPathAddr)
	if err != nil {
		return "", err
	}
	m, err := n.found(ctx, request, e)
	if err != nil {
		return "", errors.Join(err, n.cfg.dir().Wipe())
	}
	return n.comeUp(ctx, m)
}

// found makes the identity and the first objects of a new cluster.
func (n *Node) found(ctx context.Context, request api.InitRequest, e enroll.Enrollment) (*member, error) {
	request.Spec.EncryptionConfig.AutoLockManagers = request.Spec.EncryptionConfig.AutoLockManagers || request.AutoLockManagers
	cluster, err := ca.NewCluster(ctx, ca.Founding{
		Spec: request.Spec, DefaultAddrPool: request.DefaultAddrPool, SubnetSize: request.SubnetSize, DataPathPort: request.DataPathPort,
		MeshPool: request.MeshPool,
	}, time.Now())
	if err != nil {
		return nil, err
	}
	if cluster.Transport, err = n.firstTransport(request, cluster.DataPathPort); err != nil {
		return nil, err
	}
	first, err := e.FirstManager(ctx, cluster, request.Availability)
	if err != nil {
		return nil, err
	}
	founding := &manager.Founding{Cluster: cluster, Node: first.Node}
	return newMember(n, first.Record, founding), n.avoidHostNetworks(founding, request)
}

// join makes this node part of the cluster that the token is of.
func (n *Node) join(ctx context.Context, request swarm.JoinRequest, warn func([]string)) error {
	n.change.Lock()
	defer n.change.Unlock()
	if m, _ := n.current(); m != nil {
		return errAlready
	}
	token, err := enroll.CheckJoin(request)
	if err != nil {
		return err
	}
	e, err := n.enrollment(request.ListenAddr, request.AdvertiseAddr, request.DataPathAddr, request.RemoteAddrs...)
	if err != nil {
		return err
	}
	e.Warn = warn
	e.DialBack = n.cfg.Network == nil
	asking, cancel := context.WithTimeout(ctx, joinWait)
	defer cancel()
	r, err := e.Join(asking, request, token)
	if err != nil {
		n.log.Warn("failed to join the cluster", "error", err) // a script may not keep the response
		return errors.Join(err, n.cfg.dir().Wipe())
	}
	m := newMember(n, r, nil)
	n.start(m)
	if err := n.awaitReady(ctx, m); err != nil {
		return err
	}
	return n.confirmDataPath(ctx, m, warn)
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
	return apierr.Unavailable(text, joinWait, fmt.Sprintf("this node cannot reach itself at %s; check the firewall", localListener(m.record.Load().Listen)))
}

// enrollment resolves and checks the addresses of a request, before anything is written.
func (n *Node) enrollment(listen, advertise, dataPath string, managers ...string) (e enroll.Enrollment, err error) {
	e = enroll.Enrollment{Dir: n.cfg.dir(), GossipPort: n.cfg.GossipPort, Level: n.cfg.Level, Machine: n.cfg.Machine, Log: n.log}
	if e.Addrs, err = n.addresses(listen, advertise, managers...); err != nil {
		return e, err
	}
	e.Addrs.DataPath, err = address.ResolveDataPath(dataPath)
	if err != nil || n.cfg.Network != nil {
		return e, err
	}
	if err := e.Addrs.CheckNAT(); err != nil {
		return e, err
	}
	return e, e.Addrs.TryListen(n.cfg.GossipPort)
}

// addresses are those of the request, else those of the daemon's flags.
func (n *Node) addresses(listen, advertise string, managers ...string) (address.Set, error) {
	if listen == nodeaddr.DefaultListenAddr {
		listen = "" // the docker CLI sends its default always
	}
	a, err := address.Resolve(cmp.Or(listen, n.cfg.ListenAddr), cmp.Or(advertise, n.cfg.AdvertiseAddr), managers...)
	a.Asked = statedir.Asked{Listen: listen, Advertise: advertise}
	return a, err
}

// comeUp starts the only manager of a cluster and waits until it leads.
func (n *Node) comeUp(ctx context.Context, m *member) (nodeID string, err error) {
	n.start(m)
	// The record is what makes the membership last, so it comes after the
	// cluster has come up: nobody else knows of one that has not.
	if err := n.awaitReady(ctx, m); err != nil {
		err = n.notUp(m, err)
		n.stop(m)
		return "", errors.Join(err, n.cfg.dir().Wipe())
	}
	if err := m.saveRecord(); err != nil {
		n.stop(m)
		return "", errors.Join(err, n.cfg.dir().Wipe())
	}
	return m.record.Load().NodeID, os.RemoveAll(n.cfg.dir().Unfinished())
}
