package volume

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
)

// snapshotTree is the fileTree of a snapshot.
type snapshotTree struct{ root *os.Root }

func (t snapshotTree) lstat(name string) (volumespec.File, error) {
	info, err := t.root.Lstat(name)
	if err != nil {
		return volumespec.File{}, err
	}
	f := volumespec.File{Path: name, Mode: info.Mode(), ModTime: info.ModTime()}
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		f.UID = int(stat.Uid)
		f.GID = int(stat.Gid)
	}
	if f.Mode.IsRegular() {
		f.Size = info.Size()
	}
	return f, nil
}

// stat leaves out what is behind a link, as restic does.
func (t snapshotTree) stat(_ context.Context, names []string) (found []volumespec.File, _ error) {
	for _, name := range names {
		f, exists, err := t.find(name)
		if err != nil {
			return nil, err
		}
		if exists {
			found = append(found, f)
		}
	}
	return found, nil
}

func (t snapshotTree) find(name string) (f volumespec.File, exists bool, err error) {
	if name != "." {
		if parent, _, err := t.find(path.Dir(name)); !parent.Mode.IsDir() {
			return f, false, err
		}
	}
	f, err = t.lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return f, false, nil
	}
	return f, err == nil, err
}

func (t snapshotTree) list(ctx context.Context, name string, visit func(volumespec.File)) error {
	f, exists, err := t.find(name)
	if !exists {
		return err
	}
	visit(f)
	if !f.Mode.IsDir() {
		return nil
	}
	return t.eachChild(ctx, name, func(child volumespec.File) error {
		visit(child)
		return nil
	})
}

// eachChild does not use io/fs, which refuses names that are not UTF-8.
func (t snapshotTree) eachChild(ctx context.Context, name string, visit func(volumespec.File) error) error {
	dir, err := t.root.Open(name)
	if err != nil {
		return err
	}
	names, err := dir.Readdirnames(0)
	if err := errors.Join(err, dir.Close()); err != nil {
		return err
	}
	slices.Sort(names)
	for _, child := range names {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		f, err := t.lstat(path.Join(name, child))
		if err == nil {
			err = visit(f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t snapshotTree) copyFile(_ context.Context, name string, w io.Writer) error {
	f, err := t.root.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}

func (t snapshotTree) packBelow(ctx context.Context, dir string, w *tar.Writer) error {
	return t.eachChild(ctx, dir, func(f volumespec.File) error { return t.pack(ctx, f, w) })
}

func (t snapshotTree) pack(ctx context.Context, f volumespec.File, w *tar.Writer) (err error) {
	header := headerOf(f)
	switch f.Mode.Type() {
	case fs.ModeSymlink:
		header.Typeflag = tar.TypeSymlink
		if header.Linkname, err = t.root.Readlink(f.Path); err != nil {
			return err
		}
		return w.WriteHeader(header)
	case fs.ModeDir:
		if err := w.WriteHeader(header); err != nil {
			return err
		}
		return t.packBelow(ctx, f.Path, w)
	case 0:
		if err := w.WriteHeader(header); err != nil {
			return err
		}
		return t.copyFile(ctx, f.Path, w)
	default:
		return nil // a device, a pipe or a socket has no data
	}
}

// backupTree is the fileTree of a backup, which has the volume as its directory dataDir.
type backupTree struct {
	repo repository
	id   string
}

func backupPath(name string) string { return path.Join("/", dataDir, name) }

// volumePath is the reverse of backupPath. It returns "" for the root, and for what is not below it.
func volumePath(stored string) string {
	name, isBelow := strings.CutPrefix(path.Join("/", stored), backupPath(".")+"/")
	if !isBelow {
		return ""
	}
	return name
}

// ls visits the named entries and those in them.
func (t backupTree) ls(ctx context.Context, names []string, visit func(volumespec.File), options ...string) error {
	args := slices.Concat([]string{"ls", "--no-lock", "--json"}, options, []string{"--", t.id})
	for _, name := range names {
		args = append(args, backupPath(name))
	}
	return t.repo.stream(ctx, func(out io.Reader) error {
		for decoder := json.NewDecoder(out); ; {
			var node struct { // the first line describes the backup, and has no Path
				Path     string
				Mode     fs.FileMode
				UID, GID int
				Size     int64
				MTime    time.Time
			}
			if err := decoder.Decode(&node); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			if name := volumePath(node.Path); name != "" {
				visit(volumespec.File{Path: name, Mode: node.Mode, UID: node.UID, GID: node.GID, Size: node.Size, ModTime: node.MTime})
			}
		}
	}, args...)
}

func (t backupTree) stat(ctx context.Context, names []string) (found []volumespec.File, _ error) {
	err := t.ls(ctx, names, func(f volumespec.File) {
		if slices.Contains(names, f.Path) {
			found = append(found, f)
		}
	})
	return found, err
}

func (t backupTree) list(ctx context.Context, name string, visit func(volumespec.File)) error {
	return t.ls(ctx, []string{name}, func(f volumespec.File) {
		if f.Path == name || path.Dir(f.Path) == name {
			visit(f)
		}
	})
}

func (t backupTree) dump(ctx context.Context, name string, read func(io.Reader) error) error {
	return t.repo.stream(ctx, read, "dump", "--no-lock", "--", t.id, backupPath(name))
}

func (t backupTree) copyFile(ctx context.Context, name string, w io.Writer) error {
	return t.dump(ctx, name, func(content io.Reader) error { return pump(w, content) })
}

// packBelow counts the files first, because restic dump ends without an error at an unreadable directory.
func (t backupTree) packBelow(ctx context.Context, dir string, w *tar.Writer) error {
	var listed, packed int
	isSpecial := map[string]bool{} // restic dumps a pipe or a device in dir as an empty file
	err := t.ls(ctx, []string{dir}, func(f volumespec.File) {
		if f.Mode.IsRegular() {
			listed++
		} else if path.Dir(f.Path) == dir && f.Mode&(fs.ModeDir|fs.ModeSymlink) == 0 {
			isSpecial[f.Path] = true
		}
	}, "--recursive")
	if err != nil {
		return err
	}
	err = t.dump(ctx, dir, func(out io.Reader) (err error) {
		packed, err = repack(tar.NewReader(out), w, isSpecial)
		return err
	})
	if err == nil && packed != listed {
		return apierr.Precondition(`restic has returned %d of its %d files; examine the repository with "restic check"`, packed, listed)
	}
	return err
}

// repack copies an archive of restic with the names that its entries have in the volume.
func repack(in *tar.Reader, out *tar.Writer, skip map[string]bool) (files int, _ error) {
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return files, err
		}
		header := &tar.Header{
			Typeflag: h.Typeflag, Name: volumePath(h.Name), Linkname: h.Linkname,
			Mode: h.Mode, Uid: h.Uid, Gid: h.Gid, Size: h.Size, ModTime: h.ModTime,
		}
		if header.Name == "" || skip[header.Name] {
			continue
		}
		if err := out.WriteHeader(header); err != nil {
			return files, err
		}
		if _, err := io.Copy(out, in); err != nil { //nolint:gosec // it is not compressed
			return files, err
		}
		if h.Typeflag == tar.TypeReg {
			files++
		}
	}
}
