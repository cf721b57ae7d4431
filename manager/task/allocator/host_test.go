package allocator

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/network"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestChosenSubnetsAvoidHostNetworks(t *testing.T) {
	for _, c := range []struct {
		routes, addrPools string
		subnet, mesh      string
		warns             bool
	}{
		{"", "", "10.0.0.0/24", "10.252.0.0/14", false},
		{"192.168.0.0/24 fd00::/64", "", "10.0.0.0/24", "10.252.0.0/14", false},
		{"10.0.3.0/24 10.0.0.0/16 10.1.0.9/32", "", "10.1.1.0/24", "10.252.0.0/14", false},
		{"10.255.0.0/24", "", "10.0.0.0/24", "10.248.0.0/14", false},
		{"10.255.0.0/24", "10.249.0.0/16", "10.249.0.0/24", "10.244.0.0/14", false},
		{"10.0.0.0/8", "10.0.0.0/16 172.30.0.0/16", "172.30.0.0/24", "10.252.0.0/14", false},
		{"10.0.0.0/8 10.0.0.0/20 10.253.0.0/24", "", "10.0.16.0/24", "10.248.0.0/14", true},
	} {
		var hosts []HostNetwork
		for route := range strings.FieldsSeq(c.routes) {
			hosts = append(hosts, HostNetwork{Node: "h1", Prefix: netip.MustParsePrefix(route)})
		}
		cluster := &state.Cluster{}
		cluster.DefaultAddrPool = strings.Fields(c.addrPools)
		if cluster.MeshPool = FreeMeshPool(cluster.DefaultAddrPool, hosts); cluster.MeshPool.String() != c.mesh {
			t.Errorf("%+v: got mesh pool %s", c, cluster.MeshPool)
		}
		if n, err := FirstIngress(cluster, hosts...); err != nil || n.Pools[0].Subnet.String() != c.subnet {
			t.Errorf("%+v: got ingress %v, %v", c, n, err)
		}
		n, err := NewNetwork(statetest.View(cluster), "id", &network.CreateRequest{Name: "net", Driver: "overlay"}, hosts...)
		if err != nil {
			t.Fatal(err)
		}
		if warning := OverlapWarning(n, hosts); n.Pools[0].Subnet.String() != c.subnet || (warning != "") != c.warns {
			t.Errorf("%+v: got subnet %s, warning %q", c, n.Pools[0].Subnet, warning)
		}
	}
}
