// Package tasksocket serves the node's API to tasks that mount the Docker socket,
// so that they see the cluster as they would on Swarm, and to the tasks of Git sources.
//
// Tasks with the same access share one socket. The sockets are created on first use,
// and a helper process keeps them open while the daemon restarts.
package tasksocket

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/backoff"
)

// The file names of the sockets. Running containers refer to them across upgrades.
const (
	clusterSocket  = "cluster.sock"   // replaces the engine's socket
	readOnlySocket = "read-only.sock" // replaces either socket
	daemonSocket   = "daemon.sock"    // replaces the daemon's socket
)

// Config is what a Server needs. Socket, EngineSocket, API and Log are required.
type Config struct {
	Socket       string             // the daemon's socket; the task sockets are beside it
	EngineSocket string             // the Docker Engine's socket
	API          http.Handler       // authenticates its callers
	TokenAPI     http.Handler       // identifies callers by their tokens only; required for TokenSocket
	Configure    func(*http.Server) // adjusts the server of each socket
	Log          *slog.Logger
	// AwaitReady delays the first request until API can respond or the context ends.
	AwaitReady func(context.Context)
	// HelperDir enables the helper process, which runs while this directory exists.
	// The program must call RunHelper.
	HelperDir string
}

// Server implements executor.Sockets. It is safe for concurrent use.
type Server struct {
	cfg    Config
	dir    string
	ctx    context.Context // cancelled by Drain
	cancel context.CancelFunc

	mu    sync.Mutex
	open  *sockets // nil until a task needs one
	token *sockets // nil until a task needs TokenSocket
}

// sockets are the listening sockets and the goroutines that use them.
type sockets struct {
	files                       []*os.File      // in the order of socketNames
	permitted                   map[string]bool // the names whose permissions are set
	stopServers, stopSupervisor context.CancelFunc
	servers, supervisor         sync.WaitGroup
}

// New returns a server that has no sockets yet.
func New(cfg Config) *Server {
	if cfg.AwaitReady == nil {
		cfg.AwaitReady = func(context.Context) {}
	}
	if cfg.Configure == nil {
		cfg.Configure = func(*http.Server) {}
	}
	s := &Server{cfg: cfg, dir: cfg.Socket + ".tasks"}
	if abs, err := filepath.Abs(s.dir); err == nil {
		s.dir = abs
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Resume takes over the sockets of the previous daemon, with the connections that wait
// on them. Call it first. If the sockets are lost, Reconnect mounts new ones.
func (s *Server) Resume() {
	if s.cfg.HelperDir == "" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	helper, files, err := adopt(s.dir)
	if err == nil {
		s.open = s.start(helper, files)
	} else if !errors.Is(err, os.ErrNotExist) {
		s.cfg.Log.Warn("failed to take over the task sockets; running tasks will get new ones", "error", err)
	}
}

// Drain completes the requests in progress, and leaves new ones to the next daemon.
// Tasks can still be started.
func (s *Server) Drain() {
	s.mu.Lock()
	s.cancel()
	inUse := s.inUse()
	s.mu.Unlock()
	for _, open := range inUse {
		open.servers.Wait()
	}
}

// Close stops serving. The helper process keeps running.
func (s *Server) Close() {
	s.Drain()
	s.release()
}

// Remove deletes the sockets, which ends the helper process. A later task gets new ones.
func (s *Server) Remove() error {
	s.release()
	if err := os.RemoveAll(s.dir); err != nil {
		return fmt.Errorf("remove the task sockets: %w", err)
	}
	return nil
}

func (s *Server) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, open := range s.inUse() {
		open.stopServers()
		open.stopSupervisor()
		open.servers.Wait()
		open.supervisor.Wait()
		closeAll(open.files)
	}
	unpublish(s.dir) // the helper may not do it before the next daemon starts
	s.open = nil
	s.token = nil
}

// inUse requires s.mu.
func (s *Server) inUse() []*sockets {
	return slices.DeleteFunc([]*sockets{s.open, s.token}, func(open *sockets) bool { return open == nil })
}

// Substitute returns the socket to mount in place of source, or "" if source is
// neither the engine's socket nor the daemon's.
func (s *Server) Substitute(source string, readOnly bool) (string, error) {
	name := clusterSocket
	switch {
	case samePath(source, s.cfg.Socket):
		name = daemonSocket
	case !slices.ContainsFunc(s.engineSockets(), func(socket string) bool { return samePath(source, socket) }):
		return "", nil
	}
	if readOnly {
		name = readOnlySocket
	}
	return filepath.Join(s.dir, name), s.serve(name)
}

func (s *Server) engineSockets() []string {
	return []string{"/var/run/docker.sock", "/run/docker.sock", s.cfg.EngineSocket}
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
	var err error
	switch {
	case !samePath(filepath.Dir(source), s.dir):
		return nil
	case name == tokenSocket:
		_, err = s.TokenSocket()
	case slices.Contains(socketNames(), name):
		err = s.serve(name)
	default:
		return nil
	}
	if err != nil {
		return err
	}
	return remount(pid, source, target, name == readOnlySocket || name == tokenSocket)
}

// serve makes a socket ready to be mounted.
func (s *Server) serve(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		files, err := create(s.dir)
		if err != nil {
			return err
		}
		s.open = s.start(nil, files)
	}
	err := publish(s.dir)
	if err != nil || s.open.permitted[name] {
		return err
	}
	path := filepath.Join(s.dir, name)
	switch name {
	case readOnlySocket:
		err = os.Chmod(path, 0o666)
	case clusterSocket:
		err = copyPermissions(s.cfg.EngineSocket, path)
	default:
		err = copyPermissions(s.cfg.Socket, path)
	}
	if err != nil {
		return fmt.Errorf("set the permissions of %s: %w", path, err)
	}
	s.open.permitted[name] = true
	return nil
}

// start serves the sockets in files. helper is nil unless a helper process has them already.
func (s *Server) start(helper net.Conn, files []*os.File) *sockets {
	serving, stopServers := context.WithCancel(s.ctx)
	supervising, stopSupervisor := context.WithCancel(context.Background())
	open := &sockets{files: files, permitted: map[string]bool{}, stopServers: stopServers, stopSupervisor: stopSupervisor}
	handlers := map[string]http.Handler{
		clusterSocket:  withoutSecrets(withoutClones(withLocalEvents(s.cfg.API))),
		readOnlySocket: readOnly(withoutClones(withLocalEvents(s.cfg.API))),
		daemonSocket:   s.cfg.API,
	}
	for i, name := range socketNames() {
		open.servers.Go(func() { s.keepAccepting(serving, name, files[i], handlers[name]) })
	}
	if s.cfg.HelperDir != "" {
		open.supervisor.Go(func() { s.superviseHelper(supervising, helper, files) })
	}
	return open
}

func (s *Server) keepAccepting(ctx context.Context, name string, socket *os.File, handler http.Handler) {
	for {
		err := s.accept(ctx, socket, handler)
		if backoff.Pause(ctx, time.Second) != nil {
			return
		}
		s.cfg.Log.Error("task socket failed; retrying", "socket", name, "error", err)
	}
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
