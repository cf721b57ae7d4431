package node

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/containerd/errdefs"

	"shoal/internal/durable"
	"shoal/internal/pki"
	"shoal/raftstore/state"
)

const recordVersion = 1

// record is what a node remembers of its cluster besides its certificate, so
// that it finds back by itself.
type record struct {
	Version   int           `json:"version"`
	NodeID    string        `json:"nodeID"`
	ClusterID string        `json:"clusterID"`
	Listen    string        `json:"listen"`    // host:port
	Advertise string        `json:"advertise"` // host:port
	Asked     *asked        `json:"asked,omitempty"`
	DataPath  dataPath      `json:"dataPath,omitzero"` // only in clusters of feature level 2
	Managers  []pki.Manager `json:"managers"`
	HasLog    bool          `json:"hasLog,omitempty"` // this manager's Raft log holds what it has voted for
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
}

// asked are the addresses that the request to init or join gave; "": none, so
// that the daemon's flags count, or the machine has only one.
type asked struct {
	Listen    string `json:"listen,omitempty"`
	Advertise string `json:"advertise,omitempty"`
}

func loadRecord(path string) (*record, error) {
	data, err := durable.Load(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", path, errdefs.ErrNotFound)
	}
	if err != nil {
		return nil, err
	}
	var head struct{ Version int }
	if json.Unmarshal(data, &head) == nil && head.Version > recordVersion { // another form of the rest is no damage
		return nil, fmt.Errorf("%s has format %d, but this version of shoal supports format %d; run the previously installed version or a newer one: %w", path, head.Version, recordVersion, state.ErrNewer)
	}
	var r record
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if r.Version != recordVersion {
		return nil, fmt.Errorf("%s has format %d, want %d", path, r.Version, recordVersion)
	}
	if r.NodeID == "" || r.ClusterID == "" || r.Listen == "" || r.Advertise == "" {
		return nil, fmt.Errorf("%s lacks nodeID, clusterID, listen or advertise", path)
	}
	return &r, nil
}

func (r *record) save(path string) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return durable.Keep(path, data)
}

func (r *record) sealGossipKeys(key []byte, keys [][]byte) error {
	plain, err := json.Marshal(keys)
	if err != nil {
		return err
	}
	sealer, err := newSealer(key)
	if err != nil {
		return err
	}
	r.GossipKeys = sealer.Seal(nil, nil, plain, []byte(r.ClusterID))
	return nil
}

func (r *record) openGossipKeys(key []byte) (keys [][]byte, err error) {
	plain, err := openSealed(key, r.GossipKeys, []byte(r.ClusterID))
	if err != nil {
		return nil, fmt.Errorf("gossip keys: cannot be decrypted with this data key: %w", err)
	}
	return keys, json.Unmarshal(plain, &keys)
}

// makeTunnelKey makes the node's end of tunnels, unless it is there.
func (r *record) makeTunnelKey(key []byte) error {
	if len(r.TunnelKey) > 0 {
		return nil
	}
	return r.sealTunnelKey(key, newKey())
}

func (r *record) sealTunnelKey(key, private []byte) error {
	sealer, err := newSealer(key)
	if err != nil {
		return err
	}
	r.TunnelKey = sealer.Seal(nil, nil, private, r.tunnelKeyOwner())
	return nil
}

func (r *record) openTunnelKey(key []byte) ([]byte, error) {
	private, err := openSealed(key, r.TunnelKey, r.tunnelKeyOwner())
	if err != nil {
		return nil, fmt.Errorf("tunnel key: cannot be decrypted with this data key: %w", err)
	}
	return private, nil
}

func (r *record) tunnelKeyOwner() []byte { return []byte("tunnel key " + r.ClusterID + "/" + r.NodeID) }

// openSealed opens with whichever of the keys does.
func openSealed(keys, sealed, owner []byte) (plain []byte, err error) {
	err = errors.New("there is no data key")
	for key := range slices.Chunk(keys, dataKeySize) {
		var sealer cipher.AEAD
		if sealer, err = newSealer(key); err != nil {
			return nil, err
		}
		if plain, err = sealer.Open(nil, nil, sealed, owner); err == nil {
			return plain, nil
		}
	}
	return nil, err
}

// newSealer seals with the first of the keys.
func newSealer(keys []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(keys[:min(dataKeySize, len(keys))])
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

func newKey() []byte {
	key := make([]byte, dataKeySize)
	rand.Read(key) // never fails: crypto/rand aborts the program instead
	return key
}
