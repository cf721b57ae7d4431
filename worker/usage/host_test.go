package usage

import (
	"testing"
)

func TestHostListsEachFileSystemOnce(t *testing.T) {
	dir := t.TempDir()
	h := New(Config{Dirs: func() []string { return []string{"", dir, t.TempDir()} }}).Report().Host
	if len(h.Disks) != 1 || h.Disks[0].Path != dir || h.Disks[0].Free <= 0 || h.Disks[0].Free > h.Disks[0].Total {
		t.Errorf("disks: %+v", h.Disks)
	}
	if h.MemoryAvailable <= 0 || h.MemoryAvailable >= h.MemoryTotal || h.BootID == "" {
		t.Errorf("host: %+v", h)
	}
}
