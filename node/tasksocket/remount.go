package tasksocket

import (
	"errors"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// remount makes target in the mount namespace of a process refer to the socket at
// source. A bind mount keeps the inode that it was created with, so it leads
// nowhere if the daemon has restarted without a helper process.
func remount(pid int, source, target string, readOnly bool) error {
	want, err := os.Stat(source)
	if err != nil {
		return err
	}
	namespace, err := os.Open(fmt.Sprintf("/proc/%d/ns/mnt", pid))
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, unix.ESRCH) {
		return nil // the container has exited
	} else if err != nil {
		return err
	}
	defer namespace.Close()
	tree, treeErr := unix.OpenTree(unix.AT_FDCWD, source, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if treeErr == nil {
		defer func() { _ = unix.Close(tree) }() // nothing was written
	}
	return inMountNamespace(namespace, func() error {
		have, err := os.Lstat(target)
		switch {
		case err != nil || os.SameFile(have, want):
			return nil // up to date, or the task has moved it
		case treeErr != nil:
			return fmt.Errorf("open_tree (requires Linux 5.2): %w", treeErr)
		case have.Mode().Type() == os.ModeSocket:
			// The kernel cannot mount over a deleted file.
			// A socket that is not a mount is the task's own, or the host has created it again in a mounted directory.
			err := unix.Unmount(target, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW)
			isUnmounted := errors.Is(err, unix.EINVAL)
			if isUnmounted && !readOnly {
				return nil
			} else if err != nil && !isUnmounted {
				return fmt.Errorf("unmount: %w", err)
			}
		case !have.Mode().IsRegular():
			return nil
		}
		return attach(tree, target, readOnly)
	})
}

// attach mounts a detached mount at target.
func attach(tree int, target string, readOnly bool) error {
	if err := unix.MoveMount(tree, "", unix.AT_FDCWD, target, unix.MOVE_MOUNT_F_EMPTY_PATH); err != nil {
		return fmt.Errorf("move_mount: %w", err)
	}
	if !readOnly {
		return nil
	}
	// Otherwise one task could change the permissions of the socket for all. The
	// mount is addressed by descriptor because the task controls its own paths.
	attr := &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}
	if err := unix.MountSetattr(tree, "", unix.AT_EMPTY_PATH, attr); err != nil && !errors.Is(err, unix.ENOSYS) { // before Linux 5.12
		return fmt.Errorf("mount_setattr: %w", err)
	}
	return nil
}

// inMountNamespace calls f on a thread that enters a namespace and exits afterwards.
func inMountNamespace(namespace *os.File, f func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == unix.Getpid() {
			// The main thread cannot exit, and /proc/self describes it. Holding it
			// forces the next goroutine onto another thread.
			defer runtime.UnlockOSThread()
			done <- inMountNamespace(namespace, f)
			return
		}
		err := unix.Unshare(unix.CLONE_FS)
		if err == nil {
			err = unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNS)
		}
		if err != nil {
			done <- fmt.Errorf("enter the container's mount namespace: %w", err)
			return
		}
		done <- f()
	}()
	return <-done
}
