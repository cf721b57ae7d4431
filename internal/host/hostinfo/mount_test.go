package hostinfo

import (
	"errors"
	"os"
	"testing"
)

func TestPathsIntoSharedStorage(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Symlink("nas 1/app", dir+"/data"), os.Symlink("loop", dir+"/loop")); err != nil {
		t.Fatal(err)
	}
	points := sharedMounts("22 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw\n40 22 0:41 / " + dir + `/nas\0401 rw - nfs4 nas:/export rw` + "\n")
	for path, want := range map[string]bool{"/nas 1": true, "/nas 1/x/y": true, "/data/db": true, "/nas 10": false, "/loop/x": false, "": false} {
		if got := leadsInto(dir+path, points); got != want {
			t.Errorf("%q: %t", path, got)
		}
	}
}

func TestBoundary(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(dir+"/plain", 0o700), os.Symlink("plain", dir+"/link")); err != nil {
		t.Fatal(err)
	}
	above := Boundary(dir)
	for path, want := range map[string]string{"/plain": above, "/missing/x": above, "/link": dir + "/link", "/link/x": dir + "/link"} {
		if got := Boundary(dir + path); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
