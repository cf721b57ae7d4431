package container

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestArchivesWriteNothingOutside(t *testing.T) {
	outside, dir := filepath.Join(t.TempDir(), "outside"), t.TempDir()
	for _, entries := range [][]*tar.Header{
		{{Name: "dir/../../escaped", Typeflag: tar.TypeReg}},
		{{Name: "dir/link", Typeflag: tar.TypeSymlink, Linkname: filepath.Dir(outside)}, {Name: "dir/link/outside", Typeflag: tar.TypeReg}},
		{{Name: "dir/up", Typeflag: tar.TypeSymlink, Linkname: "../../.."}, {Name: "dir/up/escaped", Typeflag: tar.TypeReg}},
	} {
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		_ = w.WriteHeader(&tar.Header{Name: "dir/", Typeflag: tar.TypeDir, Mode: 0o755})
		for _, h := range entries {
			h.Mode = 0o644
			_ = w.WriteHeader(h)
		}
		_ = w.Close()
		err := unpack(&b, dir, "dir")
		if _, there := os.Lstat(outside); there == nil {
			t.Errorf("%v: written outside, %v", entries[0].Name, err)
		}
		if _, there := os.Lstat(filepath.Join(filepath.Dir(dir), "escaped")); there == nil {
			t.Errorf("%v: escaped, %v", entries[0].Name, err)
		}
	}
}
