package statedir

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"

	"github.com/containerd/errdefs"

	"shoal/internal/host/durable"
	"shoal/internal/net/pki"
	"shoal/raftstore/state"
)

// RecordVersion is the format of the record.
const RecordVersion = 1

// Record is what a node remembers of its cluster besides its certificate, so
// that it finds back by itself.
type Record struct {
	Version   int           `json:"version"`
	NodeID    string        `json:"nodeID"`
	ClusterID string        `json:"clusterID"`
	Listen    string        `json:"listen"`    // host:port
	Advertise string        `json:"advertise"` // host:port
	Asked     *Asked        `json:"asked,omitempty"`
	DataPath  DataPath      `json:"dataPath,omitzero"`
	Managers  []pki.Manager `json:"managers"`
	HasLog    bool          `json:"hasLog,omitempty"` // this manager's Raft log holds what it has voted for
	// Flags are the daemon's address flags at its last start. One that changes replaces its counterpart in Asked.
	Flags *Asked `json:"flags,omitempty"`
	// BehindNAT means that the host did not have Advertise when that was chosen.
	BehindNAT bool `json:"behindNAT,omitempty"`
	// JoinAddrs are the names and addresses that were given to join, unless a manager advertised them.
	JoinAddrs []string `json:"joinAddrs,omitempty"`
	// Machine is the one that this directory was last used on, and Copy why it is that
	// of another node: see checkCopy.
	Machine string `json:"machine,omitempty"`
	Copy    string `json:"copy,omitempty"`
	// Era is the newest of the cluster that this node has heard of, and LogEra that
	// of this manager's log: see state.Cluster.
	Era        uint64 `json:"era,omitempty"`
	LogEra     uint64 `json:"logEra,omitempty"`
	GossipKeys []byte `json:"gossipKeys"` // sealed with the data key: JSON of [][]byte
	// TunnelKey is the private key of this node's end of tunnels, sealed with the
	// data key. It is made once for each membership and never leaves the node.
	TunnelKey []byte `json:"tunnelKey,omitempty"`
	// KeyRoot is the SHA-256 of the root certificate that the cluster had when this
	// manager's data key was made.
	KeyRoot string `json:"keyRoot,omitempty"`
	// Level is the feature level of what this manager's log may hold, and
	// LevelVersion a version of shoal that reads it.
	Level        int    `json:"level,omitempty"`
	LevelVersion string `json:"levelVersion,omitempty"`
	// PeerLevel is a feature level that no running peer was below when this node checked them.
	PeerLevel int `json:"peerLevel,omitempty"`
}

// Asked are the addresses that the request to init or join gave; "": none, so
// that the daemon's flags count, or the machine has only one.
type Asked struct {
	Listen    string `json:"listen,omitempty"`
	Advertise string `json:"advertise,omitempty"`
}

// LoadRecord reads the record at path.
func LoadRecord(path string) (*Record, error) {
	data, err := durable.Load(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", path, errdefs.ErrNotFound)
	}
	if err != nil {
		return nil, err
	}
	var head struct{ Version int }
	if json.Unmarshal(data, &head) == nil && head.Version > RecordVersion { // another form of the rest is no damage
		return nil, fmt.Errorf("%s has format %d, but this version of shoal supports format %d; run the previously installed version or a newer one: %w", path, head.Version, RecordVersion, state.ErrNewer)
	}
	var r Record
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if r.Version != RecordVersion {
		return nil, fmt.Errorf("%s has format %d, want %d", path, r.Version, RecordVersion)
	}
	if r.NodeID == "" || r.ClusterID == "" || r.Listen == "" || r.Advertise == "" {
		return nil, fmt.Errorf("%s lacks nodeID, clusterID, listen or advertise", path)
	}
	return &r, nil
}

// Save writes the record durably.
func (r *Record) Save(path string) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return durable.Keep(path, data)
}

// SealGossipKeys stores the gossip keys, encrypted with the data key.
func (r *Record) SealGossipKeys(key []byte, keys [][]byte) error {
	plain, err := json.Marshal(keys)
	if err != nil {
		return err
	}
	sealed, err := pki.Encrypt(key, plain, []byte(r.ClusterID))
	if err != nil {
		return err
	}
	r.GossipKeys = sealed
	return nil
}

// OpenGossipKeys decrypts the gossip keys.
func (r *Record) OpenGossipKeys(key []byte) (keys [][]byte, err error) {
	plain, err := pki.Decrypt(key, r.GossipKeys, []byte(r.ClusterID))
	if err != nil {
		return nil, fmt.Errorf("gossip keys: cannot be decrypted with this data key: %w", err)
	}
	return keys, json.Unmarshal(plain, &keys)
}

// MakeTunnelKey makes the node's end of tunnels, unless it is there.
func (r *Record) MakeTunnelKey(key []byte) error {
	if len(r.TunnelKey) > 0 {
		return nil
	}
	return r.sealTunnelKey(key, pki.NewDataKey())
}

func (r *Record) sealTunnelKey(key, private []byte) error {
	sealed, err := pki.Encrypt(key, private, r.tunnelKeyOwner())
	if err != nil {
		return err
	}
	r.TunnelKey = sealed
	return nil
}

// OpenTunnelKey decrypts the private tunnel key.
func (r *Record) OpenTunnelKey(key []byte) ([]byte, error) {
	private, err := pki.Decrypt(key, r.TunnelKey, r.tunnelKeyOwner())
	if err != nil {
		return nil, fmt.Errorf("tunnel key: cannot be decrypted with this data key: %w", err)
	}
	return private, nil
}

func (r *Record) tunnelKeyOwner() []byte { return []byte("tunnel key " + r.ClusterID + "/" + r.NodeID) }

// DataPath is the node's --data-path-addr. With the zero value, container
// traffic uses the advertised address.
type DataPath struct {
	Requested string     `json:"requested"` // an IP address or an interface name
	Addr      netip.Addr `json:"addr"`      // what Requested last resolved to
}

// GivenUp reports whether the log of this manager is from before the cluster was
// recovered. An era never changes within a log: it begins with one.
func (r *Record) GivenUp() bool { return r.HasLog && r.LogEra < r.Era }

// CheckLevel refuses to open the log of a manager that a later version of shoal
// has written to: nothing is changed in it.
func (r *Record) CheckLevel(own int) error {
	if r.Level <= own {
		return nil
	}
	return state.TooOld(r.Level, own, r.LevelVersion)
}

// Reseal seals the keys in the record with the first of the data keys.
func (r *Record) Reseal(keys []byte) error {
	gossipKeys, err := r.OpenGossipKeys(keys)
	if err != nil {
		return err
	}
	tunnelKey, err := r.OpenTunnelKey(keys)
	if err != nil {
		return err
	}
	return errors.Join(r.SealGossipKeys(keys, gossipKeys), r.sealTunnelKey(keys, tunnelKey))
}
