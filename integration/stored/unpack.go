package stored

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/klauspost/compress/zstd"
)

// unpack keeps modes and the times of files, which are part of some formats, but not owners.
func unpack(archive io.Reader, dir string) error {
	plain, err := zstd.NewReader(archive, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer plain.Close()
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	entries := tar.NewReader(plain)
	for {
		h, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := unpackEntry(root, h, entries); err != nil {
			return err
		}
	}
}

func unpackEntry(root *os.Root, h *tar.Header, content io.Reader) error {
	mode := h.FileInfo().Mode().Perm()
	switch h.Typeflag {
	case tar.TypeSymlink:
		return root.Symlink(h.Linkname, h.Name)
	case tar.TypeDir:
		return errors.Join(root.MkdirAll(h.Name, mode), root.Chmod(h.Name, mode))
	case tar.TypeReg:
		data, err := io.ReadAll(content)
		if err != nil {
			return err
		}
		return errors.Join(root.WriteFile(h.Name, data, mode), root.Chmod(h.Name, mode), root.Chtimes(h.Name, h.ModTime, h.ModTime))
	}
	return fmt.Errorf("%s has the unsupported type %q", h.Name, h.Typeflag)
}
