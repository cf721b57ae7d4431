//go:build !windows

package remote

import (
	"fmt"
	"os"
	"syscall"
)

func detached() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// privateSocketDir returns a directory that only this user can enter, or "".
// The path of a socket has about 100 bytes, which TMPDIR can exceed.
func privateSocketDir() string {
	dir := fmt.Sprint("/tmp/shoal-logins-", os.Getuid())
	_ = os.Mkdir(dir, 0o700) // whatever is there is checked below
	info, err := os.Lstat(dir)
	if err != nil {
		return ""
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	isOwn := ok && int(stat.Uid) == os.Getuid()
	isPrivate := info.IsDir() && info.Mode().Perm() == 0o700
	if !isOwn || !isPrivate {
		return ""
	}
	return dir
}
