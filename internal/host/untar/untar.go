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
	"slices"
)

// ErrIncomplete means that the archive lacks its end.
var ErrIncomplete = errors.New("the transfer was interrupted")

// Options configure Extract and a Writer.
type Options struct {
	// Rename returns the path of an entry below the directory, or "" to skip it. Default: its own.
	Rename func(name string) string
	// Owners gives each entry its owner and its exact mode, also a directory that exists. That needs root. Otherwise the umask applies.
	Owners bool
	// NoFollow refuses a link in place of a directory. Otherwise one that stays inside the directory is followed.
	NoFollow bool
	// BeforeReplace is called when an entry is complete under TempName in parent, and is about to replace
	// the file or link with that name below the directory. An error leaves that as it is. Optional.
	BeforeReplace func(parent *os.Root, name string) error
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
func Extract(archive io.Reader, dir string, o Options) (Count, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return Count{}, err
	}
	defer root.Close()
	w := NewWriter(root, o)
	in := tar.NewReader(endless{archive})
	for {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			return w.count, nil
		}
		if err == nil {
			err = w.Write(header, in)
		}
		if err != nil {
			return w.count, err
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

// Writer writes single entries as Extract does.
type Writer struct {
	options Options
	root    *os.Root
	count   Count
}

// NewWriter returns a Writer for the entries below root, which the caller closes.
func NewWriter(root *os.Root, o Options) *Writer {
	if o.Rename == nil {
		o.Rename = func(name string) string { return name }
	}
	o.TempName = cmp.Or(o.TempName, ".shoal-"+rand.Text())
	return &Writer{options: o, root: root}
}

func (w *Writer) target(name string) string {
	return filepath.FromSlash(w.options.Rename(path.Clean(name)))
}

// Write adds an entry whose directory exists. It reads content only for a regular file.
func (w *Writer) Write(header *tar.Header, content io.Reader) error {
	name := w.target(header.Name)
	hasData := slices.Contains([]byte{tar.TypeDir, tar.TypeReg, tar.TypeSymlink, tar.TypeLink}, header.Typeflag)
	if name == "" || !hasData {
		return nil
	}
	if err := w.write(header, content, name); err != nil {
		return fmt.Errorf("write %q: %w", name, err)
	}
	if header.Typeflag == tar.TypeReg {
		w.count.Files++
		w.count.Bytes += header.Size
	}
	return nil
}

func (w *Writer) write(header *tar.Header, content io.Reader, name string) error {
	parent, err := w.openDir(filepath.Dir(name))
	if err != nil {
		return err
	}
	defer parent.Close()
	base, temp := filepath.Base(name), w.options.TempName
	old, errOld := parent.Lstat(base)
	switch exists := errOld == nil; {
	case exists && header.Typeflag == tar.TypeDir:
		return w.updateDir(header, name)
	case exists && old.IsDir():
		return errors.New("a directory has this name now; move it away first")
	}
	if err := parent.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	defer func() { _ = parent.Remove(temp) }() // it is gone after a success
	if err := w.create(parent, header, content, filepath.Join(filepath.Dir(name), temp)); err != nil {
		return err
	}
	if _, err := parent.Lstat(base); err == nil && w.options.BeforeReplace != nil {
		if err := w.options.BeforeReplace(parent, name); err != nil {
			return err
		}
	}
	return parent.Rename(temp, base)
}

// openDir opens a directory below the root, or that itself.
func (w *Writer) openDir(name string) (*os.Root, error) {
	if !w.options.NoFollow || name == "." {
		return w.root.OpenRoot(name)
	}
	if !filepath.IsLocal(name) {
		return nil, errors.New("the path escapes from the directory")
	}
	parent, err := w.openDir(filepath.Dir(name))
	if err != nil {
		return nil, err
	}
	defer parent.Close()
	return openChild(parent, filepath.Base(name))
}

// openChild follows no link, not even one that another process puts in place of the directory meanwhile.
func openChild(parent *os.Root, name string) (*os.Root, error) {
	named, err := parent.Lstat(name)
	if err != nil {
		return nil, err
	}
	errNoDir := fmt.Errorf("%q is a link or a file now; move it away first", name)
	if !named.IsDir() {
		return nil, errNoDir
	}
	dir, err := parent.OpenRoot(name + string(filepath.Separator) + ".") // which does not block on a pipe
	if err != nil {
		return nil, err
	}
	if opened, err := dir.Stat("."); err != nil || !os.SameFile(named, opened) {
		return nil, errors.Join(cmp.Or(err, errNoDir), dir.Close())
	}
	return dir, nil
}

// updateDir handles a directory whose name exists.
func (w *Writer) updateDir(header *tar.Header, name string) error {
	if info, err := w.root.Stat(name); err == nil && !info.IsDir() {
		return errors.New("a file has this name now; move it away first")
	}
	dir, err := w.openDir(name)
	if err != nil {
		return err
	}
	defer dir.Close()
	return w.ownDir(dir, header)
}

func (w *Writer) ownDir(dir *os.Root, header *tar.Header) error {
	if !w.options.Owners {
		return nil
	}
	f, err := dir.Open(".")
	if err != nil {
		return err
	}
	defer f.Close()
	return setOwner(f, header)
}

// create writes an entry under TempName in parent. tempPath is the same place, seen from the root.
func (w *Writer) create(parent *os.Root, header *tar.Header, content io.Reader, tempPath string) error {
	switch header.Typeflag {
	case tar.TypeDir:
		return w.createDir(parent, header)
	case tar.TypeSymlink:
		return w.createSymlink(parent, header)
	case tar.TypeLink:
		return w.root.Link(w.target(header.Linkname), tempPath)
	default:
		return w.createFile(parent, header, content)
	}
}

func (w *Writer) createDir(parent *os.Root, header *tar.Header) error {
	if err := parent.Mkdir(w.options.TempName, header.FileInfo().Mode().Perm()|0o700); err != nil || !w.options.Owners {
		return err
	}
	dir, err := openChild(parent, w.options.TempName)
	if err != nil {
		return err
	}
	defer dir.Close()
	return w.ownDir(dir, header)
}

func (w *Writer) createFile(parent *os.Root, header *tar.Header, content io.Reader) error {
	f, err := parent.OpenFile(w.options.TempName, os.O_CREATE|os.O_EXCL|os.O_WRONLY, header.FileInfo().Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	if err == nil && w.options.Owners {
		err = setOwner(f, header)
	}
	if err == nil && w.options.Sync {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return parent.Chtimes(w.options.TempName, header.ModTime, header.ModTime)
}

func (w *Writer) createSymlink(parent *os.Root, header *tar.Header) error {
	if err := parent.Symlink(header.Linkname, w.options.TempName); err != nil || !w.options.Owners {
		return err
	}
	return parent.Lchown(w.options.TempName, header.Uid, header.Gid)
}

// setOwner sets the mode last, because a change of the owner clears its setuid bit.
func setOwner(f *os.File, header *tar.Header) error {
	if err := f.Chown(header.Uid, header.Gid); err != nil {
		return err
	}
	return f.Chmod(header.FileInfo().Mode())
}
