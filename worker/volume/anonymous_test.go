package volume

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/core/assignment"
)

// treeOf returns a directory with files that have these ages.
func treeOf(t *testing.T, ages ...time.Duration) string {
	t.Helper()
	dir := t.TempDir()
	for i, age := range ages {
		file := filepath.Join(dir, string(rune('a'+i)))
		at := time.Now().Add(-age).Truncate(time.Hour)
		if err := os.WriteFile(file, []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(file, at, at); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestKeptDirectoryFollowsNoLinkOutOfTheVolume(t *testing.T) {
	data := t.TempDir()
	outside := treeOf(t, 0)
	if err := os.Symlink(outside, filepath.Join(data, "link")); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"link", "link/data"} {
		in := incoming{data: data, dir: dir, staging: filepath.Join(t.TempDir(), "staging")}
		if isDirectoryPath(data, dir) || in.replace(t.Context(), treeOf(t, 0, 0)) == nil {
			t.Errorf("%s is accepted", dir)
		}
	}
	if entries, _ := os.ReadDir(outside); len(entries) != 1 {
		t.Errorf("the link's target has %v", entries)
	}
}

func TestInheritedDataReplacesOnlyTheImagesFiles(t *testing.T) {
	const shipped = 100 * time.Hour
	image := treeOf(t, shipped)
	if !isSubset(treeOf(t), image) || isSubset(treeOf(t, 0), image) || isSubset(treeOf(t, shipped, shipped), image) {
		t.Error("a changed or added file counts as the image's, or an empty directory does not")
	}
}

func TestOneReplicaKeepsAnImagesVolume(t *testing.T) {
	wanted := map[string]bool{"first": true}
	a := New(Config{Wanted: func(id string) bool { return wanted[id] }})
	p := place{dir: t.TempDir()}
	expect := func(id string, slot int, want bool) {
		t.Helper()
		if got, err := a.becomeKeeper(p, assignment.Task{ID: id, ServiceName: "db", Slot: slot}, "data"); got != want || err != nil {
			t.Errorf("task %s: got %v, %v", id, got, err)
		}
	}
	expect("first", 1, true)
	expect("second", 2, false)
	expect("replacement", 1, true)
	expect("after the first replica has left", 2, true)
}

func TestIncomingDataFromAnotherFileSystem(t *testing.T) {
	data, err := os.MkdirTemp("/dev/shm", "shoal-test") //nolint:usetesting // it must be on another file system
	if err != nil {
		t.Skip(err)
	}
	defer os.RemoveAll(data)
	source := treeOf(t, 0, 0)
	if err := os.Chmod(source, 0o710); err != nil {
		t.Fatal(err)
	}
	in := incoming{data: data, dir: "pg/data", staging: filepath.Join(data, "staging")}
	if err := in.replace(t.Context(), source); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(data, in.dir)
	entries, _ := os.ReadDir(dir)
	info, err := os.Stat(dir)
	if err != nil || len(entries) != 2 || info.Mode().Perm() != 0o710 || exists(in.staging) || !isEmpty(source) {
		t.Errorf("got %v with %v: %v", info, entries, err)
	}
}
