package file

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestExtractStaysInsideItsDirectory(t *testing.T) {
	outside := t.TempDir()
	root := tar.Header{Typeflag: tar.TypeDir, Name: "source", Mode: 0o755}
	for name, c := range map[string]struct {
		entries []tar.Header
		valid   bool
	}{
		"directory":      {[]tar.Header{root, {Name: "source/a", Mode: 0o644}, {Typeflag: tar.TypeSymlink, Name: "source/b", Linkname: "a"}}, true},
		"no root":        {[]tar.Header{{Name: "other"}}, false},
		"root is a link": {[]tar.Header{{Typeflag: tar.TypeSymlink, Name: "source", Linkname: outside}}, false},
		"parent":         {[]tar.Header{root, {Name: "../a"}}, false},
		"through a link": {[]tar.Header{root, {Typeflag: tar.TypeSymlink, Name: "source/l", Linkname: outside}, {Name: "source/l/a"}}, false},
		"device":         {[]tar.Header{{Typeflag: tar.TypeChar, Name: "source"}}, false},
	} {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for _, h := range c.entries {
			h.Uid, h.Gid = os.Getuid(), os.Getgid()
			if err := w.WriteHeader(&h); err != nil {
				t.Fatal(err)
			}
		}
		_, err := extract(filepath.Join(outside, "0"), archive.Bytes())
		if left, _ := os.ReadDir(outside); (err == nil) != c.valid || len(left) != 1 {
			t.Errorf("%s: error %v, entries %v", name, err, left)
		}
		if err := os.RemoveAll(filepath.Join(outside, "0")); err != nil {
			t.Fatal(err)
		}
	}
}
