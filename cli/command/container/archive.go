package container

import (
	"archive/tar"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"shoal/cli/build"
	"shoal/internal/untar"
)

// pack writes a file or directory as an archive whose root has this name.
func pack(w io.Writer, source, name string) error {
	out := tar.NewWriter(w)
	err := filepath.WalkDir(source, func(file string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		below, err := filepath.Rel(source, file)
		if err != nil {
			return err
		}
		return packOne(out, file, path.Join(name, filepath.ToSlash(below)), file == source)
	})
	if err != nil {
		return err
	}
	return out.Close()
}

// packOne: a link that was named is followed, others are copied as links.
func packOne(out *tar.Writer, file, name string, follow bool) error {
	info, err := os.Lstat(file)
	if err == nil && follow {
		info, err = os.Stat(file)
	}
	if err != nil {
		return err
	}
	return build.AddFile(out, file, name, info, nil)
}

// unpack writes an archive below dir, its root under this name. Nothing is
// written outside of dir, whatever the archive says: it comes from a container.
func unpack(r io.Reader, dir, name string) error {
	_, err := untar.Extract(r, dir, untar.Options{Rename: func(file string) string {
		_, below, _ := strings.Cut(file, "/")
		return path.Join(name, below)
	}})
	return err
}
