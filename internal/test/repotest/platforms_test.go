package repotest

import (
	"go/build"
	"path/filepath"
	"slices"
	"testing"
)

// This finds the usual cause of a failing `make cross` without compiling.
func TestClientImportsNoDaemonCode(t *testing.T) {
	linuxOnly := []string{"shoal/node", "shoal/manager", "shoal/worker", "shoal/overlay", "shoal/raftstore", "shoal/gossip", "golang.org/x/sys/unix"}
	for _, goos := range []string{"darwin", "windows"} {
		ctx := build.Default
		ctx.GOOS = goos
		dirs := []string{"."}
		for i := 0; i < len(dirs); i++ {
			pkg, err := ctx.ImportDir(filepath.Join(root, dirs[i]), 0)
			if err != nil {
				t.Fatalf("%s: %v", goos, err)
			}
			for _, imported := range pkg.Imports {
				portable := within(imported, "shoal/dashboard")
				if !portable && slices.ContainsFunc(linuxOnly, func(dir string) bool { return within(imported, dir) }) {
					t.Errorf("%s imports %s on %s: move that code to a _linux.go file", pkg.ImportPos[imported][0], imported, goos)
				} else if dir, ok := ours(imported); ok && !slices.Contains(dirs, dir) {
					dirs = append(dirs, dir)
				}
			}
		}
	}
}
