package node

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/internal/pki"
	"shoal/node/statedir"
)

func TestInvalidDataPathAddr(t *testing.T) {
	for requested, want := range map[string]string{
		"nosuch0": "no such interface", "127.0.0.1:4789": "without a port", "0.0.0.0": "unicast", "224.0.0.1": "unicast",
		"fe80::1%lo": "unicast", "203.0.113.77": "not an address of this host",
	} {
		if _, err := resolveDataPath(requested); !errdefs.IsInvalidArgument(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", requested, err, want)
		}
	}
}

func TestDataPathAfterRestart(t *testing.T) {
	const previous = "127.0.0.9"
	for requested, want := range map[string]string{"lo": "127.0.0.1", previous: previous, "nosuch0": previous} {
		n := testNode(t)
		saved := n.newRecord(pki.Identity{NodeID: "n1", ClusterID: "c1"}, addresses{
			listen: "127.0.0.1:2377", advertise: "127.0.0.1:2377", asked: statedir.Asked{Listen: "lo", Advertise: "lo"},
			dataPath: statedir.DataPath{Requested: requested, Addr: netip.MustParseAddr(previous)},
		})
		if err := saved.Save(n.cfg.dir().Record()); err != nil {
			t.Fatal(err)
		}
		loaded, err := statedir.LoadRecord(n.cfg.dir().Record())
		if err != nil {
			t.Fatal(err)
		}
		m := newMember(n, loaded, nil)
		changed := m.readdress()
		if got := m.record.Load().DataPath.Addr.String(); got != want || changed != (want != previous) {
			t.Errorf("%s: got %s, changed %t; want %s", requested, got, changed, want)
		}
	}
}

func TestJoinFailsIfTheManagerIgnoresTheDataPath(t *testing.T) {
	_, err := testNode(t).admitted(&pki.JoinResponse{NodeID: "n1"}, nil, addresses{dataPath: statedir.DataPath{Requested: "lo", Addr: netip.MustParseAddr("127.0.0.1")}})
	if !errdefs.IsNotImplemented(err) {
		t.Errorf("got %v, want a request to upgrade the managers", err)
	}
}
