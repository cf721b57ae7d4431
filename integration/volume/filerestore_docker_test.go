//go:build docker

package volume

import (
	"regexp"
	"strings"
	"testing"

	"shoal/integration/harness"
)

// replacedFilesComeBack restores a file over a newer one, and reads that from the trash.
func replacedFilesComeBack(t *testing.T, s *harness.Site) {
	h1 := s.Host(1)
	s.RunService(t, h1, "files", "--mount type=volume,source=files,target=/data")
	s.InRootOf(t, h1, "files", "mkdir data/up; echo old >data/up/note")
	harness.Shoal(t, h1, "volume", "snapshot", "create", "files", "monday")
	restore := func() string {
		return harness.Shoal(t, h1, "volume", "snapshot", "restore", "files", "monday", "--path", "up")
	}
	restore()
	harness.WaitFor(t, "no entry in the trash for unchanged files", func() (string, bool) {
		trash := harness.Shoal(t, h1, "volume", "ls", "--trash")
		return trash, !strings.Contains(trash, "files-replaced")
	})

	s.InRootOf(t, h1, "files", "echo newer >data/up/note")
	out := restore()
	undelete := regexp.MustCompile(`"shoal volume undelete (\S+)"`).FindStringSubmatch(out)
	if undelete == nil {
		t.Fatalf("the restore names no trash: %s", out)
	}
	harness.Shoal(t, h1, "volume", "undelete", undelete[1])
	s.RunService(t, h1, "replaced", "--mount type=volume,target=/data,source="+undelete[1])
	harness.Contains(t, s.InRootOf(t, h1, "files", "cat data/up/note"), "old")
	harness.Contains(t, s.InRootOf(t, h1, "replaced", "cat data/up/note"), "newer")
}
