package gitsync

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/go-git/go-git/v5/plumbing"
)

const monorepo = `git init -q; mkdir -p deploy src/icons src/conf media
	seq 2000 >deploy/a; seq 2001 >deploy/b; ln -s a deploy/link; echo conf >src/conf/app
	for n in $(seq 300); do echo $n >src/icons/$n; done
	for n in 1 2; do head -c 600K /dev/urandom >media/$n; done
	git add .; git update-index --add --cacheinfo 160000,$(git hash-object deploy/a),src/theme
	git write-tree >tree; git rev-list --objects $(cat tree) | git pack-objects -q --stdout `

func TestOnlyTheLargestPartsAreLeftOut(t *testing.T) {
	const maxBytes = 1 << 20
	for _, flag := range []string{"", "--delta-base-offset"} {
		prepare := exec.CommandContext(t.Context(), "sh", "-ec", monorepo+flag)
		prepare.Dir = t.TempDir()
		pack, errPack := prepare.Output()
		tree, errTree := os.ReadFile(filepath.Join(prepare.Dir, "tree"))
		objects, errRead := readPack(bytes.NewReader(pack), maxBytes)
		dir := t.TempDir()
		omitted, err := writeTree(objects, plumbing.NewHash(strings.TrimSpace(string(tree))), dir, maxBytes)
		slices.Sort(omitted.tooLarge)
		if err := errors.Join(errPack, errTree, errRead, err); err != nil || fmt.Sprint(omitted) != "{[media/1 media/2 src/icons] [src/theme]}" {
			t.Fatalf("%q: left out %v: %v", flag, omitted, err)
		}
		for _, name := range []string{"deploy/a", "deploy/b", "deploy/link", "src/conf/app"} {
			got, _ := os.ReadFile(filepath.Join(dir, name))
			if want, err := os.ReadFile(filepath.Join(prepare.Dir, name)); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%q: %s differs: %v", flag, name, err)
			}
		}
		if _, err := readPack(bytes.NewReader(pack[:len(pack)/2]), maxBytes); err == nil {
			t.Errorf("%q: half of the pack was accepted", flag)
		}
	}
}
