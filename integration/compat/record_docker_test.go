//go:build docker

package compat

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// heard is an answer without what no two clusters have in common. This is what
// is compared, and what is written down of Swarm.
type heard struct {
	Step string            `json:"step"`
	Code int               `json:"code,omitempty"`
	JSON map[string]string `json:"json,omitempty"` // from path to value
	Out  []string          `json:"out,omitempty"`  // of all that is not JSON
	Err  []string          `json:"err,omitempty"`

	step     step
	raw      string // all that was printed
	failure  error  // there was no answer, or never the one waited for
	recorded bool
}

// hear takes out of an answer what differs by nature.
func (n *normal) hear(s step, a answer) heard {
	h := heard{Step: s.String(), Code: a.code, Err: n.lines(s, a.err), step: s, raw: a.out + a.err, failure: a.failure}
	if leaves, ok := n.leaves(s, a.out); ok {
		h.JSON = leaves
	} else {
		h.Out = n.lines(s, a.out)
	}
	return h
}

// message is the error that an answer tells.
func (h heard) message() string {
	if h.JSON != nil {
		return h.JSON[".message"]
	}
	return strings.Join(slices.Concat(h.Out, h.Err), "\n")
}

// pair is the two clusters of a comparison. Without a Swarm, what it answered
// another time stands in for it.
type pair struct{ swarm, shoal *side }

// program uses a cluster through some client, and writes down what it is told.
type program func(t *testing.T, d *side) ([]heard, error)

// compare puts both through a program, and tells how shoal's answers are not as
// they should be. The name is that of Swarm's record.
func (p *pair) compare(t *testing.T, name string, known []*difference, run program) []string {
	t.Helper()
	var want, got []heard
	var wantEnd, gotEnd error
	var both sync.WaitGroup
	var record []heard
	if !asksOnlySwarm() {
		record = readRecord(t, name)
	}
	knownToRecord := append(readDifferences(t, "testdata/machine.txt"), known...)
	if p.swarm == nil {
		want = record
		known = knownToRecord
	} else {
		both.Go(func() { want, wantEnd = run(t, p.swarm) })
	}
	both.Go(func() { got, gotEnd = run(t, p.shoal) })
	both.Wait()
	var faults []string
	if wantEnd != nil || gotEnd != nil || len(want) != len(got) {
		faults = append(faults, fmt.Sprintf("%s: Swarm has answered %d times (%v), shoal %d times (%v)", name, len(want), wantEnd, len(got), gotEnd))
	}
	for i := range min(len(want), len(got)) {
		if want[i].Step != got[i].Step {
			return append(faults, fmt.Sprintf("%s: answer %d is to %q of Swarm, and to %q of shoal", name, i, want[i].Step, got[i].Step))
		}
		fault := compare(known, want[i], got[i])
		// Swarm's own responses vary: it forgets early events, for example. The recorded one is as valid as today's.
		isAsRecorded := i < len(record) && record[i].Step == got[i].Step && compare(knownToRecord, record[i], got[i]) == ""
		if fault != "" && !isAsRecorded {
			faults = append(faults, fmt.Sprintf("%s: %s: %s\n%s", name, got[i].step.where, got[i].Step, fault))
		}
	}
	t.Logf("%s: %d answers, %d faults", name, len(got), len(faults))
	if p.swarm != nil && len(faults) == 0 && os.Getenv("UPDATE_GOLDEN") != "" {
		writeRecord(t, name, want)
	}
	return faults
}

// compare tells how an answer of shoal is not as it should be.
func compare(known []*difference, swarm, shoal heard) string {
	s := shoal.step
	if err := errors.Join(swarm.failure, shoal.failure); err != nil {
		return fmt.Sprintf("%v\nswarm: %+v\nshoal: %+v", err, swarm, shoal)
	}
	diff := differ(known, swarm, shoal)
	switch {
	case s.differs == "" && diff != "":
		return "(-swarm +shoal):\n" + diff
	case s.differs != "" && diff == "":
		return "does not differ any more: " + s.differs
	case s.shoal != nil && !s.shoal.MatchString(shoal.raw):
		return fmt.Sprintf("shoal says %q, want %s", shoal.raw, s.shoal)
	}
	return ""
}

// differ compares two answers as the step asks.
func differ(known []*difference, swarm, shoal heard) string {
	s, diff := shoal.step, ""
	if swarm.Code != shoal.Code {
		diff = fmt.Sprintf("-exit %d\n+exit %d\n", swarm.Code, shoal.Code)
	}
	if s.ignore || s.machine && swarm.recorded || s.more && contains(shoal.message(), swarm.message()) {
		return diff
	}
	return diff + compareLeaves(swarm.JSON, shoal.JSON, known) + cmp.Diff(swarm.Out, shoal.Out) + cmp.Diff(swarm.Err, shoal.Err)
}

// contains says whether a message is there in a longer one, which may go on
// where the shorter one ends.
func contains(long, short string) bool {
	return long != short && strings.Contains(long, strings.TrimRight(short, "."))
}

// unseen are the known differences that were not there.
func unseen(known []*difference) (faults []string) {
	for _, d := range known {
		if !d.seen.Load() {
			faults = append(faults, fmt.Sprintf("no answer differs any more at %s (%s)", d.path, d.reason))
		}
	}
	return faults
}

// judged compares with what is written down of Swarm, which does not change. As
// that tells of another machine, Swarm itself is asked on this one before the
// test fails, and when its answers are to be written down anew.
func judged(t *testing.T, attempt func(t *testing.T, live bool) (faults []string)) {
	t.Helper()
	faults := []string{"no record was asked for"}
	if !asksOnlySwarm() {
		t.Run("recorded", func(t *testing.T) { faults = attempt(t, false) })
	}
	if len(faults) == 0 || t.Failed() {
		return
	}
	t.Logf("Swarm itself is asked, because:\n%s", strings.Join(faults, "\n"))
	t.Run("live", func(t *testing.T) {
		for _, fault := range attempt(t, true) {
			t.Error(fault)
		}
	})
}

func asksOnlySwarm() bool { return os.Getenv("SHOAL_CHAOS")+os.Getenv("UPDATE_GOLDEN") != "" }

func recordPath(name string) string { return filepath.Join("testdata", "swarm", name+".json") }

func readRecord(t *testing.T, name string) []heard {
	t.Helper()
	text, err := os.ReadFile(recordPath(name))
	if err != nil {
		t.Fatalf("%v: make swarm writes it", err)
	}
	var said []heard
	if err := json.Unmarshal(text, &said); err != nil {
		t.Fatalf("%s: %v", recordPath(name), err)
	}
	for i := range said {
		said[i].recorded = true
	}
	return said
}

// writeRecord leaves out what tells of the machine.
func writeRecord(t *testing.T, name string, said []heard) {
	t.Helper()
	machine := readDifferences(t, "testdata/machine.txt")
	for i, h := range said {
		if h.step.machine || h.step.ignore {
			said[i].JSON, said[i].Out, said[i].Err = nil, nil, nil
		}
		maps.DeleteFunc(h.JSON, func(path, _ string) bool { return isKnown(machine, path) })
	}
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", " ")
	if err := errors.Join(e.Encode(said), os.WriteFile(recordPath(name), text.Bytes(), 0o644)); err != nil {
		t.Fatal(err)
	}
}
