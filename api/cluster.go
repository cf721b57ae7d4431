package api

import (
	"net/netip"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/schedspec"
)

// SwarmSpec is the cluster's spec as it is sent: Docker's, and beside it what
// only shoal knows. As with services, an update without it keeps it.
type SwarmSpec struct {
	swarm.Spec
	Rebalance *Rebalance `json:",omitempty"`
	// StandbyAfter is how long a manager is down before one that stands by votes in
	// its place, in nanoseconds; 0: the default.
	StandbyAfter *time.Duration `json:",omitempty"`
	Transport
	// DataPathPort changes Swarm.DataPathPort. Responses omit it.
	DataPathPort *uint32 `json:",omitempty"`
}

// Swarm is the cluster with such a spec.
type Swarm struct {
	swarm.Swarm
	Spec SwarmSpec
	// SwitchingEncryption means that the nodes do not follow Spec.Encrypt yet.
	SwitchingEncryption bool `json:",omitempty"`
	// AccessSuspended is set in a cluster that was restored. It is true until an admin confirms suspended credentials.
	AccessSuspended *bool `json:",omitempty"`
	// RestoredAt is when the state was last restored from a backup.
	RestoredAt time.Time `json:",omitzero"`
	// Rebuilding means that the state comes from a repository, and that its volumes have yet to be restored.
	Rebuilding bool `json:",omitempty"`
	// TrialRebuild is set if the cluster only tests the backups of another.
	TrialRebuild *TrialRebuild `json:",omitempty"`
	// MeshPool is set if the routing mesh does not use the default pool.
	MeshPool netip.Prefix `json:",omitzero"`
}

// Node is a node as it is sent: Docker's, and in its manager status what only
// shoal knows.
type Node struct {
	swarm.Node
	ManagerStatus *ManagerStatus    `json:",omitempty"`
	Taints        []schedspec.Taint `json:",omitempty"`
	// ViaTunnel means that the node has no inbound ports: others cannot connect to Status.Addr.
	ViaTunnel bool `json:",omitempty"`
	// Left means that the node is down because it has run "shoal leave". It keeps its ID if it joins again.
	Left bool `json:",omitempty"`
	// BlockedEvictions describe the disruption budgets that keep tasks on the node despite a
	// drain or a taint. Lists omit them.
	BlockedEvictions []string `json:",omitempty"`
	// DownAfter is set if the node has its own: see NodeDownAfter.
	DownAfter time.Duration `json:",omitempty"`
}

// NodeDownAfter is the request of POST /shoal/v1/nodes/{id}/down-after.
type NodeDownAfter struct {
	// DownAfter is how long the node may send no heartbeat before it is marked down, in nanoseconds; 0: the cluster's setting.
	DownAfter time.Duration
}

// NodeTaints is the request of POST /shoal/v1/nodes/{id}/taints.
type NodeTaints struct{ Taints []schedspec.Taint }

// ManagerStatus is Docker's manager status with the voting state.
type ManagerStatus struct {
	swarm.ManagerStatus
	// Standby says that the manager has no vote: it gets one when it is needed.
	Standby bool `json:",omitempty"`
}

// JoinToken is a join token that expires.
type JoinToken struct{ Token string }

// UserHeader has the name of the person behind a request, as the client states it. Records show it beside the
// verified identity, and it grants nothing.
const UserHeader = "X-Shoal-User"

// Audit is a change that somebody made, or an access to a container or to secret data.
type Audit struct {
	At   time.Time
	Who  string
	Call string
	What []string
	// Action follows Who in a sentence: "scaled service web from 1 to 3 replicas".
	Action string `json:",omitempty"`
}

// Release is what a node runs.
type Release struct {
	Version string
	Level   int // the highest feature level that it understands
}

// Features tell of the cluster's feature level.
type Features struct {
	Level int
	// Next is the level that all managers have; it is used from At on, or as soon as
	// a user asks for it. 0: there is none.
	Next int       `json:",omitempty"`
	At   time.Time `json:",omitzero"`
	// Nodes are the managers and what they run, or why that is not known.
	Nodes []NodeRelease
}

// NodeRelease is what one manager runs.
type NodeRelease struct {
	ID, Hostname string
	Release
	Err string `json:",omitempty"`
}

// ClientRequest asks for a certificate for a user of the API over TCP.
type ClientRequest struct {
	Name string // of the user, for logs
	CSR  []byte // PEM, made with the user's own key
	// Revocable matters only to managers of 1.2.0. Later ones store every certificate as an admin's credential.
	Revocable bool `json:"-"`
}

// ClientResponse is what such a user needs besides their key.
type ClientResponse struct {
	Certificate []byte // PEM, with cross certificates
	RootCert    []byte // PEM
	// Credential is the name by which the certificate can be revoked, or "".
	Credential string `json:",omitempty"`
}

// TrialRebuild describes a cluster from "shoal cluster create --trial".
type TrialRebuild struct {
	// LeftOut has a sentence for each service that it cannot confine, and so does not run.
	LeftOut []string `json:",omitempty"`
}
