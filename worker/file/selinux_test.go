package file

import (
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/internal/test/tiertest"
)

func TestFilesAreLabelledForSELinux(t *testing.T) {
	tiertest.NeedsRoot(t, "set security attributes")
	labelled := func(path string) bool {
		label := make([]byte, 256)
		_, err := unix.Getxattr(path, selinuxAttribute, label)
		return err == nil && strings.Contains(string(label), ":container_file_t:")
	}
	s := newStore(t)
	for _, s.selinux = range []bool{false, true} {
		paths, err := s.Put("t1", []File{{Data: []byte("x"), Mode: 0o400}})
		if err != nil {
			t.Fatal(err)
		}
		if file, dir := labelled(paths[0]), labelled(filepath.Dir(paths[0])); file != s.selinux || dir {
			t.Errorf("SELinux enabled: %t; file labelled: %t; directory labelled: %t", s.selinux, file, dir)
		}
	}
}
