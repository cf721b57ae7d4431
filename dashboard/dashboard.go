// Package dashboard is the web dashboard's server. It owns logins, sessions, the checks
// on every request, log streams and terminals; package pages renders everything else.
//
// It reaches the cluster only through api/client, with the rights of the user who
// logged in. It builds on every platform, because `shoal ui` uses it too.
package dashboard

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"shoal/dashboard/pages"
)

const (
	readTimeout    = 10 * time.Second // for a TLS handshake, a request header or a form
	writeTimeout   = 30 * time.Second // for one write to a stream
	idleTimeout    = 2 * time.Minute
	keepAlive      = 20 * time.Second // keeps proxies from closing quiet streams
	maxHeaderBytes = 64 << 10
	maxFormBytes   = 64 << 10
)

// Config is what a Server needs.
type Config struct {
	// Login is required: [TokenLogin] or [NewLinkLogin].
	Login Login
	// KnownHost reports whether a lowercase DNS name belongs to this server. IP addresses
	// and localhost are always accepted.
	KnownHost func(name string) bool
	Log       *slog.Logger   // slog.Default()
	Composer  pages.Composer // optional
	// Variables is optional. That of a daemon must load the stored files in another process.
	Variables pages.VariableEditor
	// Catalog is optional. A daemon must have none, because it renders no user's file.
	Catalog pages.Catalog
}

// renderer is the part of package pages that the server uses.
type renderer interface {
	http.Handler
	Static() http.Handler
	LoginWithProviders(w http.ResponseWriter, status int, form pages.LoginForm, providers []string)
}

// Server is the dashboard's HTTP server.
type Server struct {
	cfg      Config
	pages    renderer
	sessions *sessions
	attempts attempts
	mux      *http.ServeMux
}

// New returns a server without sessions.
func New(c Config) *Server {
	c.Log = cmp.Or(c.Log, slog.Default())
	return newServer(c, pages.New(pages.Config{Log: c.Log, Composer: c.Composer, Variables: c.Variables, Catalog: c.Catalog}))
}

func newServer(c Config, p renderer) *Server {
	s := &Server{cfg: c, pages: p, sessions: newSessions(), mux: http.NewServeMux()}
	s.mux.Handle("GET /static/", p.Static())
	s.mux.HandleFunc("GET /login", s.showLogin)
	s.mux.HandleFunc("POST /login", s.submitLogin)
	s.mux.HandleFunc("GET /login/provider/{provider}", s.startProviderLogin)
	s.mux.HandleFunc("GET "+callbackPath, s.finishProviderLogin)
	s.mux.Handle("POST /logout", s.authenticated(s.logout))
	s.mux.Handle("GET /stream/logs/{service}", s.authenticated(s.streamLogs))
	s.mux.Handle("GET /stream/logs/{service}/{task}", s.authenticated(s.streamLogs))
	s.mux.Handle("GET /stream/stack-logs/{stack}", s.authenticated(s.streamLogs))
	s.mux.Handle("GET /stream/terminal/{task}", s.authenticated(s.terminal))
	s.mux.Handle("/", s.authenticated(s.page))
	return s
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header(), r.URL.Path)
	switch {
	case !s.allowsHost(r.Host):
		http.Error(w, "unknown host name: use an IP address, or add the name to the daemon's ui-host setting", http.StatusMisdirectedRequest)
	case isCrossOrigin(r):
		http.Error(w, "requests from other origins are not allowed", http.StatusForbidden)
	default:
		s.mux.ServeHTTP(w, r)
	}
}

// Serve serves the dashboard on l until ctx ends, then ends all sessions. Cookies are
// marked Secure if l is a TLS listener.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	server := &http.Server{
		Handler:           s,
		ReadHeaderTimeout: readTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		BaseContext:       func(net.Listener) context.Context { return ctx },
		// Browsers fail a handshake whenever they warn about a certificate.
		ErrorLog: slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelDebug),
	}
	var closing sync.WaitGroup
	closing.Go(func() {
		<-ctx.Done()
		_ = server.Close() // Serve reports the listener's errors
		s.sessions.close()
	})
	err := server.Serve(l)
	cancel()
	closing.Wait()
	if errors.Is(err, http.ErrServerClosed) {
		return ctx.Err()
	}
	return err
}
