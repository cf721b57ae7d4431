package volume

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"

	"shoal/internal/host/durable"
	"shoal/internal/host/untar"
)

// fileTrash copies the files that a restore replaces to another directory, under the same names.
type fileTrash struct {
	live, root *os.Root
	out        *untar.Writer
}

// keep is untar.Options.BeforeReplace. It skips a file that has the content of its replacement.
func (t fileTrash) keep(dir *os.Root, name string) error {
	old := entry{dir, path.Base(name)}
	f, err := snapshotTree{dir}.lstat(old.name)
	if err != nil {
		return err
	}
	hasData := f.Mode.IsRegular() || f.Mode.Type() == fs.ModeSymlink
	if !hasData || old.equals(entry{dir, restoringName}) {
		return nil
	}
	if err := t.addParents(name); err != nil {
		return fmt.Errorf("copy its directory to the trash: %w", err)
	}
	f.Path = t.freeName(name, old)
	if f.Path == "" {
		return nil
	}
	if err := t.add(headerOf(f), old, f.Mode); err != nil {
		return fmt.Errorf("copy it to the trash: %w", err)
	}
	return t.syncParent(name)
}

// syncParent keeps a power failure from undoing the copy of a file, but not its replacement.
func (t fileTrash) syncParent(name string) error {
	return durable.SyncDir(filepath.Join(t.root.Name(), path.Dir(name)))
}

// addParents gives them the owners and modes of the live ones, which may be what protects a file.
func (t fileTrash) addParents(name string) error {
	var missing []string
	for dir := path.Dir(name); dir != "." && !(entry{t.root, dir}).exists(); dir = path.Dir(dir) {
		missing = append(missing, dir)
	}
	for _, dir := range slices.Backward(missing) {
		f, err := snapshotTree{t.live}.lstat(dir)
		if err != nil {
			return err
		}
		if err := t.out.Write(headerOf(f), nil); err != nil {
			return err
		}
		if err := t.syncParent(dir); err != nil {
			return err
		}
	}
	return nil
}

// freeName returns "" if an earlier attempt has kept the file. If that has kept another version, the name gets a number.
func (t fileTrash) freeName(name string, old entry) string {
	kept := entry{t.root, name}
	for version := 2; kept.exists(); version++ {
		if kept.equals(old) {
			return ""
		}
		kept.name = fmt.Sprint(name, ".~", version, "~")
	}
	return kept.name
}

func (t fileTrash) add(header *tar.Header, old entry, mode fs.FileMode) (err error) {
	if mode.Type() == fs.ModeSymlink {
		header.Typeflag = tar.TypeSymlink
		if header.Linkname, err = old.dir.Readlink(old.name); err != nil {
			return err
		}
		return t.out.Write(header, nil)
	}
	content, err := old.open()
	if err != nil {
		return err
	}
	defer content.Close()
	return t.out.Write(header, content)
}

// entry is a name below a directory.
type entry struct {
	dir  *os.Root
	name string
}

func (e entry) exists() bool {
	_, err := e.dir.Lstat(e.name)
	return err == nil
}

// open fails for all but a regular file, also if a task puts a link or a pipe in its place meanwhile.
func (e entry) open() (*os.File, error) {
	named, err := e.dir.Lstat(e.name)
	if err != nil {
		return nil, err
	}
	if !named.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}
	f, err := e.dir.OpenFile(e.name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if opened, err := f.Stat(); err != nil || !os.SameFile(named, opened) {
		return nil, errors.Join(errors.New("it was replaced during the restore"), err, f.Close())
	}
	return f, nil
}

// equals compares two links or two files. It is false if one cannot be read.
func (e entry) equals(other entry) bool {
	if target, err := e.dir.Readlink(e.name); err == nil {
		otherTarget, err := other.dir.Readlink(other.name)
		return err == nil && target == otherTarget
	}
	first, err := e.open()
	if err != nil {
		return false
	}
	defer first.Close()
	second, err := other.open()
	if err != nil {
		return false
	}
	defer second.Close()
	return haveSameContent(first, second)
}

func haveSameContent(first, second io.Reader) bool {
	var a, b [32 << 10]byte
	for {
		n, errFirst := io.ReadFull(first, a[:])
		m, errSecond := io.ReadFull(second, b[:])
		if !bytes.Equal(a[:n], b[:m]) {
			return false
		}
		if errFirst != nil || errSecond != nil {
			return isEnd(errFirst) && isEnd(errSecond)
		}
	}
}

func isEnd(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }
