package ingress

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"shoal/internal/id"
)

const bufferDir = "ingress-buffers"

// tempFilesIn returns a function that creates files without names, also after the process has dropped its privileges.
// Only root can look up the path, so no other user reaches the directory.
func tempFilesIn(path string) (func() (*os.File, error), error) {
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return nil, err
	}
	if err := os.Chmod(path, 0o733|os.ModeSticky); err != nil {
		return nil, err
	}
	dir, err := unix.Open(path, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return func() (*os.File, error) {
		name := id.New()
		fd, err := unix.Openat(dir, name, unix.O_RDWR|unix.O_CREAT|unix.O_EXCL|unix.O_CLOEXEC, 0o600)
		if err != nil {
			return nil, os.NewSyscallError("openat", err)
		}
		file := os.NewFile(uintptr(fd), name)
		if err := unix.Unlinkat(dir, name, 0); err != nil {
			return nil, errors.Join(os.NewSyscallError("unlinkat", err), file.Close())
		}
		return file, nil
	}, nil
}
