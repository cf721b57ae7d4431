package checkout

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/filemode"
	"github.com/go-git/go-git/v5/plumbing/format/index"
	"github.com/go-git/go-git/v5/plumbing/object"
	"github.com/go-git/go-git/v5/storage/filesystem"
)

// maxComparedBytes bounds a file that is read because only its time has changed.
const maxComparedBytes = 64 << 20

// isModified reports what "git describe --dirty" does. Of the untracked files, only those of the deploy count.
func isModified(storage *filesystem.Storage, commit *object.Commit, root string, files []string) (bool, error) {
	staged, err := storage.Index()
	if err != nil {
		return false, err
	}
	isUntracked := func(file string) bool {
		name, _ := filepath.Rel(root, resolved(file)) // "" is not tracked
		_, err := staged.Entry(name)
		return err != nil
	}
	isEdited := func(e *index.Entry) bool { return differs(e, filepath.Join(root, filepath.FromSlash(e.Name))) }
	if slices.ContainsFunc(files, isUntracked) || slices.ContainsFunc(staged.Entries, isEdited) {
		return true, nil
	}
	return hasStagedChanges(staged, commit)
}

func hasStagedChanges(staged *index.Index, commit *object.Commit) (bool, error) {
	tree, err := commit.Tree()
	if err != nil {
		return false, err
	}
	entries := map[string]*index.Entry{}
	for _, e := range staged.Entries {
		entries[e.Name] = e
	}
	walker := object.NewTreeWalker(tree, true, nil)
	defer walker.Close()
	for {
		name, committed, err := walker.Next()
		switch e := entries[name]; {
		case errors.Is(err, io.EOF):
			return len(entries) > 0, nil
		case err != nil:
			return false, err
		case committed.Mode == filemode.Dir:
		case e == nil || e.Hash != committed.Hash || e.Mode != committed.Mode:
			return true, nil
		}
		delete(entries, name)
	}
}

// differs compares a file with its entry in the index. As in Git, an unchanged size and time suffice, which also
// covers files that a filter such as LFS has written.
func differs(e *index.Entry, file string) bool {
	if e.SkipWorktree || e.Mode == filemode.Submodule {
		return false
	}
	info, err := os.Lstat(file)
	if err != nil {
		return true
	}
	isExecutable := info.Mode()&0o100 != 0
	lostExecutable := e.Mode == filemode.Executable && !isExecutable && runtime.GOOS != "windows"
	if lostExecutable {
		return true
	}
	if info.Size() == int64(e.Size) && info.ModTime().Equal(e.ModifiedAt) {
		return false
	}
	content, err := contentOf(file, info)
	hasHash := func(content []byte) bool { return plumbing.ComputeHash(plumbing.BlobObject, content) == e.Hash }
	return err != nil || !hasHash(content) && !hasHash(bytes.ReplaceAll(content, []byte("\r\n"), []byte("\n")))
}

func contentOf(file string, info os.FileInfo) ([]byte, error) {
	switch {
	case info.Mode()&os.ModeSymlink != 0:
		target, err := os.Readlink(file)
		return []byte(filepath.ToSlash(target)), err
	case !info.Mode().IsRegular() || info.Size() > maxComparedBytes:
		return nil, errors.ErrUnsupported
	}
	return os.ReadFile(file)
}
