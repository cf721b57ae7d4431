package container

import (
	"archive/tar"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestDirectoriesKeepTheirLayout(t *testing.T) {
	source := t.TempDir()
	link := filepath.Join(t.TempDir(), "link")
	err := errors.Join(os.Mkdir(filepath.Join(source, "sub"), 0o700), os.WriteFile(filepath.Join(source, "sub", "b"), []byte("b"), 0o600),
		os.WriteFile(filepath.Join(source, "a"), []byte("a"), 0o600), os.Symlink(source, link))
	if err != nil {
		t.Fatal(err)
	}
	for root, name := range map[string]string{"uploads": "copy", ".": ".", "/": "."} {
		var archive bytes.Buffer
		dir := t.TempDir()
		if err := errors.Join(pack(&archive, link, root), unpack(&archive, root, dir, name)); err != nil {
			t.Fatalf("%s: %v", root, err)
		}
		for file, want := range map[string]string{"a": "a", "sub/b": "b"} {
			if got, err := os.ReadFile(filepath.Join(dir, name, file)); string(got) != want {
				t.Errorf("%s: %s has %q: %v", root, file, got, err)
			}
		}
	}
}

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
		err := unpack(&b, "dir", dir, "dir")
		if _, there := os.Lstat(outside); there == nil {
			t.Errorf("%v: written outside, %v", entries[0].Name, err)
		}
		if _, there := os.Lstat(filepath.Join(filepath.Dir(dir), "escaped")); there == nil {
			t.Errorf("%v: escaped, %v", entries[0].Name, err)
		}
	}
}
