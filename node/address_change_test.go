package node

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"shoal/api"
	"shoal/internal/net/nodeaddr"
	"shoal/internal/net/pki"
	"shoal/node/statedir"
)

// movable returns a member that was given 127.0.0.1 to advertise. Every loopback address counts as the host's.
func movable(t *testing.T, listen string) *member {
	t.Helper()
	r := &statedir.Record{
		Version: statedir.RecordVersion, NodeID: "n1", ClusterID: "c", Listen: listen, Advertise: "127.0.0.1:2377",
		Asked: &statedir.Asked{Listen: nodeaddr.ExplicitListenAddr(listen), Advertise: "127.0.0.1"}, Managers: managersAt("127.0.0.1:2377"),
	}
	m := newMember(testNode(t), r, nil)
	m.copyChecked.Store(true)
	return m
}

func TestChangeAddresses(t *testing.T) {
	const all, own = "0.0.0.0:2377", "127.0.0.1:2377"
	for name, c := range map[string]struct {
		listen string
		to     api.NodeAddresses
		want   string // the listen and the advertised address, or a part of the error
	}{
		"advertised":           {all, api.NodeAddresses{AdvertiseAddr: "127.0.0.2"}, "0.0.0.0:2377 127.0.0.2:2377"},
		"the listener follows": {own, api.NodeAddresses{AdvertiseAddr: "127.0.0.2"}, "127.0.0.2:2377 127.0.0.2:2377"},
		"behind NAT":           {own, api.NodeAddresses{AdvertiseAddr: "203.0.113.9:12377"}, "0.0.0.0:2377 203.0.113.9:12377"},
		"the default listener": {own, api.NodeAddresses{ListenAddr: all}, "0.0.0.0:2377 127.0.0.1:2377"},
		"an unknown interface": {all, api.NodeAddresses{AdvertiseAddr: "nosuch0"}, "no such interface"},
		"no address":           {all, api.NodeAddresses{AdvertiseAddr: "0.0.0.0"}, "non-zero IP address"},
		"a foreign listener":   {all, api.NodeAddresses{ListenAddr: "203.0.113.9"}, "not an address of this host"},
		"a foreign data path":  {all, api.NodeAddresses{AdvertiseAddr: "127.0.0.2", DataPathAddr: "203.0.113.9"}, "not an address of this host"},
		"a manager's bad port": {all, api.NodeAddresses{AdvertiseAddr: "127.0.0.2", ManagerAddr: "m:0"}, "invalid ManagerAddr"},
	} {
		t.Run(name, func(t *testing.T) {
			m := movable(t, c.listen)
			m.node.cfg.ListenAddr = own
			before := m.record.Load()
			_, response, err := m.changeAddresses(t.Context(), c.to)
			if err != nil {
				if !strings.Contains(err.Error(), c.want) || m.record.Load() != before || len(m.readdressed) > 0 {
					t.Fatalf("got %v and %+v, want %q and no change", err, m.record.Load(), c.want)
				}
				return
			}
			saved, err := statedir.LoadRecord(m.cfg.dir().Record())
			if err != nil {
				t.Fatal(err)
			}
			if got := saved.Listen + " " + saved.Advertise; got != c.want || saved.Managers[0].Addr != response.AdvertiseAddr {
				t.Errorf("got %s with the managers %v, want %s", got, saved.Managers, c.want)
			}
			if len(m.readdressed) == 0 || m.readdress() {
				t.Errorf("the member does not restart, or does not keep the addresses: %+v", m.record.Load())
			}
			if saved.BehindNAT != (len(response.Warnings) > 0) || len(m.addressHealth()) > 0 {
				t.Errorf("warnings %q, findings %v", response.Warnings, m.addressHealth())
			}
		})
	}
}

func TestCopyCannotTakeAnotherAddress(t *testing.T) {
	m := movable(t, "0.0.0.0:2377")
	m.record.Load().Copy = "the original node is running"
	if _, _, err := m.changeAddresses(t.Context(), api.NodeAddresses{AdvertiseAddr: "127.0.0.2"}); err == nil || !strings.Contains(err.Error(), "--moved") {
		t.Errorf("got %v", err)
	}
}

func TestOnlyAChangedFlagReplacesTheAddressOfACommand(t *testing.T) {
	m := movable(t, "127.0.0.1:2377")
	for _, step := range []struct{ flag, want string }{
		{"127.0.0.5", "127.0.0.1:2377"}, // init has overridden it
		{"127.0.0.5", "127.0.0.1:2377"},
		{"127.0.0.6", "127.0.0.6:2377"},
		{"", "127.0.0.6:2377"},
	} {
		m.node.cfg.AdvertiseAddr = step.flag
		err := m.applyAddressFlags()
		if r := m.record.Load(); err != nil || r.Advertise != step.want || r.Listen != step.want {
			t.Errorf("with %q: listens on %s and advertises %s (%v), want %s", step.flag, r.Listen, r.Advertise, err, step.want)
		}
	}
}

func TestStatusNamesALostAddress(t *testing.T) {
	m := movable(t, "0.0.0.0:2377")
	m.record.Load().Advertise = "203.0.113.9:2377"
	found := m.addressHealth()
	if len(found) != 1 || !strings.Contains(found[0].Detail, "203.0.113.9") || !strings.Contains(found[0].Remedy, "shoal node update --advertise-addr") {
		t.Errorf("got %+v", found)
	}
}

func TestWorkerChangesOnlyItsOwnAddresses(t *testing.T) {
	m := movable(t, "0.0.0.0:2377")
	m.node.member = m
	for body, want := range map[string]string{`{}`: "nothing to change", `{"AdvertiseAddr":"127.0.0.2"}`: "only its own"} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(body))
		r.SetPathValue("id", "another-node")
		if _, err := m.node.handleAddresses(httptest.NewRecorder(), r); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", body, err, want)
		}
	}
}

// A session that opens just before the restart at a new address still brings the old one.
func TestListOfManagersKeepsTheOwnAddress(t *testing.T) {
	r := &statedir.Record{NodeID: "self", Advertise: "10.0.0.41:2377"}
	setManagers(r, []pki.Manager{{NodeID: "self", Addr: "10.0.0.1:2377"}, {NodeID: "other", Addr: "10.0.0.2:2377"}})
	want := []pki.Manager{{NodeID: "self", Addr: "10.0.0.41:2377"}, {NodeID: "other", Addr: "10.0.0.2:2377"}}
	if !slices.Equal(r.Managers, want) {
		t.Errorf("got %v, want %v", r.Managers, want)
	}
}
