package dispatcher

import (
	"testing"
	"time"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestRestartGrace(t *testing.T) {
	for name, c := range map[string]struct {
		announced, down      bool
		silence, hostSilence time.Duration
	}{
		"announced":        {true, false, RestartGrace - time.Second, 0},
		"too slow":         {true, true, RestartGrace, 0},
		"host powered off": {true, true, DownAfter, DownAfter},
		"crashed":          {false, true, DownAfter, 0},
	} {
		v, at := cluster(0, statetest.Node("n", func(n *state.Node) { n.Restarting = c.announced })), now()
		l := newLedger(at.Add(-c.silence)) // a new leader has only the stored announcement
		l.hostResponded("n", at.Add(-c.hostSilence))
		if j := l.judge(v, at, everybody); (len(j.down) == 1) != c.down || (len(j.restarting) == 1) == c.down {
			t.Errorf("%s: %+v", name, j)
		}
	}
}

func TestAnnouncementBelongsToOneDaemon(t *testing.T) {
	v := cluster(0, statetest.Node("n", func(n *state.Node) { n.Boot = "b" }))
	if len(planRestarting(v, "n", "b")) != 1 || len(planRestarting(v, "n", "a")) != 0 {
		t.Error("only the current daemon may announce a restart")
	}
	for boot, want := range map[string]bool{"b": true, "c": false} {
		n := &state.Node{Boot: "b", Restarting: true}
		applyOpened(n, Opened{Boot: boot}, now())
		if n.Restarting != want {
			t.Errorf("after a session of %s: restarting is %v", boot, n.Restarting)
		}
	}
}
