package node

import (
	"net/http"
	"net/netip"

	"shoal/api"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	"shoal/manager"
	"shoal/manager/task/allocator"
	"shoal/overlay/check"
)

// hostNetworks returns the networks that cluster subnets should avoid. A node
// with a substitute engine has no containers on this host, so it has none.
func (c Config) hostNetworks() ([]netip.Prefix, error) {
	if c.WorkerEngine != nil {
		return nil, nil
	}
	return check.HostNetworks()
}

// listHostNetworks serves manager.PathHostNetworks.
func (m *member) listHostNetworks(w http.ResponseWriter, _ *http.Request) {
	prefixes, err := m.cfg.hostNetworks()
	if err != nil {
		httperr.WriteStatus(w, http.StatusInternalServerError, err)
		return
	}
	wire.WriteJSON(w, prefixes)
}

// avoidHostNetworks keeps the mesh pool and the ingress network of a new cluster
// out of this host's networks.
func (n *Node) avoidHostNetworks(f *manager.Founding, request api.InitRequest) error {
	prefixes, err := n.cfg.hostNetworks()
	if err != nil {
		return err
	}
	for _, p := range prefixes {
		f.HostNetworks = append(f.HostNetworks, allocator.HostNetwork{Prefix: p})
	}
	if request.MeshPool != "" {
		return allocator.CheckMeshPool(f.Cluster.MeshPool, f.HostNetworks)
	}
	f.Cluster.MeshPool = allocator.FreeMeshPool(f.Cluster.DefaultAddrPool, f.HostNetworks)
	return nil
}
