// Package untar writes the files of an untrusted tar archive below a directory.
package untar

import (
	"archive/tar"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// ErrIncomplete means that the archive lacks its end.
var ErrIncomplete = errors.New("the transfer was interrupted")

// Options configure Extract.
type Options struct {
	// Rename returns the path of an entry below the directory, or "" to skip it. Default: its own.
	Rename func(name string) string
	// Owners gives each entry its owner and its exact mode, which needs root. Otherwise the umask applies.
	Owners bool
	// Sync flushes each file before it gets its name, so that a power failure leaves no partial one either.
	Sync bool
	// TempName is that of an entry while it is incomplete. With a fixed one, a second attempt removes what
	// a killed process has left, but the caller must prevent concurrent attempts. Default: a random one.
	TempName string
}

// Count is the number and size of the regular files that were written.
type Count struct{ Files, Bytes int64 }

// Extract replaces files and links atomically, and creates the directories that are missing. It deletes
// nothing else, skips devices and pipes, and follows no name or link out of dir.
func Extract(archive io.Reader, dir string, o Options) (count Count, _ error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return count, err
	}
	defer root.Close()
	if o.Rename == nil {
		o.Rename = func(name string) string { return name }
	}
	o.TempName = cmp.Or(o.TempName, ".shoal-"+rand.Text())
	e := extractor{Options: o, root: root, in: tar.NewReader(endless{archive})}
	for {
		header, err := e.in.Next()
		if errors.Is(err, io.EOF) {
			return count, nil
		}
		if err != nil {
			return count, err
		}
		name := e.target(header.Name)
		if name == "" {
			continue
		}
		if err := e.write(header, name); err != nil {
			return count, fmt.Errorf("write %q: %w", name, err)
		}
		if header.Typeflag == tar.TypeReg {
			count.Files++
			count.Bytes += header.Size
		}
	}
}

// endless reports the end of its data as an error. A tar.Reader stops at the archive's end marker, but
// also accepts an archive that breaks off between two entries.
type endless struct{ io.Reader }

func (r endless) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return n, err
	}
	if n > 0 {
		return n, nil
	}
	return 0, ErrIncomplete
}

type extractor struct {
	Options
	root *os.Root
	in   *tar.Reader
}

func (e extractor) target(name string) string { return filepath.FromSlash(e.Rename(path.Clean(name))) }

func (e extractor) write(header *tar.Header, name string) error {
	var create func(*tar.Header, string) error
	switch header.Typeflag {
	case tar.TypeDir:
		if exists, err := e.hasDir(name); exists || err != nil {
			return err
		}
		create = e.createDir
	case tar.TypeReg:
		create = e.createFile
	case tar.TypeSymlink:
		create = e.createSymlink
	case tar.TypeLink:
		create = func(h *tar.Header, temp string) error { return e.root.Link(e.target(h.Linkname), temp) }
	default:
		return nil
	}
	if info, err := e.root.Lstat(name); err == nil && info.IsDir() {
		return errors.New("a directory has this name now; move it away first")
	}
	temp := filepath.Join(filepath.Dir(name), e.TempName)
	if err := e.root.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	defer func() { _ = e.root.Remove(temp) }() // it is gone after a success
	if err := create(header, temp); err != nil {
		return err
	}
	return e.root.Rename(temp, name)
}

// hasDir follows a link that stays inside the root.
func (e extractor) hasDir(name string) (bool, error) {
	info, err := e.root.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	case !info.IsDir():
		return false, errors.New("a file has this name now; move it away first")
	}
	return true, nil
}

func (e extractor) createDir(header *tar.Header, name string) error {
	if err := e.root.Mkdir(name, header.FileInfo().Mode().Perm()|0o700); err != nil || !e.Owners {
		return err
	}
	// Opening "." fails if another process has put something else in its place.
	dir, err := e.root.Open(name + string(filepath.Separator) + ".")
	if err != nil {
		return err
	}
	defer dir.Close()
	return setOwner(dir, header)
}

func (e extractor) createFile(header *tar.Header, name string) error {
	f, err := e.root.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, header.FileInfo().Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(f, e.in)
	if err == nil && e.Owners {
		err = setOwner(f, header)
	}
	if err == nil && e.Sync {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return e.root.Chtimes(name, header.ModTime, header.ModTime)
}

func (e extractor) createSymlink(header *tar.Header, name string) error {
	if err := e.root.Symlink(header.Linkname, name); err != nil || !e.Owners {
		return err
	}
	return e.root.Lchown(name, header.Uid, header.Gid)
}

// setOwner sets the mode last, because a change of the owner clears its setuid bit.
func setOwner(f *os.File, header *tar.Header) error {
	if err := f.Chown(header.Uid, header.Gid); err != nil {
		return err
	}
	return f.Chmod(header.FileInfo().Mode())
}
