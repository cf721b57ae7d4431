package gitsync

import (
	"cmp"
	"os"
	"path"
	"slices"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/filemode"
	"github.com/go-git/go-git/v5/plumbing/object"
	"github.com/go-git/go-git/v5/storage/memory"
)

// pageBytes is the least that a file takes in a tmpfs.
const pageBytes = 4096

// treeWriter writes a commit within a limit. What it leaves out exists without permissions, so that reading it
// fails, and no stack takes it for an optional file that is missing. No name or link can lead it out of its root.
type treeWriter struct {
	objects  *memory.Storage
	root     *os.Root
	sizes    map[plumbing.Hash]int64 // of trees
	maxBytes int64
	omitted  omissions
}

// omissions are the paths of a commit that its checkout lacks.
type omissions struct{ tooLarge, submodules []string }

func writeTree(objects *memory.Storage, tree plumbing.Hash, dir string, maxBytes int64) (omissions, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return omissions{}, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return omissions{}, err
	}
	defer root.Close()
	w := &treeWriter{objects: objects, root: root, sizes: map[plumbing.Hash]int64{}, maxBytes: maxBytes}
	entries, fits := w.entries(tree, maxBytes)
	if !fits {
		return omissions{}, errTooLarge
	}
	_, err = w.writeEntries(".", entries, maxBytes)
	return w.omitted, err
}

// entries returns those of a tree, if there is room for at least their names.
func (w *treeWriter) entries(hash plumbing.Hash, room int64) (_ []object.TreeEntry, fits bool) {
	tree, err := object.GetTree(w.objects, hash)
	if err != nil || int64(len(tree.Entries))*pageBytes > room {
		return nil, false
	}
	return tree.Entries, true
}

// sizeOf saturates, because a few trees can repeat each other without end.
func (w *treeWriter) sizeOf(e object.TreeEntry) int64 {
	if e.Mode != filemode.Dir {
		size, _ := w.objects.EncodedObjectSize(e.Hash) // 0 if it was dropped
		return (size/pageBytes + 1) * pageBytes
	}
	if _, isKnown := w.sizes[e.Hash]; !isKnown {
		total := int64(pageBytes)
		entries, _ := w.entries(e.Hash, w.maxBytes)
		for _, child := range entries {
			total = min(total+w.sizeOf(child), w.maxBytes)
		}
		w.sizes[e.Hash] = total
	}
	return w.sizes[e.Hash]
}

// writeEntries begins with the smallest, and gives each an equal share of the room that is left.
func (w *treeWriter) writeEntries(dir string, entries []object.TreeEntry, room int64) (used int64, _ error) {
	slices.SortStableFunc(entries, func(a, b object.TreeEntry) int { return cmp.Compare(w.sizeOf(a), w.sizeOf(b)) })
	for i, e := range entries {
		size, err := w.write(path.Join(dir, e.Name), e, (room-used)/int64(len(entries)-i))
		if err != nil {
			return 0, err
		}
		used += size
	}
	return used, nil
}

func (w *treeWriter) write(name string, e object.TreeEntry, room int64) (used int64, _ error) {
	switch blob := w.objects.Blobs[e.Hash]; {
	case e.Mode == filemode.Submodule:
		w.omitted.submodules = append(w.omitted.submodules, name)
		return 0, nil
	case e.Mode == filemode.Dir:
		return w.writeDir(name, e.Hash, room)
	case blob == nil || w.sizeOf(e) > room:
		w.omitted.tooLarge = append(w.omitted.tooLarge, name)
		return pageBytes, w.root.WriteFile(name, nil, 0)
	default:
		return w.sizeOf(e), w.writeFile(name, e.Mode, blob)
	}
}

func (w *treeWriter) writeDir(name string, tree plumbing.Hash, room int64) (used int64, _ error) {
	entries, fits := w.entries(tree, room-pageBytes)
	if !fits {
		w.omitted.tooLarge = append(w.omitted.tooLarge, name)
		return pageBytes, w.root.Mkdir(name, 0)
	}
	if err := w.root.Mkdir(name, 0o755); err != nil {
		return 0, err
	}
	used, err := w.writeEntries(name, entries, room-pageBytes)
	return used + pageBytes, err
}

func (w *treeWriter) writeFile(name string, mode filemode.FileMode, blob plumbing.EncodedObject) error {
	content, err := contentOf(blob)
	switch {
	case err != nil:
		return err
	case mode == filemode.Symlink:
		return w.root.Symlink(string(content), name)
	case mode == filemode.Executable:
		return w.root.WriteFile(name, content, 0o755)
	}
	return w.root.WriteFile(name, content, 0o644)
}
