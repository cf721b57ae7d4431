package stored

import (
	"bytes"
	"path/filepath"
	"slices"
	"testing"

	"shoal/internal/net/pki"
	"shoal/node/statedir"
)

func TestNodesKeepTheirIdentity(t *testing.T) {
	Each(t, 1, func(t *testing.T, f Fixture) {
		for name, role := range map[string]pki.Role{Manager: pki.RoleManager, Worker: pki.RoleWorker} {
			want := f.Nodes[name]
			recorded := f.Read(t, filepath.Join(name, "node.json"))
			dir := statedir.Dir(f.Path(name))
			record, err := statedir.LoadRecord(dir.Record())
			must(t, err)
			for _, difference := range Missing(t, record, recorded) {
				t.Errorf("node.json of the %s: %s", name, difference)
			}
			key, _, err := statedir.LoadDataKey(dir.DataKey(), nil)
			must(t, err)
			gossipKeys, err := record.OpenGossipKeys(key)
			must(t, err)
			tunnelKey, err := record.OpenTunnelKey(key)
			must(t, err)
			if !slices.EqualFunc(gossipKeys, want.GossipKeys, bytes.Equal) || !bytes.Equal(tunnelKey, want.TunnelKey) {
				t.Errorf("the %s has other keys", name)
			}
			credential, err := pki.LoadCredential(dir.CertDir(), key)
			must(t, err)
			if id := credential.Identity(); id.NodeID != want.ID || id.ClusterID != f.ClusterID || id.Role != role {
				t.Errorf("the %s is %+v, want node %s of cluster %s", name, id, want.ID, f.ClusterID)
			}
		}
	})
}
