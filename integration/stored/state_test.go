package stored

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"shoal/core/backupkey"
	"shoal/node/statedir"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fold returns the JSON of the objects that exist after changes, by kind and key.
func fold(t *testing.T, changes []Change) map[string]json.RawMessage {
	t.Helper()
	objects := map[string]json.RawMessage{}
	for _, c := range changes {
		if c.Object == nil {
			delete(objects, c.Kind+" "+c.Deleted)
			continue
		}
		text, err := json.Marshal(c)
		must(t, err)
		var decoded state.Change
		must(t, json.Unmarshal(text, &decoded))
		objects[c.Kind+" "+decoded.Key()] = c.Object
	}
	return objects
}

// checkView requires that v has the objects that the release stored, with every field, and no others.
func checkView(t *testing.T, v *state.View, changes []Change) {
	t.Helper()
	var snapshot bytes.Buffer
	must(t, v.WriteSnapshot(&snapshot))
	got := fold(t, Objects(t, snapshot.Bytes()))
	want := fold(t, changes)
	if len(got) != len(want) {
		t.Errorf("there are %d objects, want %d", len(got), len(want))
	}
	for name, object := range want {
		for _, difference := range Missing(t, got[name], object) {
			t.Errorf("%s: %s", name, difference)
		}
	}
}

func TestBackupsOpen(t *testing.T) {
	Each(t, 1, func(t *testing.T, f Fixture) {
		key, err := backupkey.Parse(string(f.Read(t, "backup.key")))
		must(t, err)
		header, v, err := raftstore.OpenBackup(bytes.NewReader(f.Read(t, "backup")), key)
		must(t, err)
		if header.Cluster != f.ClusterID {
			t.Errorf("the backup is of cluster %s, want %s", header.Cluster, f.ClusterID)
		}
		objects := Objects(t, f.Read(t, BackupLines))
		if keys := len(fold(t, objects)); keys != len(objects) {
			t.Errorf("%d objects have %d keys", len(objects), keys)
		}
		checkView(t, v, objects)

		hourly, err := filepath.Glob(filepath.Join(statedir.Dir(f.Path(Manager)).BackupDir(), "*"))
		must(t, err)
		for _, path := range hourly { // a recording that takes less than a minute has none
			data, err := os.ReadFile(path)
			must(t, err)
			_, _, err = raftstore.OpenBackup(bytes.NewReader(data), key)
			must(t, err)
		}
	})
}

// The log replaces some objects of the snapshot, so TestRaftDirectoriesOpen does not see all.
func TestSnapshotsRestore(t *testing.T) {
	Each(t, 1, func(t *testing.T, f Fixture) {
		db, err := state.NewAt(state.Level)
		must(t, err)
		lines := f.Read(t, SnapshotLines)
		must(t, db.Restore(bytes.NewReader(lines)))
		checkView(t, db.View(), Objects(t, lines))
	})
}

func TestLogEntriesDecode(t *testing.T) {
	Each(t, 1, func(t *testing.T, f Fixture) {
		for _, recorded := range f.Log(t) {
			entry, err := state.DecodeEntry(recorded.Text)
			must(t, err)
			for _, difference := range Missing(t, entry, recorded.Text) {
				t.Errorf("entry %d: %s", recorded.First, difference)
			}
		}
	})
}

func TestRaftDirectoriesOpen(t *testing.T) {
	Each(t, 1, func(t *testing.T, f Fixture) {
		synctest.Test(t, func(t *testing.T) {
			dir := statedir.Dir(f.Path(Manager))
			record, err := statedir.LoadRecord(dir.Record())
			must(t, err)
			key, _, err := statedir.LoadDataKey(dir.DataKey(), nil)
			must(t, err)
			_, transport := raft.NewInmemTransport(raft.ServerAddress(record.Advertise))
			store, err := raftstore.Open(raftstore.Config{
				Dir: dir.RaftDir(), NodeID: record.NodeID, Addr: record.Advertise, Key: key, Transport: transport, Log: slog.New(slog.DiscardHandler),
			})
			must(t, err)
			time.Sleep(5 * time.Second) // it elects itself and applies its log
			v := store.View()
			must(t, store.Close())
			checkView(t, v, f.Changes(t))
		})
	})
}

func TestEveryArchiveIsOfARelease(t *testing.T) {
	files, err := os.ReadDir("testdata")
	must(t, err)
	if len(files) != len(Releases()) {
		t.Errorf("testdata has %v, but Releases returns %v", files, Releases())
	}
}
