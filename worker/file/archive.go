package file

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"shoal/api/runspec"
)

// extract unpacks an archive into a new directory, and returns the path of its root entry.
func extract(dir string, archive []byte) (string, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	root, err := os.OpenRoot(dir) // no entry can be written outside it
	if err != nil {
		return "", err
	}
	defer root.Close()
	r, room := tar.NewReader(bytes.NewReader(archive)), int64(len(archive))
	for {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return "", fmt.Errorf("read the copy of a bind mount: %w", err)
		}
		if room -= h.Size; room < 0 {
			return "", errors.New("the copy of a bind mount contains a sparse file")
		}
		if err := extractEntry(root, h, r); err != nil {
			return "", err
		}
	}
	// The engine would resolve a link on the host.
	if info, err := root.Lstat(runspec.ArchiveRoot); err != nil || info.Mode()&os.ModeSymlink != 0 {
		return "", fmt.Errorf("the copy of a bind mount has no file or directory %q", runspec.ArchiveRoot)
	}
	return filepath.Join(dir, runspec.ArchiveRoot), nil
}

func extractEntry(root *os.Root, h *tar.Header, r io.Reader) (err error) {
	switch h.Typeflag {
	case tar.TypeSymlink:
		return root.Symlink(h.Linkname, h.Name)
	case tar.TypeDir:
		err = root.Mkdir(h.Name, 0o700)
	case tar.TypeReg:
		var data []byte
		if data, err = io.ReadAll(r); err == nil {
			err = root.WriteFile(h.Name, data, 0o600)
		}
	default:
		err = fmt.Errorf("%s in the copy of a bind mount is not a file, directory or link", h.Name)
	}
	if err != nil {
		return err
	}
	return errors.Join(root.Chown(h.Name, h.Uid, h.Gid), root.Chmod(h.Name, h.FileInfo().Mode().Perm()))
}
