package node

import (
	"os"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/internal/net/pki"
	"shoal/node/listener"
	"shoal/node/statedir"
)

// Another machine with the directory of a node is no node: neither while that
// answers, nor when the copy starts first, nor later. Machines that change their
// address, and disks that go on with theirs in another machine, are.
func TestWhoIsACopy(t *testing.T) {
	for name, c := range map[string]struct {
		machine, was   string
		local, answers bool
		want           string
	}{
		"restarted":                          {"m1", "", true, false, ""},
		"with another address":               {"m1", "", false, false, ""},
		"a new machine with its address":     {"m0", "", true, false, ""},
		"by a version that noted no machine": {"", "", false, false, ""},
		"a copy that starts first":           {"m0", "", false, false, "another machine"},
		"a copy while the node runs":         {"m1", "", false, true, "original node is running"},
		"a copy while the node restarts":     {"m1", "it answered", false, false, "it answered"},
	} {
		got := whyCopy(statedir.Record{Machine: c.machine}, c.was, "m1", c.local, func() bool { return c.answers })
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestACopyStaysOneUntilSomebodySaysOtherwise(t *testing.T) {
	h := newHall(t) // the node "here" answers
	n := testNode(t)
	n.cfg.Machine = "m1"
	m := newMember(n, &statedir.Record{NodeID: "here", Advertise: h.doors.Door(listener.ProtocolRPC).Addr().String()}, nil)
	m.credential.Store(h.credential("here", pki.RoleManager))
	for tries := 0; !m.answers(t.Context(), m.record.Load()); tries++ {
		if tries == 100 {
			t.Fatal("the node itself is not found")
		}
	}
	r := *m.record.Load()
	r.Copy = "it answered"
	m.record.Store(&r)
	if err := m.checkCopy(t.Context()); !errdefs.IsConflict(err) || !strings.Contains(err.Error(), "shoal leave --force") {
		t.Errorf("a copy starts: %v", err)
	}
	m.cfg.Moved = true
	err := m.checkCopy(t.Context())
	written, readErr := os.ReadFile(n.cfg.dir().Record())
	if err != nil || readErr != nil || strings.Contains(string(written), "copy") || !strings.Contains(string(written), "m1") {
		t.Errorf("in the place of the old machine: %v; on disk is %s, %v", err, written, readErr)
	}
}
