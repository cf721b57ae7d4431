package node

import (
	"bytes"
	"path/filepath"
	"testing"

	"shoal/internal/net/pki"
	"shoal/node/statedir"
)

// beginKey is the one step that a crash must not cut in two: the new key, the old
// one and what seals them are in one file.
func TestADataKeyIsReplacedWhenTheClustersKeysChange(t *testing.T) {
	c := Config{StateDir: t.TempDir()}
	key, err := statedir.MakeDataKey(c.dir().DataKey())
	if err != nil {
		t.Fatal(err)
	}
	m := newMember(&Node{cfg: c}, &statedir.Record{Version: statedir.RecordVersion, NodeID: "n1", ClusterID: "c1"}, nil)
	m.key = key
	unlockKey := pki.NewDataKey()
	for _, step := range []struct {
		what      string
		unlockKey []byte
		root      string
		keys      int
	}{
		{"a new cluster that locks its managers", unlockKey, "r1", 1},
		{"its record is written", unlockKey, "r1", 1},
		{"nothing new", unlockKey, "r1", 1},
		{"another root", unlockKey, "r2", 2},
		{"the same while that goes on", unlockKey, "r2", 2},
		{"unlocked for good", nil, "r2", 3},
	} {
		if err := m.beginKey(step.unlockKey, step.root); err != nil {
			t.Fatal(err)
		}
		got, _, err := statedir.LoadDataKey(c.dir().DataKey(), step.unlockKey)
		if err != nil || len(got) != step.keys*pki.DataKeySize || !bytes.Equal(got, m.key) || !bytes.HasSuffix(got, key) {
			t.Errorf("%s: %d bytes in %s, err %v", step.what, len(got), filepath.Base(c.dir().DataKey()), err)
		}
		if err := m.saveRecord(); err != nil {
			t.Fatal(err)
		}
	}
}
