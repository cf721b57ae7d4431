package manager

import (
	"context"
	"maps"
	"net"
	"net/http"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/metric"
	"shoal/internal/net/pki"
	"shoal/manager/api"
	"shoal/manager/controller"
	"shoal/manager/controller/ca"
	"shoal/manager/controller/imageowner"
	"shoal/manager/leader"
	"shoal/manager/remote/image"
	"shoal/manager/remote/quorum"
	"shoal/manager/remote/top"
	"shoal/manager/remote/witness"
	"shoal/manager/replication"
	"shoal/manager/task/dispatcher"
	"shoal/raftstore/state"
)

// compose creates the components on the open store.
func (m *Manager) compose() (err error) {
	m.quorum = &quorum.Quorum{NodeID: m.nodeID, Store: m.store, Dead: m.cfg.Dead, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		return m.cfg.Dial(ctx, addr, RPCProtocol)
	}}
	m.toLeader = &leaderClient{local: m.local, client: &http.Client{Transport: newForwardingTransport(m.cfg.Dial)}}
	m.accesses = &accessLog{local: m.local, client: m.toLeader.client, waiting: make(chan queuedAccess, maxWaitingAccesses)}
	m.nodes = newNodeClient(m.local, m.accesses.add, m.toLeader.catchUp)
	m.levels = &levels{m.local, m.nodes}
	m.membership = replication.New(replication.Config{
		NodeID: m.nodeID, Store: m.store, Nodes: m.nodes.byAddr, CheckLevel: m.levels.checkLevel, Log: m.log,
		// The dispatcher does not exist yet.
		Missing: func(nodeID string) bool { return m.dispatcher.Missing(nodeID) },
		Found:   func(nodeID string) { m.dispatcher.Found(nodeID) },
	})
	m.backups = &replication.Backups{Store: m.store, Dir: m.cfg.BackupDir, Log: m.log}
	m.comparison, err = replication.NewComparison(replication.ComparisonConfig{
		NodeID: m.nodeID, Store: m.store, Client: m.toLeader.client, Log: m.log, Registerer: m.cfg.Registerer,
	})
	if err != nil {
		return err
	}
	m.loaded = m.newLoadedImages()
	store := apiStore{m.store, m.log}
	m.ca, err = ca.New(ca.Config{
		Store: store, Linearizable: m.store.Linearizable, Leader: m.quorum.LeaderAddr,
		Credential: m.cfg.Credential, Log: m.log, Registerer: m.cfg.Registerer, Refusals: m.cfg.Refusals,
	})
	if err != nil {
		return err
	}
	m.dispatcher, err = dispatcher.New(dispatcher.Config{
		NodeID: m.nodeID, Store: m.store, Identity: identity, Forward: m.toLeader.forwardBatch,
		Presence: m.cfg.Dead, HostResponds: m.hostResponds, Log: m.log, Registerer: m.cfg.Registerer,
	})
	if err != nil {
		return err
	}
	if err := m.composeLeader(store); err != nil {
		return err
	}
	m.bindRoutes()
	return metric.Register(m.cfg.Registerer, replication.NewCensus(replication.CensusConfig{View: m.store.View, Voters: m.quorum.Count, BackedUpAt: m.backups.UpToDateAt}))
}

// composeLeader creates the API and the controllers, and adds those that need Raft, sessions or the CA.
func (m *Manager) composeLeader(store apiStore) (err error) {
	containers := witness.Witness{Tail: m.nodes.logs.Tail, Inspect: m.nodes.inspectContainer, NodeName: m.nodeName}
	m.leader, err = leader.New(leader.Config{
		Store: m.store, Agent: m.nodes.volumeAgent, Usage: top.NewNodes(m.nodes.byID).Report, Tail: containers.TailWithHealth,
		HostNetworks: m.nodes.hostNetworks, Suspended: m.dispatcher.Suspended,
		ResolveTag: m.cfg.ResolveTag, StateDiffers: m.comparison.Differs, Log: m.log, Registerer: m.cfg.Registerer,
	}, api.Config{
		Store: store, Linearizable: store.Linearizable, Record: store.record,
		Peers: m.quorum.Peers, AwaitPeers: m.store.AwaitFirstContacts, RoleWaits: m.membership.WaitsFor, CheckLevel: m.levels.checkLevel,
		Tokens: m.tokens, RotateTokens: rotateTokens, LateToken: lateToken, Reconfigure: m.ca.Reconfigure, SignUser: m.ca.SignUser,
		NewUnlockKey: ca.NewUnlockKey, UnlockKeyText: pki.UnlockKeyText, NodeRemoved: ca.NodeRemoved,
		Distribution: m.cfg.Distribution, RegistryLogin: m.cfg.RegistryLogin,
		Witness: containers.Ask, Nodes: m.nodes.byID, Images: m.nodes.imageInventory,
	})
	if err != nil {
		return err
	}
	maps.Copy(m.leader.Controllers, map[string]controller.Controller{
		"dispatcher":    m.dispatcher.Run,
		"membership":    m.membership.Run,
		"announcement":  m.membership.Summon,
		"consistency":   m.comparison.Run,
		"features":      m.levels.raiseLevel,
		"image-owners":  imageowner.Owners{Store: m.store, Inventory: m.nodes.imageInventory}.Run,
		"loaded-images": m.loaded.Run,
		"prepull":       image.Prepuller{Store: m.store, Pull: m.nodes.prepull, Log: m.log}.Run,
		"tunnel-keys":   m.ca.RotateOverlayKeys,
		"gossip-keys":   m.ca.RotateGossipKeys,
		"root-rotation": m.ca.ReplaceRoot,
	})
	return nil
}

func (m *Manager) tokens(v *state.View) (worker, manager string) {
	tokens, err := ca.Tokens(v)
	if err != nil {
		m.log.Error("failed to derive join tokens", "error", err)
	}
	return tokens.Worker, tokens.Manager
}

func rotateTokens(c *state.Cluster, roles ...swarm.NodeRole) (*state.Cluster, error) {
	named := make([]pki.Role, len(roles))
	for i, role := range roles {
		named[i] = pki.Role(role)
	}
	return ca.RotateTokens(c, named...)
}

func lateToken(c *state.Cluster, role string, life time.Duration) (string, error) {
	token, err := ca.LateToken(c, pki.Role(role), life, time.Now())
	return token.Text(), err
}
