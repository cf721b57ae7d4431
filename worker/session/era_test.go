package session

import (
	"bufio"
	"net/http"
	"testing"

	"shoal/core/assignment"
)

// A worker never goes back to managers that were given up, and says to all which
// era it has come to, once it has what a later one sent.
func TestAWorkerGoesBackToNoOlderEra(t *testing.T) {
	era := uint64(5)
	next := []uint64{4, 6, 5}
	var applied []uint64
	serve := func(s *script, w http.ResponseWriter, _ *bufio.Scanner) {
		line := welcome(assignment.Down{Full: true, Index: next[0]})
		line.Welcome.Era = next[0]
		next = append(next[1:], 0)
		say(w, line)
	}
	against(t, serve, func(c *Config) {
		c.Era, c.OnEra = func() uint64 { return era }, func(e uint64) { era = e }
		c.Apply = func(d assignment.Down) error { applied = append(applied, d.Index); return nil }
	}, func(m *script, _ *Session) {
		settle(Silence)
		if len(applied) != 1 || applied[0] != 6 || era != 6 {
			t.Errorf("took in what managers of era %v sent, and is in %d", applied, era)
		}
		if m.sessions() < 3 || m.hello(0).Era != 5 || m.hello(2).Era != 6 {
			t.Errorf("hellos: %+v", m.hellos)
		}
	})
}

func TestAssignmentsOfANewerEraWaitForTheRestart(t *testing.T) {
	for own, want := range map[uint64]bool{5: false, 6: true} {
		era, applied := own, false
		serve := func(_ *script, w http.ResponseWriter, _ *bufio.Scanner) {
			line := welcome(assignment.Down{Full: true, Index: 1})
			line.Welcome.Era = 6
			say(w, line)
			say(w, assignment.Down{Full: true, Index: 2})
		}
		against(t, serve, func(c *Config) {
			c.Era, c.OnEra, c.RestartsOnEra = func() uint64 { return era }, func(e uint64) { era = e }, true
			c.Apply = func(assignment.Down) error {
				applied = true
				return nil
			}
		}, func(m *script, _ *Session) {
			settle(Silence)
			if applied != want || era != 6 || m.sessions() < 2 {
				t.Errorf("started in era %d: applied %t, era %d, %d sessions", own, applied, era, m.sessions())
			}
		})
	}
}
