package node

import (
	"net/netip"
	"testing"

	"shoal/internal/net/pki"
	"shoal/node/address"
	"shoal/node/enroll"
	"shoal/node/statedir"
)

func TestDataPathAfterRestart(t *testing.T) {
	const previous = "127.0.0.9"
	for requested, want := range map[string]string{"lo": "127.0.0.1", previous: previous, "nosuch0": previous} {
		n := testNode(t)
		saved := enroll.Enrollment{Addrs: address.Set{
			Listen: "127.0.0.1:2377", Advertise: "127.0.0.1:2377", Asked: statedir.Asked{Listen: "lo", Advertise: "lo"},
			DataPath: statedir.DataPath{Requested: requested, Addr: netip.MustParseAddr(previous)},
		}}.NewRecord(pki.Identity{NodeID: "n1", ClusterID: "c1"})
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
