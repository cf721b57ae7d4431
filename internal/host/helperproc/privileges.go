package helperproc

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// nobody is the user and group ID that owns no files.
const nobody = 65534

// DropPrivileges makes this process run as nobody if it is root, without groups or capabilities, and hides its memory
// from that user. A helper calls it itself: if it were started as nobody, that user could trace it until this call.
func DropPrivileges() error {
	if os.Geteuid() == 0 {
		err := errors.Join(syscall.Setgroups(nil), syscall.Setgid(nobody), syscall.Setuid(nobody))
		if err != nil {
			return fmt.Errorf("switch to user %d: %w", nobody, err)
		}
	}
	var caps [2]unix.CapUserData
	if err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &caps[0]); err != nil {
		return fmt.Errorf("read capabilities: %w", err)
	}
	if caps[0].Permitted|caps[1].Permitted != 0 {
		return errors.New("cannot drop capabilities: run the daemon as root, without SecureBits")
	}
	return unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0)
}

// startWithoutNewPrivileges starts cmd with no_new_privs, which all its threads inherit. A running program that
// was built with cgo cannot set it for all threads.
func startWithoutNewPrivileges(cmd *exec.Cmd) error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // the flag cannot be cleared, so the thread must end with this goroutine
		if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
			started <- fmt.Errorf("set no_new_privs: %w", err)
			return
		}
		started <- cmd.Start()
	}()
	return <-started
}
