package container

import (
	"archive/tar"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"strings"

	"shoal/cli/load/build"
	"shoal/internal/host/untar"
)

// pack writes a file or directory as an archive whose root has this name.
// A link that was named is followed, and others are copied as links.
func pack(w io.Writer, source, name string) error {
	source, err := filepath.EvalSymlinks(source)
	if err != nil {
		return err
	}
	out := tar.NewWriter(w)
	err = filepath.Walk(source, func(file string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		below, err := filepath.Rel(source, file)
		if err != nil {
			return err
		}
		return build.AddFile(out, file, path.Join(name, filepath.ToSlash(below)), info, nil)
	})
	if err != nil {
		return err
	}
	return out.Close()
}

// unpack writes an archive below dir, with name in place of its root. Nothing is
// written outside of dir, whatever the archive says: it comes from a container.
func unpack(r io.Reader, root, dir, name string) error {
	_, err := untar.Extract(r, dir, untar.Options{Rename: func(file string) string {
		if root == "." || root == "/" { // the entries have no common first element
			return path.Join(name, file)
		}
		_, below, _ := strings.Cut(file, "/")
		return path.Join(name, below)
	}})
	return err
}
