package helperproc

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"shoal/internal/host/hostinfo"
)

const (
	self       = "/proc/self/exe"
	copyPrefix = "program-"
	// identityBytes covers the ELF headers and the build ID, which is a hash of the whole program.
	identityBytes = 64 << 10
)

// linkProgram creates a hard link to the one copy of this program in dir, which all helpers share
// with their pages. It deletes the copies of other versions; their processes keep running.
func linkProgram(dir, link string) error {
	lock, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		return err
	}
	defer unix.Flock(int(lock.Fd()), unix.LOCK_UN) //nolint:errcheck // a child that is starting may share the descriptor
	name, err := copyName()
	if err != nil {
		return err
	}
	entries, _ := lock.Readdirnames(0) // at worst, an old copy stays
	for _, entry := range entries {
		isOutdated := strings.HasPrefix(entry, copyPrefix) && entry != name
		if isOutdated || entry == filepath.Base(link) {
			_ = os.Remove(filepath.Join(dir, entry))
		}
	}
	program := filepath.Join(dir, name)
	if _, err := os.Stat(program); errors.Is(err, fs.ErrNotExist) {
		if err := copyProgram(program); err != nil {
			return errors.Join(err, os.Remove(program+".partial"))
		}
	}
	return os.Link(program, link)
}

// copyName names the build and the boot. The copy is not flushed, so a power failure can damage it.
func copyName() (string, error) {
	program, err := os.Open(self)
	if err != nil {
		return "", err
	}
	defer program.Close()
	info, err := program.Stat()
	if err != nil {
		return "", err
	}
	identity := sha256.New()
	fmt.Fprintln(identity, hostinfo.BootID(), info.Size())
	if _, err := io.Copy(identity, io.LimitReader(program, identityBytes)); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s%.8x", copyPrefix, identity.Sum(nil)), nil
}

func copyProgram(to string) error {
	src, err := os.Open(self)
	if err != nil {
		return err
	}
	defer src.Close()
	// A child that inherited the open file would make it impossible to execute.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	dst, err := os.OpenFile(to+".partial", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o700)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	if err := errors.Join(err, dst.Close()); err != nil {
		return err
	}
	return os.Rename(dst.Name(), to)
}
