// Package helperproc starts this program as a helper process that inherits sockets and outlives the daemon.
package helperproc

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// Start runs this program under another name in its own session, with files as
// descriptors 3 and up. It uses dir for a temporary file.
func Start(name, dir string, args []string, files []*os.File) (cmd *exec.Cmd, err error) {
	return StartWithEnv(name, dir, args, nil, files)
}

// StartWithEnv is Start with env as the whole environment, unless it is nil.
func StartWithEnv(name, dir string, args, env []string, files []*os.File) (cmd *exec.Cmd, err error) {
	// A running program cannot be overwritten, so an unlinked copy is preferred:
	// it lets operators stop the daemon and copy a new binary over the old one.
	const self = "/proc/self/exe"
	copied := filepath.Join(dir, name)
	defer os.Remove(copied) //nolint:errcheck // the next start replaces it
	programs := []string{self}
	if copyProgram(self, copied) == nil {
		programs = []string{copied, self} // the directory may be mounted noexec
	}
	for _, program := range programs {
		cmd = &exec.Cmd{
			Path: program, Args: append([]string{name}, args...), Dir: "/", Env: env,
			ExtraFiles: files, SysProcAttr: &syscall.SysProcAttr{Setsid: true},
		}
		if err = startWithoutNewPrivileges(cmd); err == nil {
			break
		}
	}
	return cmd, err
}

func copyProgram(from, to string) error {
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	// A child that inherited the open file would make it impossible to execute.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	dst, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o700)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	return errors.Join(err, dst.Close())
}

// Duplicate returns a socket as a file. A file from the socket's File method
// would switch the socket to blocking mode when it is passed to a child.
func Duplicate(c syscall.Conn) (file *os.File, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, err
	}
	var dup int
	controlErr := raw.Control(func(fd uintptr) { dup, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	if err := errors.Join(controlErr, err); err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(dup), "socket"), nil
}
