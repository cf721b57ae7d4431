package state

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
)

// KindCluster is the kind of Cluster.
const KindCluster Kind = "cluster"

// Cluster is the one object that describes the cluster itself.
type Cluster struct {
	swarm.ClusterInfo
	Tokens   Tokens `json:",omitzero"`
	RootCert []byte `json:",omitempty"` // PEM
	RootKey  []byte `json:",omitempty"` // PEM, PKCS 8; secret; none: a CA outside has it
	// TokenKey is what join tokens come from where there is no RootKey; PEM, secret.
	TokenKey []byte `json:",omitempty"`
	// RootCross certifies the key of RootCert by the root before it, for nodes that
	// have not heard of the change yet; none: RootCert is the first.
	RootCross []byte `json:",omitempty"` // PEM
	// NextRoot signs certificates already and takes the place of RootCert once
	// every node has one of its; nil: none does.
	NextRoot *NextRoot `json:",omitempty"`
	// GossipKeys are 32 bytes each, secret. The first encrypts, all decrypt.
	GossipKeys   [][]byte   `json:",omitempty"`
	GossipKeyAt  time.Time  `json:",omitzero"` // when the newest was made; zero: another is due
	GossipStep   GossipStep `json:",omitempty"`
	GossipStepAt time.Time  `json:",omitzero"` // when that began
	// MeshPool is where nodes get the subnets of their gateway networks from.
	MeshPool netip.Prefix `json:",omitzero"`
	// OverlayKeys are what pairs of nodes derive the preshared keys of their
	// tunnels from, newest first; 32 bytes each, secret.
	OverlayKeys  [][]byte  `json:",omitempty"`
	OverlayKeyAt time.Time `json:",omitzero"` // when the newest was made
	// UnlockKey seals the data key of every manager on its disk; 32 bytes, secret.
	// nil: managers are not locked.
	UnlockKey []byte `json:",omitempty"`
	// BackupKey seals backups of the state; 32 bytes, secret. Users keep it apart
	// from them.
	BackupKey []byte `json:",omitempty"`
	// FeatureLevel is the level that the cluster uses, which every manager
	// understands: kinds and fields of a later one are not written. It never
	// falls. FeatureVersion is a version of shoal that has it.
	FeatureLevel   int    `json:",omitempty"`
	FeatureVersion string `json:",omitempty"`
	// FeatureReadyAt is since when every manager has a later level than that; zero:
	// not all have.
	FeatureReadyAt time.Time `json:",omitzero"`
	Trial          string    `json:",omitempty" level:"next"` // see Trial
	// Rebalance counts for services that have no setting of their own.
	Rebalance Rebalance `json:",omitempty"`
	// Era is when the cluster was last recovered or restored, in seconds since 1970;
	// 0: never. Nodes follow the newest that they have heard of: managers that were
	// given up then may still believe in an older one.
	Era uint64 `json:",omitempty"`
	// StandbyAfter is how long a manager is down before one that stands by votes in
	// its place; 0: see StandbyTime.
	StandbyAfter time.Duration `json:",omitempty"`
	// CapabilitiesSince is unused. Clusters of version 0.1.0 have stored it.
	CapabilitiesSince time.Time `json:",omitzero"`
	// OnNodeLoss is the default for volumes; "": volumespec.Wait.
	OnNodeLoss string `json:",omitempty"`
	// AcceptNoBackup is that of volumespec.Settings.
	AcceptNoBackup []string `json:",omitempty" level:"6"`
	// Routing applies to all routes.
	Routing ingress.Settings `json:",omitzero"`
	// Maintenance is sorted by host. It is not part of a service, so that no deploy ends it.
	Maintenance []ingress.Maintenance `json:",omitempty"`

	Transport Transport `json:",omitzero"`

	// Rebuilding is set from a restore out of a repository until the lost volumes are restored.
	// Meanwhile no backup schedule runs, and no lost volume is replaced by an empty one.
	Rebuilding bool `json:",omitempty"`
	// TrialRebuild is set in a cluster that tests the backups of another, which lives on. It has no effect on the outside.
	TrialRebuild *api.TrialRebuild `json:",omitempty" level:"6"`
	// ConfirmedEpoch is the last Era in which an admin has reviewed the credentials, or SuspendedEpoch.
	ConfirmedEpoch uint64 `json:",omitempty"`
	// RestoredAt is when the state was last restored from a backup. Objects that were created earlier come from that.
	RestoredAt time.Time `json:",omitzero"`
}

// Kind implements Object.
func (*Cluster) Kind() Kind { return KindCluster }

// Key implements Object: there is one cluster, so its key is constant.
func (*Cluster) Key() string { return "cluster" }

func (c *Cluster) meta() *swarm.Meta { return &c.Meta }

func clusterKind() kindSpec[*Cluster] {
	return kindSpec[*Cluster]{
		lowDisk: allowCreate,
	}
}

// StandbyTime is StandbyAfter or its default. 5m: a host that is restarted is back
// by then.
func (c *Cluster) StandbyTime() time.Duration { return cmp.Or(c.StandbyAfter, 5*time.Minute) }

// SuspendedEpoch is the ConfirmedEpoch after a restore that suspends the credentials. It is not a field of its own,
// because a restored cluster may be at feature level 5. That release never writes it, and reads it as an earlier Era.
const SuspendedEpoch = 1

// SuspendsAccess reports whether the cluster was restored without its last revocations, and no admin has confirmed it since.
func (c *Cluster) SuspendsAccess() bool {
	return c != nil && !c.RestoredAt.IsZero() && c.ConfirmedEpoch == SuspendedEpoch
}

// NextRoot is a root that is to take the place of the cluster's.
type NextRoot struct {
	Cert  []byte // PEM
	Key   []byte // PEM, PKCS 8; secret; none: a CA outside has it
	Cross []byte // PEM: certifies its key by the present root
	// TokenKey takes the place of Key for join tokens; PEM, secret.
	TokenKey []byte `json:",omitempty"`
}

// GossipStep is how far the replacement of the gossip key is.
type GossipStep int

// The steps: one key only; another is known to nodes; they write with it.
const (
	GossipSettled GossipStep = iota
	GossipAdded
	GossipUsed
)

// Tokens are the join tokens, one for each role.
type Tokens struct {
	Worker, Manager Token
}

// Token is a join token without its secret, which managers derive from the
// root key and Generation.
type Token struct {
	Generation uint64 // rotation adds one, and a restore on a new host many
	Hash       []byte // SHA-256 of the secret part
}

// Cluster returns the cluster object, nil before it is initialised.
func (v *View) Cluster() *Cluster { return tableGet(v.tables.clusters, "cluster") }

// CurrentLevel is the feature level that the cluster uses.
func (c *Cluster) CurrentLevel() int { return max(1, c.FeatureLevel) }

// HasLevel reports whether the cluster has reached a feature level.
func (v *View) HasLevel(level int) bool {
	c := v.Cluster()
	return c != nil && c.CurrentLevel() >= level
}

// Readable returns an ErrNewer if a replica of this level cannot hold the state
// of the cluster, and names the version that can.
func (c *Cluster) Readable(level int) error {
	if c == nil || c.CurrentLevel() <= level {
		return nil
	}
	return TooOld(c.CurrentLevel(), level, c.FeatureVersion)
}

// IsTrialRebuild reports whether the cluster has TrialRebuild.
func (v *View) IsTrialRebuild() bool {
	c := v.Cluster()
	return c != nil && c.TrialRebuild != nil
}
