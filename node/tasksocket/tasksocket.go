// Package tasksocket serves the node's API to tasks that mount the Docker socket,
// so that they see the cluster as they would on Swarm.
//
// Tasks with the same access share one socket, which is created on first use.
package tasksocket

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"shoal/node/listener"
)

// The file names of the sockets. Running containers refer to them across upgrades.
const (
	clusterSocket  = "cluster.sock"   // replaces the engine's socket
	readOnlySocket = "read-only.sock" // replaces either socket
	daemonSocket   = "daemon.sock"    // replaces the daemon's socket
)

// Config is what a Server needs. All fields are required.
type Config struct {
	Socket       string             // the daemon's socket; the task sockets are beside it
	EngineSocket string             // the Docker Engine's socket
	API          http.Handler       // authenticates its callers
	Configure    func(*http.Server) // adjusts the server of each socket
	Log          *slog.Logger
}

// Server implements executor.Sockets. It is safe for concurrent use.
type Server struct {
	cfg     Config
	dir     string
	ctx     context.Context // cancelled by Close
	cancel  context.CancelFunc
	servers sync.WaitGroup

	mu      sync.Mutex
	serving map[string]bool // by file name
}

// New returns a server that has no sockets yet.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, dir: cfg.Socket + ".tasks", serving: map[string]bool{}}
	if abs, err := filepath.Abs(s.dir); err == nil {
		s.dir = abs
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close stops serving.
func (s *Server) Close() {
	s.cancel()
	s.servers.Wait()
}

// Substitute returns the socket to mount in place of source, or "" if source is
// neither the engine's socket nor the daemon's.
func (s *Server) Substitute(source string, readOnly bool) (string, error) {
	name := clusterSocket
	switch {
	case samePath(source, s.cfg.Socket):
		name = daemonSocket
	case !slices.ContainsFunc([]string{"/var/run/docker.sock", "/run/docker.sock", s.cfg.EngineSocket},
		func(socket string) bool { return samePath(source, socket) }):
		return "", nil
	}
	if readOnly {
		name = readOnlySocket
	}
	return filepath.Join(s.dir, name), s.serve(name)
}

// samePath reports whether two paths name the same file, also through links.
func samePath(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return filepath.Clean(a) == filepath.Clean(b) || errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// Reconnect mounts the current socket at target in the container of a process,
// if source is one of this server's sockets.
func (s *Server) Reconnect(pid int, source, target string) error {
	name := filepath.Base(source)
	if !samePath(filepath.Dir(source), s.dir) || !slices.Contains([]string{clusterSocket, readOnlySocket, daemonSocket}, name) {
		return nil
	}
	if err := s.serve(name); err != nil {
		return err
	}
	return remount(pid, source, target, name == readOnlySocket)
}

// serve starts serving a socket, unless it is served already.
func (s *Server) serve(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.serving[name] {
		return nil
	}
	// Permissions inside containers must not open the sockets to users of the host.
	if err := errors.Join(os.MkdirAll(s.dir, 0o700), os.Chown(s.dir, os.Geteuid(), -1), os.Chmod(s.dir, 0o700)); err != nil {
		return fmt.Errorf("create the directory of task sockets: %w", err)
	}
	path := filepath.Join(s.dir, name)
	l, err := listener.ListenUnix(path)
	if err != nil {
		return err
	}
	handler := s.cfg.API
	switch name {
	case readOnlySocket:
		handler, err = readOnly(handler), os.Chmod(path, 0o666)
	case clusterSocket:
		handler, err = withoutSecrets(handler), copyPermissions(s.cfg.EngineSocket, path)
	default:
		err = copyPermissions(s.cfg.Socket, path)
	}
	if err != nil {
		return fmt.Errorf("set the permissions of %s: %w", path, errors.Join(err, l.Close()))
	}
	s.serving[name] = true
	s.servers.Go(func() {
		if err := listener.Serve(s.ctx, l, handler, s.cfg.Configure); s.ctx.Err() == nil {
			s.cfg.Log.Error("task socket failed", "socket", path, "error", err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.serving, name)
	})
	return nil
}

// copyPermissions admits the same users as the original socket, such as a task
// that was added to the docker group.
func copyPermissions(from, to string) error {
	var info unix.Stat_t
	if err := unix.Stat(from, &info); err != nil {
		return &os.PathError{Op: "stat", Path: from, Err: err}
	}
	return errors.Join(os.Chown(to, int(info.Uid), int(info.Gid)), os.Chmod(to, os.FileMode(info.Mode).Perm()))
}
