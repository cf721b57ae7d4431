package volume

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"shoal/api/volumerpc"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/untar"
)

var _ volumerpc.FileAgent = (*Agent)(nil)

// restoringName is that of a file in a volume until it is complete.
const restoringName = ".shoal-restoring"

// fileTree is a snapshot or a backup. Its names are clean and relative to the root of the volume.
type fileTree interface {
	// stat returns those of the named entries that exist.
	stat(ctx context.Context, names []string) ([]volumespec.File, error)
	// list visits an entry if it exists, and the entries in it.
	list(ctx context.Context, name string, visit func(volumespec.File)) error
	// copyFile writes the content of a regular file.
	copyFile(ctx context.Context, name string, w io.Writer) error
	// packBelow adds all that is below a directory to an archive.
	packBelow(ctx context.Context, dir string, w *tar.Writer) error
}

// withTree calls use with the snapshot or the backup of a request.
func (a *Agent) withTree(ctx context.Context, r volumerpc.FilesRequest, use func(context.Context, fileTree) error) error {
	if !filepath.IsLocal(r.Path) || path.Clean(r.Path) != r.Path {
		return apierr.Invalid("path %q: expected a clean path inside the volume", r.Path)
	}
	if r.BackupID != "" {
		repo := newRepository(ctx, r.Repository)
		if err := repo.check(); err != nil {
			return err
		}
		return use(ctx, backupTree{repo: repo, id: r.BackupID})
	}
	ctx, snapshot, release, err := a.read(ctx, r.Snapshot)
	if err != nil {
		return err
	}
	defer release()
	root, err := os.OpenRoot(snapshot.data)
	if err != nil {
		return err
	}
	defer root.Close()
	return use(ctx, snapshotTree{root})
}

func errNoFile(name string) error {
	return notFound(`it has no file or directory %q; paths start at the root of the volume, `+
		`and an earlier backup or snapshot may still have it; see "shoal volume files --help"`, name)
}

// ListFiles implements volumerpc.FileAgent.
func (a *Agent) ListFiles(ctx context.Context, r volumerpc.FilesRequest) (list volumespec.FileList, _ error) {
	exists := r.Path == "."
	visit := func(f volumespec.File) {
		exists = true
		switch {
		case f.Path == r.Path && f.Mode.IsDir():
		case len(list.Files) == volumespec.MaxListedFiles:
			list.Truncated = true
		default:
			list.Files = append(list.Files, f)
		}
	}
	err := a.withTree(ctx, r, func(ctx context.Context, tree fileTree) error { return tree.list(ctx, r.Path, visit) })
	if err == nil && !exists {
		err = errNoFile(r.Path)
	}
	slices.SortFunc(list.Files, func(a, b volumespec.File) int { return strings.Compare(a.Path, b.Path) })
	return list, err
}

// ReadFiles implements volumerpc.FileAgent.
func (a *Agent) ReadFiles(ctx context.Context, r volumerpc.FilesRequest, w io.Writer) error {
	return a.withTree(ctx, r, func(ctx context.Context, tree fileTree) error {
		entries, err := lookUp(ctx, tree, r.Path)
		if err != nil {
			return err
		}
		archive := tar.NewWriter(w)
		for _, f := range entries {
			if err := archive.WriteHeader(headerOf(f)); err != nil {
				return err
			}
		}
		if isFile := len(entries) > 0 && entries[len(entries)-1].Mode.IsRegular(); isFile {
			err = tree.copyFile(ctx, r.Path, archive)
		} else {
			err = tree.packBelow(ctx, r.Path, archive)
		}
		if err != nil {
			return err
		}
		return archive.Close()
	})
}

// lookUp returns the entries from the root, without it, down to a file or directory. It follows no link.
func lookUp(ctx context.Context, tree fileTree, name string) (entries []volumespec.File, _ error) {
	var names []string
	for parent := name; parent != "."; parent = path.Dir(parent) {
		names = append(names, parent)
	}
	if len(names) == 0 {
		return nil, nil
	}
	found, err := tree.stat(ctx, names)
	if err != nil {
		return nil, err
	}
	for _, next := range slices.Backward(names) {
		i := slices.IndexFunc(found, func(f volumespec.File) bool { return f.Path == next })
		if i < 0 {
			return nil, errNoFile(name)
		}
		if mode := found[i].Mode; !mode.IsDir() && !mode.IsRegular() {
			return nil, apierr.Invalid("%q is a symbolic link or a special file; name its target, or the directory that contains it", next)
		}
		entries = append(entries, found[i])
	}
	return entries, nil
}

// headerOf describes a directory or a regular file.
func headerOf(f volumespec.File) *tar.Header {
	h := &tar.Header{Typeflag: tar.TypeReg, Name: f.Path, Mode: int64(f.Mode.Perm()), Uid: f.UID, Gid: f.GID, Size: f.Size, ModTime: f.ModTime}
	for mode, bit := range map[fs.FileMode]int64{fs.ModeSetuid: 0o4000, fs.ModeSetgid: 0o2000, fs.ModeSticky: 0o1000} {
		if f.Mode&mode != 0 {
			h.Mode |= bit
		}
	}
	if f.Mode.IsDir() {
		h.Typeflag = tar.TypeDir
	}
	return h
}

// RestoreFiles implements volumerpc.FileAgent.
func (a *Agent) RestoreFiles(ctx context.Context, r volumerpc.FilesRequest, report volumerpc.Report) (volumerpc.Result, error) {
	// This ends the call of a former leader, which uses the same temporary names.
	ctx, unlock, err := a.locks.acquire(ctx, filling, "files of "+r.Into.ID)
	if err != nil {
		return volumerpc.Result{}, err
	}
	defer unlock()
	ctx, volume, release, err := a.read(ctx, r.Into)
	if err != nil {
		return volumerpc.Result{}, err
	}
	defer release()

	archive, in := io.Pipe()
	var reader sync.WaitGroup
	var readErr error
	reader.Go(func() {
		readErr = a.ReadFiles(ctx, r, &progressWriter{ctx: ctx, w: in, report: report})
		_ = in.Close() // it never fails
	})
	count, err := untar.Extract(archive, volume.data, untar.Options{Owners: true, Sync: true, TempName: restoringName})
	archive.Close()
	reader.Wait()
	if errors.Is(err, untar.ErrIncomplete) && readErr != nil {
		err = readErr
	}
	if err == nil {
		err = flush(volume.data)
	}
	note := fmt.Sprint(count.Files, " files")
	if count.Files == 1 {
		note = ""
	}
	return volumerpc.Result{Bytes: []int64{count.Bytes}, Note: note}, err
}

// progressWriter reports what it has written, and fails once its context has ended.
type progressWriter struct {
	ctx     context.Context //nolint:containedctx // Write has no such parameter
	w       io.Writer
	report  volumerpc.Report // may be nil
	written int64
}

func (p *progressWriter) Write(data []byte) (int, error) {
	if p.ctx.Err() != nil {
		return 0, context.Cause(p.ctx)
	}
	n, err := p.w.Write(data)
	p.written += int64(n)
	if p.report != nil {
		p.report(volumespec.Progress{Bytes: p.written})
	}
	return n, err
}
