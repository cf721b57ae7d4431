package floating

import (
	"strings"
	"testing"
)

func TestElection(t *testing.T) {
	// A character is a tick. The node receives an announcement, a response or a probe, in upper case from a higher MAC
	// address; its own announcement (s); or is ineligible (x). It probes, holds, announces, or renews and announces.
	events := map[rune][]message{
		'a': {{announcement, "1"}}, 'r': {{inUse, "1"}}, 'p': {{probe, "1"}}, 's': {{announcement, "2"}},
		'A': {{announcement, "3"}}, 'R': {{inUse, "3"}}, 'P': {{probe, "3"}},
	}
	actions := map[action]string{
		{}: ".", {send: probe}: "p", {hold: true}: "h", {hold: true, send: announcement}: "a", {true, true, announcement}: "R",
	}
	for _, tc := range []struct {
		name         string
		assigned     bool
		events, want string
	}{
		{"alone", false, "..................", "......pppRhahahahR"},
		{"no preemption", false, "A...A...A...A...", "................"},
		{"holder is powered off", false, "A..........", ".......pppR"},
		{"holder's daemon restarts", false, "A.......R.......R", ".......p.......p."},
		{"holder resigns", false, "ap...", ".pppR"},
		{"lower candidate", false, "......pppa..", "............"},
		{"lower candidate dies", false, "......p.......", "..........pppR"},
		{"higher candidate", false, "......PPP.", "......pppR"},
		{"listens after being ineligible", false, "xxxxxxxxxx.......", "................p"},
		{"resumes", true, "...", "Rha"},
		{"resigns", true, ".xx", "Rp."},
		{"loses after a partition", true, ".a.a", "R..."},
		{"wins after a partition", true, ".A.A", "Rhah"},
		{"holder ignores probes, responses and itself", true, ".prs", "Rhah"},
	} {
		var e election
		var got strings.Builder
		act := action{hold: tc.assigned}
		for _, event := range tc.events {
			e, act = e.next(view{self: "2", eligible: event != 'x', assigned: act.hold, received: events[event]})
			got.WriteString(actions[act])
		}
		if got.String() != tc.want {
			t.Errorf("%s: got %s, want %s", tc.name, &got, tc.want)
		}
	}
}

func TestForeignHolder(t *testing.T) {
	var e election
	for i := range 2 * foreignTicks {
		e, _ = e.next(view{self: "2", eligible: true, received: []message{{inUse, "3"}}})
		if e.foreign != (i >= foreignTicks) || e.held > 0 {
			t.Fatalf("tick %d: %+v", i, e)
		}
	}
}
