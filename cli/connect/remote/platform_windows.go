package remote

import "syscall"

func detached() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// privateSocketDir returns "", because ssh on Windows cannot share logins.
func privateSocketDir() string { return "" }
