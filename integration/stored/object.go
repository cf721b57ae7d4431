package stored

import (
	"bytes"
	"encoding/json"
	"testing"
)

// Change is a put or a deletion, as the release wrote it.
type Change struct {
	Kind    string          `json:"k"`
	Object  json.RawMessage `json:"o,omitempty"`
	Deleted string          `json:"d,omitempty"`
}

// The decrypted lines of the state, for Objects.
const (
	BackupLines   = "expected/backup.jsonl"
	SnapshotLines = "expected/snapshot.jsonl"
)

// Objects returns the puts in the lines of a snapshot.
func Objects(t testing.TB, snapshot []byte) (puts []Change) {
	t.Helper()
	for line := range bytes.Lines(snapshot) {
		var c Change
		if err := json.Unmarshal(line, &c); err != nil {
			t.Fatal(err)
		}
		if c.Kind != "" { // neither the header nor the trailer
			puts = append(puts, c)
		}
	}
	return puts
}

// Entry is an entry of the Raft log.
type Entry struct {
	Text    []byte `json:"-"`
	First   uint64
	Updates [][]Change
}

// Log returns the entries that follow the snapshot.
func (f Fixture) Log(t testing.TB) (entries []Entry) {
	t.Helper()
	for line := range bytes.Lines(f.Read(t, "expected/log.jsonl")) {
		e := Entry{Text: bytes.TrimSpace(line)}
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatal(err)
		}
		entries = append(entries, e)
	}
	return entries
}

// Changes returns the puts of the snapshot, and then the changes of the log.
func (f Fixture) Changes(t testing.TB) []Change {
	t.Helper()
	changes := Objects(t, f.Read(t, SnapshotLines))
	for _, e := range f.Log(t) {
		for _, update := range e.Updates {
			changes = append(changes, update...)
		}
	}
	return changes
}
