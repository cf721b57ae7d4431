package dispatcher

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/core/assignment"
	"shoal/raftstore/state/statetest"
)

// A worker that comes back, and has all peers, is not sent them again.
func TestPeersThatAreKnownAreNotSent(t *testing.T) {
	store := statetest.New(statetest.Node("n2"), statetest.Node("n1"), statetest.Node("<n3>"))
	d := newDispatcher(t, store, nil)
	d.hub.open(store.View())
	known := assignment.Known{}
	for i, same := range []bool{false, true, true, false} {
		if i == 3 {
			store.Put(statetest.Node("n4"))
			d.hub.advance(store.View())
		}
		s := d.newSession(t.Context(), "n1", "worker", assignment.Hello{Boot: "b", Peers: known.PeersSum()})
		if err := d.hub.attach(t.Context(), s); err != nil {
			t.Fatal(err)
		}
		var text bytes.Buffer
		if err := writeLine(&text, d.hub.take(s), s.all); err != nil {
			t.Fatal(err)
		}
		var line assignment.Down
		if err := json.Unmarshal(text.Bytes(), &line); err != nil {
			t.Fatal(err)
		}
		if line.Fabric.SamePeers != same || same != (len(line.Fabric.Peers) == 0) {
			t.Errorf("line %d: %s", i, text.Bytes())
		}
		if known = known.With(*line.Fabric); len(known.Peers) != len(newPeerList(store.View()).peers) {
			t.Errorf("line %d: %d peers are known", i, len(known.Peers))
		}
	}
}

// Peers that were encoded once for all are read as those in the line.
func TestLineWithSharedPeersIsTheSame(t *testing.T) {
	v := statetest.View(statetest.Node("n1"), statetest.Node("n2"), statetest.Node("<n3>"))
	all := newPeerList(v)
	if len(all.peers) != 3 {
		t.Fatalf("%d peers", len(all.peers))
	}
	for name, line := range map[string]assignment.Down{
		"alone":       {Fabric: &assignment.Fabric{Full: true, Peers: all.peers}},
		"with others": {Index: 7, Full: true, Fabric: &assignment.Fabric{Full: true, Peers: all.peers, Networks: []assignment.Network{{ID: "net"}}}},
		"no fabric":   {Index: 7},
	} {
		var text bytes.Buffer
		if err := writeLine(&text, line, all); err != nil {
			t.Fatal(err)
		}
		var got assignment.Down
		if err := json.Unmarshal(text.Bytes(), &got); err != nil {
			t.Fatalf("%s: %v in %s", name, err, text.Bytes())
		}
		if diff := cmp.Diff(line, got, cmp.Comparer(func(a, b netip.Addr) bool { return a == b })); diff != "" || bytes.Count(text.Bytes(), []byte("\n")) != 1 {
			t.Errorf("%s: (-line +read):\n%s", name, diff)
		}
	}
}
