package tasksocket

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"shoal/internal/host/helperproc"
	"shoal/node/listener"
)

// heldDir is where the sockets are bound. Tasks mount hard links, which exist only while
// a daemon runs: after a downgrade, a release without the helper would refuse to replace
// sockets that accept connections. A mount keeps working when its link is removed.
const heldDir = "held"

func socketNames() []string { return []string{clusterSocket, readOnlySocket, daemonSocket} }

// heldName is short because the path of a socket is limited to 107 bytes.
func heldName(index int) string { return filepath.Join(heldDir, strconv.Itoa(index)) }

// create returns new listening sockets in the order of socketNames. An earlier helper exits.
func create(dir string) (files []*os.File, err error) {
	if err := os.RemoveAll(filepath.Join(dir, heldDir)); err != nil {
		return nil, fmt.Errorf("remove stale task sockets: %w", err)
	}
	for i := range socketNames() {
		file, err := listen(dir, heldName(i))
		if err != nil {
			closeAll(files)
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// listen returns a listening socket whose path remains when it is closed.
func listen(dir, name string) (*os.File, error) {
	// Permissions inside containers must not open the sockets to users of the host.
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.Chown(dir, os.Geteuid(), -1), os.Chmod(dir, 0o700)); err != nil {
		return nil, fmt.Errorf("create the directory of task sockets: %w", err)
	}
	l, err := listener.ListenUnix(filepath.Join(dir, name))
	if err != nil {
		return nil, err
	}
	defer l.Close()
	socket := l.(*net.UnixListener)
	socket.SetUnlinkOnClose(false)
	return helperproc.Duplicate(socket)
}

// publish creates the links that tasks mount.
func publish(dir string) error {
	for i, name := range socketNames() {
		held, link := filepath.Join(dir, heldName(i)), filepath.Join(dir, name)
		if samePath(held, link) {
			continue
		}
		if err := errors.Join(os.RemoveAll(link), os.Link(held, link)); err != nil {
			return fmt.Errorf("publish task socket: %w", err)
		}
	}
	return nil
}

func unpublish(dir string) {
	for i, name := range socketNames() {
		link := filepath.Join(dir, name)
		if samePath(filepath.Join(dir, heldName(i)), link) {
			_ = os.Remove(link) // the helper has no log, and publish accepts an existing link
		}
	}
}

func closeAll(files []*os.File) {
	for _, file := range files {
		file.Close()
	}
}
