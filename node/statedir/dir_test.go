package statedir

import (
	"testing"

	"golang.org/x/sys/unix"
)

// A duplicated descriptor shares the lock, as that of a forked child does.
func TestReleaseUnlocksSharedDescriptor(t *testing.T) {
	d := Dir(t.TempDir())
	lock, err := d.Prepare()
	if err != nil {
		t.Fatal(err)
	}
	shared, err := unix.Dup(int(lock.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(shared)
	Release(lock)
	if lock, err = d.Prepare(); err != nil {
		t.Fatal(err)
	}
	Release(lock)
}
