package inprocess

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"shoal/core/assignment"
	"shoal/integration/harness"
	"shoal/internal/net/pki"
	"shoal/internal/net/wire"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// marks are the rows of the table of versions in docs/contributing/formats.md: what begins a
// message or file, or stands in it.
func marks(t *testing.T) map[string]string {
	t.Helper()
	doc, err := os.ReadFile("../../docs/contributing/formats.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(doc), "\n## Versions\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := map[string]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| ([^|]+) \\| `([^|]+)` \\|$").FindAllStringSubmatch(section, -1) {
		rows[strings.Trim(row[1], "`")] = row[2]
	}
	return rows
}

// specimens are messages as the code writes them.
func specimens(t *testing.T, c *cluster) map[string][]byte {
	t.Helper()
	text := func(v any, err error) []byte {
		data, failed := json.Marshal(v)
		if err != nil || failed != nil {
			t.Fatal(err, failed)
		}
		return data
	}
	db, err := state.New()
	if err != nil {
		t.Fatal(err)
	}
	entry := state.Entry{Version: state.EntryVersion, First: 1, Updates: [][]state.Change{{state.Put(&state.Cluster{})}}}
	if err := db.Apply(entry); err != nil {
		t.Fatal(err)
	}
	var snapshot bytes.Buffer
	if err := db.View().WriteSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	key := make([]byte, 32)
	backup, _, err := raftstore.SealBackup(db.View(), key, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return map[string][]byte{
		"log entry": text(entry, nil), "snapshot": snapshot.Bytes(),
		"backups/*":               backup, // a manager writes one when it has run for a minute
		"first line of a worker":  text(assignment.Up{Hello: &assignment.Hello{Version: assignment.Version}}, nil),
		"first line of a manager": text(assignment.Down{Welcome: &assignment.Welcome{Version: assignment.Version}}, nil),
		"join token":              []byte(c.machines[0].token("worker")),
		"unlock key":              []byte(pki.UnlockKeyText(key)),
		"call between nodes":      []byte(wire.Header + ": " + wire.Version),
	}
}

// TestEveryFormatCarriesItsVersion: whatever leaves a process can be told from
// what a later one writes. The rows of the table and what there is are the same.
func TestEveryFormatCarriesItsVersion(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 0)
	m := c.machines[0]
	harness.Create(t, m.api, harness.Spec("web", 1))
	c.converged(m, "web", 1)
	messages := specimens(t, c)
	m.stop() // writes the last of it
	rows, met := marks(t), map[string]bool{}
	for name, specimen := range messages {
		met[name] = true
		if mark, ok := rows[name]; !ok || !bytes.HasPrefix(specimen, []byte(mark)) {
			t.Errorf("%s begins %.60q, docs/contributing/formats.md says %q", name, specimen, mark)
		}
	}
	dir := filepath.Join(m.dir, "state")
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		name, _ := filepath.Rel(dir, path)
		if isStamp := filepath.ToSlash(name) == "worker/unrecorded" && len(data) == 0; isStamp { // only its modification time counts
			return err
		}
		for row, mark := range rows {
			if ok, _ := filepath.Match(row, filepath.ToSlash(name)); ok {
				met[row] = true
				if !bytes.Contains(data, []byte(strings.ReplaceAll(mark, `\n`, "\n"))) {
					t.Errorf("%s begins %.60q and has no %q, which docs/contributing/formats.md says", name, data, mark)
				}
				return err
			}
		}
		if len(data) > 0 {
			t.Errorf("%s is in no row of the table of versions in docs/contributing/formats.md: what tells its format from the next one?", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for row := range rows {
		if !met[row] {
			t.Errorf("docs/contributing/formats.md has a version of %q, which there is not", row)
		}
	}
}
