package imagebuild

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/client"

	"shoal/api/imagespec"
)

// This file implements the client's side of a BuildKit build through the Engine API.
//
// During such a build, the engine calls back over a gRPC session for files, secrets and
// registry credentials. It serves those four methods with net/http, because
// BuildKit's own client would add gRPC and containerd to the binary.

// Session holds what the engine may request during one build.
type Session struct {
	// SharedKey identifies the context, so that the engine requests only changed files.
	SharedKey string
	// Dirs are the local directories by name: "context" and "dockerfile".
	Dirs        map[string]Dir
	Secrets     map[string][]byte              // by ID
	Credentials map[string]registry.AuthConfig // by registry, as in Docker's configuration
}

// Start connects the session to the engine and serves it until stop is called.
func (s *Session) Start(ctx context.Context, engine *client.Client) (id string, stop func(), err error) {
	id = rand.Text()
	conn, err := engine.DialHijack(ctx, "/session", "h2c", map[string][]string{
		"X-Docker-Expose-Session-Uuid":        {id},
		"X-Docker-Expose-Session-Name":        {"shoal"},
		"X-Docker-Expose-Session-Sharedkey":   {s.SharedKey},
		"X-Docker-Expose-Session-Grpc-Method": slices.Collect(maps.Keys(s.methods())),
	})
	if isRefusal(err) {
		return "", nil, fmt.Errorf("%w: %w", errSessionRefused, err)
	}
	if err != nil {
		return "", nil, fmt.Errorf("start a BuildKit session: %w", err)
	}
	server := &http.Server{ //nolint:gosec // its only client is the engine
		Handler: s, Protocols: new(http.Protocols), ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		// Queued file requests must leave room for health checks.
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerConnection: 2 << 20, MaxReceiveBufferPerStream: 1 << 20},
	}
	server.Protocols.SetUnencryptedHTTP2(true)
	l := make(connListener, 1)
	l <- conn
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) }) // a broken session fails the build
	return id, func() {
		close(l)
		serving.Wait()
		_ = conn.Close() // the build is over
	}, nil
}

var errSessionRefused = errdefs.ErrFailedPrecondition.WithMessage("the engine has refused a BuildKit session")

// isRefusal tells the engine's response from a lost connection, which must not change the builder and with it the image.
// DialHijack has no type for a response, but passes on or wraps the errors of the connection.
func isRefusal(err error) bool {
	_, isNetwork := errors.AsType[net.Error](err)
	isClosed := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	hasCause := errors.Unwrap(err) != nil
	return err != nil && !isNetwork && !isClosed && !hasCause
}

// connListener accepts the connections in a channel until that is closed.
type connListener chan net.Conn

func (l connListener) Accept() (net.Conn, error) {
	if conn, ok := <-l; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (connListener) Close() error   { return nil }
func (connListener) Addr() net.Addr { return &net.UnixAddr{} }

func (s *Session) methods() map[string]func(stream) error {
	return map[string]func(stream) error{
		"/grpc.health.v1.Health/Check":                unary(health),
		"/moby.buildkit.secrets.v1.Secrets/GetSecret": unary(s.secret),
		"/moby.filesync.v1.Auth/Credentials":          unary(s.credentials),
		"/moby.filesync.v1.FileSync/DiffCopy":         s.sendDir,
	}
}

// ServeHTTP handles one gRPC call.
func (s *Session) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/grpc")
	err := error(errdefs.ErrNotImplemented) // for registry tokens, the engine then asks for credentials
	if method := s.methods()[r.URL.Path]; method != nil {
		err = method(stream{w, r})
	}
	w.Header().Set(http.TrailerPrefix+"Grpc-Status", statusCode(err))
	if err != nil {
		w.Header().Set(http.TrailerPrefix+"Grpc-Message", url.PathEscape(err.Error()))
	}
}

func statusCode(err error) string {
	switch {
	case err == nil:
		return "0"
	case errors.Is(err, errdefs.ErrNotFound):
		return "5"
	case errors.Is(err, errdefs.ErrNotImplemented):
		return "12"
	}
	return "2" // Unknown
}

func unary(handle func(message) (message, error)) func(stream) error {
	return func(s stream) error {
		request, err := s.receive()
		if err != nil {
			return err
		}
		response, err := handle(request)
		if err != nil {
			return err
		}
		return s.send(response)
	}
}

func health(message) (message, error) {
	const status, serving = 1, 1
	return message{}.withUint(status, serving), nil
}

func (s *Session) secret(request message) (message, error) {
	const id, data = 1, 1
	value, ok := s.Secrets[request.text(id)]
	if !ok {
		return nil, fmt.Errorf("secret %s: %w", request.text(id), errdefs.ErrNotFound)
	}
	return message{}.withBytes(data, value), nil
}

func (s *Session) credentials(request message) (message, error) {
	const hostField, username, secret = 1, 1, 2
	host := imagespec.NormalizeRegistry(request.text(hostField))
	for _, key := range slices.Sorted(maps.Keys(s.Credentials)) {
		switch auth := s.Credentials[key]; {
		case imagespec.NormalizeRegistry(key) != host:
		case auth.IdentityToken != "":
			return message{}.withString(secret, auth.IdentityToken), nil
		default:
			return message{}.withString(username, auth.Username).withString(secret, auth.Password), nil
		}
	}
	return message{}, nil
}
