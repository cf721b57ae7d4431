package localfile

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"shoal/api/volumespec"
)

// Archive returns a file or directory as a tar archive that is smaller than maxBytes, in
// which it is named root. The archive has no times, so equal content gives equal bytes.
func Archive(source, root string, maxBytes int) ([]byte, error) {
	source, err := filepath.EvalSymlinks(source)
	if err != nil {
		return nil, err
	}
	tooLarge := fmt.Errorf("it exceeds %d KiB", maxBytes>>10)
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	err = filepath.Walk(source, func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if name != source && info.Name() == volumespec.RecoveryFileName { // it opens all backups
			return nil
		}
		if int64(out.Len())+info.Size() >= int64(maxBytes) {
			return tooLarge
		}
		rel, err := filepath.Rel(source, name)
		if err != nil {
			return err
		}
		return addEntry(w, name, path.Join(root, filepath.ToSlash(rel)), info)
	})
	if err == nil {
		err = w.Close()
	}
	if err == nil && out.Len() >= maxBytes {
		err = tooLarge
	}
	return out.Bytes(), err
}

func addEntry(w *tar.Writer, file, name string, info fs.FileInfo) (err error) {
	var data []byte
	h := &tar.Header{Name: name, Mode: 0o644}
	switch mode := info.Mode(); {
	case mode.IsDir():
		h.Typeflag = tar.TypeDir
	case mode&fs.ModeSymlink != 0:
		h.Typeflag = tar.TypeSymlink
		h.Linkname, err = os.Readlink(file)
	case mode.IsRegular():
		data, err = Read(file, info.Size()+1)
		h.Typeflag, h.Size = tar.TypeReg, int64(len(data))
	default:
		err = errors.New("it contains a socket, pipe or device")
	}
	if err != nil {
		return err
	}
	// Only private files keep their owner, so that checkouts of other users are equal.
	if own, err := tar.FileInfoHeader(info, ""); err == nil && info.Mode()&0o004 == 0 {
		h.Mode, h.Uid, h.Gid = int64(info.Mode().Perm()), own.Uid, own.Gid
	} else if info.Mode()&0o100 != 0 {
		h.Mode = 0o755
	}
	if err := w.WriteHeader(h); err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}
