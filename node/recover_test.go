package node

import (
	"testing"

	"shoal/internal/net/pki"
	"shoal/node/listener"
	"shoal/node/statedir"
)

// The log of a manager is from before a recovery that the node has heard of; what
// it was promoted for since is another log.
func TestManagersFromBeforeARecoveryAreGivenUp(t *testing.T) {
	for name, c := range map[string]struct {
		record statedir.Record
		want   bool
	}{
		"never recovered":               {statedir.Record{HasLog: true}, false},
		"recovered without it":          {statedir.Record{HasLog: true, Era: 5}, true},
		"recovered twice":               {statedir.Record{HasLog: true, Era: 7, LogEra: 5}, true},
		"the one that went on alone":    {statedir.Record{HasLog: true, Era: 5, LogEra: 5}, false},
		"a worker that is promoted":     {statedir.Record{Era: 5}, false},
		"a recovery that was cut short": {statedir.Record{HasLog: true, LogEra: 5}, false},
	} {
		if got := c.record.GivenUp(); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// Managers of two eras speak no Raft with each other: an old log may still name
// one of today as a member.
func TestManagersOfTwoErasDoNotMeet(t *testing.T) {
	h := newHall(t) // of no era
	for _, c := range []struct {
		era  uint64
		open bool
	}{{0, true}, {5, false}} {
		m := newMember(testNode(t), &statedir.Record{NodeID: "m1", Era: c.era}, nil)
		h.greet(listener.ProtocolRaft)
		got, err := h.dial(pki.ClientTLS(pki.Client{Credential: h.credential("m1", pki.RoleManager), Protocols: []string{m.raftProtocol()}}))
		if (err == nil && got == listener.ProtocolRaft) != c.open {
			t.Errorf("era %d: read %q, %v", c.era, got, err)
		}
		m.credential.Store(h.credential("m1", pki.RoleManager))
		m.raftName = m.raftProtocol()
		m.enter(9) // the run is about to end, and its manager still speaks
		h.greet(listener.ProtocolRaft)
		conn, err := m.dial(t.Context(), h.doors.Door(listener.ProtocolRPC).Addr().String(), listener.ProtocolRaft)
		if (err == nil) != c.open {
			t.Errorf("era %d that hears of the next: %v", c.era, err)
		}
		if err == nil {
			conn.Close()
		}
		if door := listener.DoorOf(m.raftProtocol()); door != listener.ProtocolRaft {
			t.Errorf("era %d leads to the door of %s", c.era, door)
		}
	}
}
