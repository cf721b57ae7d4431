package sshcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync"
	"time"

	"shoal/api/client"
	"shoal/cli/connect/remote"
	"shoal/cli/connect/stdiomux"
)

// loginPause follows a failed login, so that retries stay below the six connections in 30 s of "ufw limit".
const loginPause = 7 * time.Second

// link is the connection to one host's daemon.
type link struct {
	address string
	socket  string
	login   func() remote.SharedLogin
	api     *client.Client // dials through the link

	mu      sync.Mutex
	process *remote.Process // runs the other end of mux
	mux     *stdiomux.Client
	// usesDocker means that each connection is an SSH session with "docker system dial-stdio",
	// because the host lacks that command of shoal, or restricts the key to that command.
	usesDocker bool
	loginErr   error
	retryAt    time.Time
}

func newLink(ctx context.Context, address string) (*link, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	l := &link{address: address, socket: u.Path}
	if strings.Trim(u.Path, "/") == "" {
		l.socket = strings.TrimPrefix(client.DefaultHost, "unix://")
	}
	destination := remote.Destination{User: u.User.Username(), Host: u.Hostname(), Port: u.Port()}
	l.login = sync.OnceValue(func() remote.SharedLogin { return remote.NewSharedLogin(ctx, destination) })
	l.api, err = client.New(client.Config{Host: address, Dial: func(context.Context, string, string) (net.Conn, error) { return l.dial() }})
	return l, err
}

// connect starts the program on the host, unless it is running. Only a probe calls it, so
// that no request reaches a daemon whose cluster has not been checked.
func (l *link) connect(ctx context.Context) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Now().Before(l.retryAt) {
		return l.loginErr
	}
	if l.isConnectedLocked() {
		return nil
	}
	process, err := l.login().Start("shoal", stdiomux.Command, l.socket)
	if err != nil {
		return err
	}
	l.process = process
	l.mux, err = stdiomux.NewClient(ctx, process)
	return err
}

func (l *link) isConnected() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.isConnectedLocked()
}

func (l *link) isConnectedLocked() bool {
	return l.usesDocker || l.mux != nil && !l.process.HasExited()
}

func (l *link) dial() (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mux != nil {
		return l.mux.Dial(), nil
	}
	if !l.usesDocker {
		return nil, net.ErrClosed
	}
	process, err := l.login().Start("docker", "--host=unix://"+l.socket, "system", "dial-stdio")
	if err != nil {
		return nil, err
	}
	return stdiomux.Conn{Stream: process}, nil
}

// errNoMux means that the link has switched to the docker command.
var errNoMux = errors.New("the host cannot multiplex connections")

// diagnose returns the cause of a probe that got no response, and prepares the link for the next one.
func (l *link) diagnose(ctx context.Context, err error) error {
	if errors.Is(err, stdiomux.ErrPermission) {
		l.login().Expire(ctx)
		return stdiomux.ErrPermission
	}
	if errors.Is(err, stdiomux.ErrNoDaemon) {
		return stdiomux.ErrNoDaemon
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	process := l.abandonLogin()
	if process != nil {
		err = process.Wait()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case time.Now().Before(l.retryAt):
	case remote.IsLoginFailure(err):
		err = l.login().WithAdvice(err)
		l.loginErr = err
		l.retryAt = time.Now().Add(loginPause)
	case process != nil && isMessage(process.FirstLine()):
		return fmt.Errorf("the login prints %.200q: use an account that runs commands, with silent startup files", process.FirstLine())
	case process != nil:
		l.usesDocker = true
		return errNoMux
	}
	return err
}

// isMessage reports whether output is neither an HTTP/2 frame nor a daemon's response to a forced docker command.
func isMessage(line string) bool {
	return line != "" && !strings.Contains(line, "\x00") && !strings.HasPrefix(line, "HTTP/")
}

// abandonLogin ends and returns the process if it has never responded. Otherwise, it may carry streams.
func (l *link) abandonLogin() *remote.Process {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mux != nil && l.mux.HasResponded() {
		return nil
	}
	return l.disconnectLocked()
}

func (l *link) disconnectLocked() *remote.Process {
	process := l.process
	if process != nil {
		_ = process.Close() // it cannot fail
	}
	l.process = nil
	l.mux = nil
	return process
}

// pause makes the probes of the next seconds fail at once.
func (l *link) pause(reason error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.loginErr = reason
	l.retryAt = time.Now().Add(loginPause)
}

// prompt lets the user complete a login that has failed.
func (l *link) prompt(ctx context.Context) bool {
	if !l.login().Prompt(ctx) {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retryAt = time.Time{}
	return true
}

func (l *link) close() {
	l.mu.Lock()
	l.disconnectLocked()
	l.mu.Unlock()
	_ = l.api.Close() // only idle connections are left
}
