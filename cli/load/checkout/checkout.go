// Package checkout reads the commit of a Git working tree, without a git program, and keeps files out of it. It runs no
// hook or filter.
package checkout

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/go-git/go-billy/v5/osfs"
	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/cache"
	"github.com/go-git/go-git/v5/plumbing/object"
	"github.com/go-git/go-git/v5/plumbing/storer"
	"github.com/go-git/go-git/v5/storage/filesystem"
	"github.com/go-git/go-git/v5/storage/filesystem/dotgit"

	"shoal/api/stackspec"
	"shoal/internal/text/plain"
)

const maxSubjectBytes = 200

// Commit returns the commit of the checkout that has the first of a deploy's files, or zero if there is none.
// A checkout that cannot be read costs a warning.
func Commit(files ...string) (_ stackspec.Commit, warnings []string) {
	if len(files) == 0 || files[0] == "-" {
		return stackspec.Commit{}, nil
	}
	root := rootOf(resolved(files[0]))
	if root == "" {
		return stackspec.Commit{}, nil
	}
	commit, err := read(root, files)
	if err != nil {
		return stackspec.Commit{}, []string{fmt.Sprintf("no commit is recorded, because the Git checkout %s cannot be read: %v", root, err)}
	}
	return commit, nil
}

// IsCommitted reports whether a file is as the current commit of its checkout has it.
func IsCommitted(file string) bool {
	if !isTracked(file) {
		return false
	}
	commit, _ := Commit(file) // without one, it is not committed
	return commit.Hash != "" && !commit.Modified
}

// isTracked reports whether a file is in the index of its checkout. It is false if that cannot be read.
func isTracked(file string) (isInIndex bool) {
	defer func() { _ = recover() }() // see read
	file = resolved(file)
	root := rootOf(file)
	if root == "" {
		return false
	}
	storage, err := open(root)
	if err != nil {
		return false
	}
	defer storage.Close() //nolint:errcheck // nothing was written
	staged, err := storage.Index()
	if err == nil {
		name, _ := filepath.Rel(root, file) // root contains it
		_, err = staged.Entry(name)
	}
	return err == nil
}

// resolved returns an absolute path without symbolic links in its directory.
func resolved(file string) string {
	file, _ = filepath.Abs(file) // the file has been read, so there is a working directory
	if dir, err := filepath.EvalSymlinks(filepath.Dir(file)); err == nil {
		return filepath.Join(dir, filepath.Base(file))
	}
	return file
}

func rootOf(file string) string {
	for dir := filepath.Dir(file); ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, ".git")); err == nil {
			return dir
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
	}
}

func read(root string, files []string) (_ stackspec.Commit, err error) {
	defer func() {
		if cause := recover(); cause != nil { // the library trusts the files that it decodes
			err = fmt.Errorf("damaged repository: %v", cause)
		}
	}()
	storage, err := open(root)
	if err != nil {
		return stackspec.Commit{}, err
	}
	defer storage.Close() //nolint:errcheck // nothing was written
	head, err := storer.ResolveReference(storage, plumbing.HEAD)
	if errors.Is(err, plumbing.ErrReferenceNotFound) { // there is no commit yet
		return stackspec.Commit{}, nil
	}
	if err != nil {
		return stackspec.Commit{}, err
	}
	commit, err := object.GetCommit(storage, head.Hash())
	if err != nil {
		return stackspec.Commit{}, err
	}
	subject, _, _ := strings.Cut(strings.TrimSpace(commit.Message), "\n")
	modified, err := isModified(storage, commit, root, files)
	return stackspec.Commit{Hash: commit.Hash.String(), Subject: plain.Line(subject, maxSubjectBytes), Modified: modified}, err
}

// gitDirectories follows the files that stand for the repository in a linked worktree or a submodule.
func gitDirectories(root string) (dir, common string, err error) {
	dir = filepath.Join(root, ".git")
	if info, err := os.Stat(dir); err == nil && info.Mode().IsRegular() {
		if dir, err = follow(dir, "gitdir:"); err != nil {
			return "", "", err
		}
	}
	common, err = follow(filepath.Join(dir, "commondir"), "")
	if errors.Is(err, fs.ErrNotExist) {
		return dir, dir, nil
	}
	return dir, common, err
}

func open(root string) (*filesystem.Storage, error) {
	dir, common, err := gitDirectories(root)
	if err != nil {
		return nil, err
	}
	repository := dotgit.NewRepositoryFilesystem(osfs.New(dir), osfs.New(common))
	options := filesystem.Options{KeepDescriptors: true, AlternatesFS: osfs.New(string(filepath.Separator))}
	return filesystem.NewStorageWithOptions(repository, cache.NewObjectLRUDefault(), options), nil
}

// follow returns the directory that a file names after a prefix.
func follow(file, prefix string) (string, error) {
	content, err := os.ReadFile(file)
	dir := strings.TrimSpace(strings.TrimPrefix(string(content), prefix))
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(filepath.Dir(file), dir)
	}
	return dir, err
}
