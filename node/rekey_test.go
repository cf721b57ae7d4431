package node

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestTheRecordIsSealedWithAnotherDataKey(t *testing.T) {
	old, next := newKey(), newKey()
	r := &record{NodeID: "n1", ClusterID: "c1"}
	if err := r.sealGossipKeys(old, [][]byte{[]byte("gossip")}); err != nil {
		t.Fatal(err)
	}
	if err := r.makeTunnelKey(old); err != nil {
		t.Fatal(err)
	}
	tunnelKey, err := r.openTunnelKey(old)
	if err != nil {
		t.Fatal(err)
	}
	both := append(bytes.Clone(next), old...)
	for range 2 { // again after a crash
		if err := r.reseal(both); err != nil {
			t.Fatal(err)
		}
	}
	if keys, err := r.openGossipKeys(next); err != nil || len(keys) != 1 || string(keys[0]) != "gossip" {
		t.Errorf("gossip keys %q, err %v", keys, err)
	}
	if got, err := r.openTunnelKey(next); err != nil || !bytes.Equal(got, tunnelKey) {
		t.Errorf("the tunnel key changed, err %v", err)
	}
	if _, err := r.openGossipKeys(old); err == nil {
		t.Error("the old data key still opens the gossip keys")
	}
}

// A data key from before its file had a version is read, and has one when it is next
// written.
func TestADataKeyWithoutAVersionIsRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data.key")
	for _, size := range []int{dataKeySize, 2 * dataKeySize} {
		key := bytes.Repeat([]byte{7}, size)
		if err := os.WriteFile(path, key, 0o600); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if got, locked, err := loadDataKey(path, nil); err != nil || locked || !bytes.Equal(got, key) {
				t.Errorf("read %d bytes, want %d, err %v", len(got), size, err)
			}
			if err := writeDataKey(path, key, nil); err != nil {
				t.Fatal(err)
			}
		}
		if data, err := os.ReadFile(path); err != nil || !bytes.HasPrefix(data, []byte(keyHeader)) {
			t.Errorf("written without its version, err %v", err)
		}
		if err := os.Remove(path + ".copy"); err != nil {
			t.Fatal(err)
		}
	}
}

// beginKey is the one step that a crash must not cut in two: the new key, the old
// one and what seals them are in one file.
func TestADataKeyIsReplacedWhenTheClustersKeysChange(t *testing.T) {
	c := Config{StateDir: t.TempDir()}
	key, err := makeDataKey(c.dataKey())
	if err != nil {
		t.Fatal(err)
	}
	m := newMember(&Node{cfg: c}, &record{Version: recordVersion, NodeID: "n1", ClusterID: "c1"}, nil)
	m.key = key
	unlockKey := newKey()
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
		got, _, err := loadDataKey(c.dataKey(), step.unlockKey)
		if err != nil || len(got) != step.keys*dataKeySize || !bytes.Equal(got, m.key) || !bytes.HasSuffix(got, key) {
			t.Errorf("%s: %d bytes in %s, err %v", step.what, len(got), filepath.Base(c.dataKey()), err)
		}
		if err := m.saveRecord(); err != nil {
			t.Fatal(err)
		}
	}
}
