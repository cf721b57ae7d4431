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
