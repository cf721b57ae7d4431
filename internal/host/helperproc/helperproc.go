// Package helperproc starts this program as a helper process that inherits sockets and outlives the daemon,
// or as one that handles a single request without access to the host's files.
package helperproc

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// Start runs this program under another name in its own session, with files as
// descriptors 3 and up. It keeps a copy of the program in dir.
func Start(name, dir string, args []string, files []*os.File) (cmd *exec.Cmd, err error) {
	return StartWithEnv(name, dir, args, nil, files)
}

// StartWithEnv is Start with env as the whole environment, unless it is nil.
func StartWithEnv(name, dir string, args, env []string, files []*os.File) (cmd *exec.Cmd, err error) {
	// A running program cannot be overwritten, so a copy is preferred:
	// it lets operators stop the daemon and copy a new binary over the old one.
	link := filepath.Join(dir, name) // it gives the process its name
	defer os.Remove(link)            //nolint:errcheck // the next start replaces it
	programs := []string{self}
	if linkProgram(dir, link) == nil {
		programs = []string{link, self} // the directory may be mounted noexec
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
