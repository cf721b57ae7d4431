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

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/apierr"
	"shoal/internal/host/untar"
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
	// walkBelow visits all that is below a directory, and each directory before its entries.
	walkBelow(ctx context.Context, dir string, visit func(volumespec.File) error) error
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
		return selection{tree, r.Path, entries}.pack(ctx, w)
	})
}

// selection is a file or directory of a tree.
type selection struct {
	tree fileTree
	path string
	// entries are some of its parents, from the top, and then itself, which is optional for the root.
	entries []volumespec.File
}

func (s selection) isFile() bool {
	return len(s.entries) > 0 && s.entries[len(s.entries)-1].Mode.IsRegular()
}

func (s selection) pack(ctx context.Context, w io.Writer) (err error) {
	archive := tar.NewWriter(w)
	for _, f := range s.entries {
		if err := archive.WriteHeader(headerOf(f)); err != nil {
			return err
		}
	}
	if s.isFile() {
		err = s.tree.copyFile(ctx, s.path, archive)
	} else {
		err = s.tree.packBelow(ctx, s.path, archive)
	}
	if err != nil {
		return err
	}
	return archive.Close()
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
func (a *Agent) RestoreFiles(ctx context.Context, r volumerpc.FilesRequest, report volumerpc.Report) (result volumerpc.Result, _ error) {
	// This ends the call of a former leader, which uses the same temporary names.
	ctx, unlock, err := a.locks.acquire(ctx, filling, "files of "+r.Into.ID)
	if err != nil {
		return result, err
	}
	defer unlock()
	ctx, volume, release, err := a.read(ctx, r.Into)
	if err != nil {
		return result, err
	}
	defer release()
	live, err := os.OpenRoot(volume.data)
	if err != nil {
		return result, err
	}
	defer live.Close()

	var count untar.Count
	result.Trashed, err = a.withTrash(ctx, r.Trash, func(ctx context.Context, trash string) error {
		return a.withTree(ctx, r, func(ctx context.Context, tree fileTree) (err error) {
			count, err = fileRestore{live, trash, report}.run(ctx, tree, r.Path)
			return err
		})
	})
	result.Bytes = []int64{count.Bytes}
	if count.Files != 1 {
		result.Note = fmt.Sprint(count.Files, " files")
	}
	return result, err
}

// withTrash calls use with the directory of a location, which stays only if it is not empty afterwards.
// For a location without an ID, the directory is "".
func (a *Agent) withTrash(ctx context.Context, l volumespec.Location, use func(ctx context.Context, dir string) error) (hasFiles bool, _ error) {
	if l.ID == "" {
		return false, use(ctx, "")
	}
	err := a.fill(ctx, l, func(ctx context.Context, p place) error {
		err := use(ctx, p.data)
		hasFiles = !isEmpty(p.data)
		if hasFiles {
			return err
		}
		return errors.Join(err, discard(p.dir))
	})
	return hasFiles, err
}

// fileRestore writes files into a volume that is in use.
type fileRestore struct {
	live   *os.Root
	trash  string           // the directory for replaced files; may be ""
	report volumerpc.Report // may be nil
}

func (r fileRestore) run(ctx context.Context, tree fileTree, name string) (untar.Count, error) {
	files, err := r.prepare(ctx, tree, name)
	if err != nil {
		return untar.Count{}, err
	}
	options := untar.Options{Owners: true, NoFollow: true, Sync: true, TempName: restoringName}
	if r.trash != "" {
		root, err := os.OpenRoot(r.trash)
		if err != nil {
			return untar.Count{}, err
		}
		defer root.Close()
		options.BeforeReplace = fileTrash{r.live, root, untar.NewWriter(root, options)}.keep
	}
	return r.extract(ctx, files, options)
}

// prepare refuses a restore that cannot succeed. It leaves out the parents that exist, which keep their owners.
func (r fileRestore) prepare(ctx context.Context, tree fileTree, name string) (selection, error) {
	files := selection{tree: tree, path: name}
	entries, err := lookUp(ctx, tree, name)
	if name == "." {
		entries, err = tree.stat(ctx, []string{name})
	}
	if err != nil {
		return files, err
	}
	survey := &fileSurvey{live: r.live}
	for _, f := range entries {
		isPresent, err := survey.visit(f)
		if err != nil {
			return files, err
		}
		if !isPresent || f.Path == name {
			files.entries = append(files.entries, f)
		}
	}
	if !files.isFile() {
		err = tree.walkBelow(ctx, name, func(f volumespec.File) error {
			_, err := survey.visit(f)
			return err
		})
	}
	if err != nil {
		return files, err
	}
	return files, survey.checkSpace(r.trash)
}

func (r fileRestore) extract(ctx context.Context, files selection, options untar.Options) (untar.Count, error) {
	archive, in := io.Pipe()
	var reader sync.WaitGroup
	var readErr error
	reader.Go(func() {
		readErr = files.pack(ctx, &progressWriter{ctx: ctx, w: in, report: r.report})
		_ = in.Close() // it never fails
	})
	count, err := untar.Extract(archive, r.live.Name(), options)
	archive.Close()
	reader.Wait()
	if errors.Is(err, untar.ErrIncomplete) && readErr != nil {
		err = readErr
	}
	if err != nil {
		return count, err
	}
	return count, flush(r.live.Name())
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
