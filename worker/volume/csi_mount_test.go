package volume

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
)

func TestDiskMustHoldItsLocation(t *testing.T) {
	disk := t.TempDir()
	check := func(l volumespec.Location, initialize bool) (bool, error) {
		dir := filepath.Join(disk, diskDir)
		return checkContent(place{Location: l, parent: disk, custom: true, dir: dir, data: filepath.Join(dir, dataDir)}, disk, initialize)
	}
	registered := volumespec.Location{ID: "registered", External: true}
	if hasDiskDir, err := check(registered, true); hasDiskDir || err != nil || !isEmpty(disk) {
		t.Errorf("a registered disk was changed or refused: %t, %v", hasDiskDir, err)
	}
	if _, err := check(volumespec.Location{ID: "first"}, false); !errdefs.IsDataLoss(err) {
		t.Errorf("a disk that was formatted again: %v", err)
	}
	for _, initialize := range []bool{true, false} {
		if _, err := check(volumespec.Location{ID: "first"}, initialize); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := check(volumespec.Location{ID: "second"}, true); !errors.Is(err, errForeign) {
		t.Errorf("the disk of another volume: %v", err)
	}
	if hasDiskDir, err := check(registered, true); !hasDiskDir || err != nil {
		t.Errorf("a registered disk that shoal has created: %t, %v", hasDiskDir, err)
	}
}

func TestAnyUserCanPassThroughTheDiskDirectory(t *testing.T) {
	disk := t.TempDir()
	dir := filepath.Join(disk, diskDir)
	for _, c := range []struct {
		name     string
		location volumespec.Location
	}{
		{"a new disk", volumespec.Location{ID: "first"}},
		{"an existing disk", volumespec.Location{ID: "first"}},
		{"a registered disk that shoal has created", volumespec.Location{ID: "registered", External: true}},
	} {
		_, checkErr := checkContent(place{Location: c.location, parent: disk, custom: true, dir: dir, data: filepath.Join(dir, dataDir)}, disk, true)
		info, statErr := os.Stat(dir)
		if err := errors.Join(checkErr, statErr, os.Chmod(dir, 0o700)); err != nil {
			t.Fatal(err)
		}
		if mode := info.Mode().Perm(); mode != 0o711 {
			t.Errorf("%s: the mode is %o", c.name, mode)
		}
	}
}

func TestFileSystemMustHaveGrown(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name                string
		fileSystem, diskMiB int64
		isShort             bool
	}{
		{"the smallest XFS", 236, 300, false},
		{"ext4", 20030, 20480, false},
		{"ext4 of the former size", 9980, 12288, true},
		{"a file system that reports no size", 0, 1024, false},
	} {
		if err := checkGrown(c.fileSystem*mib, c.diskMiB*mib); (err != nil) != c.isShort {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
