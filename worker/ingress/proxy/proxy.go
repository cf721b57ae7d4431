// Package proxy is the HTTP reverse proxy of ingress nodes. It serves the routes of a Table, which is replaced
// without closing connections, and knows nothing else about the cluster.
package proxy

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/api/ingress"
	"shoal/internal/backoff"
	"shoal/internal/limit"
)

const (
	// idleTime is above that of common load balancers, so that they close first.
	idleTime   = 2 * time.Minute
	maxStreams = 250 // of one HTTP/2 connection
	// closeNotice is how long Shutdown asks clients to reconnect. Closing an idle connection races with its next request.
	closeNotice = 2 * time.Second
	// HandoverTime is how long a draining node needs its floating address, to end the connections to it.
	HandoverTime = closeNotice + time.Second
)

// Config is what a Proxy needs. All fields are optional.
type Config struct {
	// Wake asks for a task of a service, about once a second while requests wait. It must not block.
	Wake func(serviceID string)
	// AccessLog gets a line of JSON per request if the settings ask for it. Requests wait for it.
	AccessLog io.Writer
	// TempFile returns an empty file without a name, for a buffered request. Without it, large ones are refused.
	TempFile func() (*os.File, error)
	Log      *slog.Logger
}

// Proxy serves routes.
type Proxy struct {
	wake      func(serviceID string)
	accessLog *slog.Logger
	server    *http.Server
	abort     context.CancelFunc // cancels all requests
	clients   *clients
	passwords *passwordChecker
	buffers   bufferPool
	index     atomic.Pointer[index]
	health    health
	journal   *journal

	rates      rateLimiter
	spool      spool
	compressor compressor
	// anonymous is the certificate for clients that name no host, such as load balancers.
	anonymous func() (*tls.Certificate, error)

	mu           sync.Mutex // serializes Set, and orders Serve and Shutdown
	closing      context.Context
	startClosing context.CancelFunc
	accepting    sync.WaitGroup
}

// New returns a proxy that has no routes, and fails its health check until the first Set.
func New(cfg Config) *Proxy {
	p := &Proxy{wake: cfg.Wake, clients: newClients(), passwords: newPasswordChecker(), journal: newJournal()}
	p.spool.tempFile = cfg.TempFile
	p.spool.diskByOwner = map[string]int64{}
	p.health.probeDue = time.NewTimer(probeInterval)
	p.anonymous = sync.OnceValues(selfSigned)
	if cfg.AccessLog != nil {
		p.accessLog = slog.New(slog.NewJSONHandler(cfg.AccessLog, nil))
	}
	requests, abort := context.WithCancel(context.Background())
	p.abort = abort
	p.closing, p.startClosing = context.WithCancel(context.Background())
	p.server = &http.Server{
		Handler:           http.HandlerFunc(p.handle),
		BaseContext:       func(net.Listener) context.Context { return requests },
		ConnContext:       withVerifiedClient,
		ReadHeaderTimeout: limit.HeaderTime,
		MaxHeaderBytes:    limit.HeaderBytes,
		IdleTimeout:       idleTime,
		Protocols:         new(http.Protocols),
		HTTP2:             &http.HTTP2Config{MaxConcurrentStreams: maxStreams, WriteByteTimeout: idleTime},
		// Any client can cause these lines.
		ErrorLog: slog.NewLogLogger(cmp.Or(cfg.Log, slog.Default()).Handler(), slog.LevelDebug),
	}
	p.server.Protocols.SetHTTP1(true)
	p.server.Protocols.SetHTTP2(true)
	p.server.Protocols.SetUnencryptedHTTP2(true)
	p.index.Store(&index{Draining: true})
	return p
}

// Set replaces the table. When it returns, no request starts on a task that is not serving.
func (p *Proxy) Set(t Table) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old, next := p.index.Load(), newIndex(t)
	credentials := credentialLoader{data: t.Credentials, old: old, next: next}
	for _, s := range t.Services {
		tasks := old.pools[s.ID]
		if tasks == nil {
			tasks = newPool(s.ID)
		}
		tasks.set(s, t.Source)
		next.pools[s.ID] = tasks
		outcomes := tasks.setRoutes(s.Routes)
		for i := range s.Routes {
			r := &s.Routes[i]
			entry := &route{Route: r, service: s.Name, owner: cmp.Or(s.Stack, s.ID), pool: tasks, outcomes: outcomes[i]}
			entry.rate = rateScopeOf(&s, entry)
			credentials.load(entry)
			if len(s.FormerPorts) > 0 {
				entry.formerPort = s.FormerPorts[r.Match()]
			}
			next.add(entry, credentials.certificate(r))
		}
	}
	next.finish(old)
	p.index.Store(next)
	if next.Draining && !old.Draining && next.Settings.FloatingAddr.IsValid() {
		time.AfterFunc(closeNotice, p.closeIdleClients)
	}
	for id, tasks := range old.pools {
		if next.pools[id] == nil {
			tasks.set(Service{}, t.Source)
		}
	}
}

// closeIdleClients ends the connections that would be reset when the floating address moves.
func (p *Proxy) closeIdleClients() {
	p.server.SetKeepAlivesEnabled(false)
	p.server.SetKeepAlivesEnabled(true)
}

// Serve accepts connections, with TLS if secure, and closes l. It returns nil once Shutdown is called.
func (p *Proxy) Serve(l net.Listener, secure bool) error {
	p.mu.Lock()
	if p.closing.Err() != nil {
		p.mu.Unlock()
		l.Close()
		return nil
	}
	p.accepting.Add(1)
	p.mu.Unlock()
	defer p.accepting.Done()
	stop := context.AfterFunc(p.closing, func() { l.Close() })
	defer stop()

	var limited net.Listener = listener{Listener: l, proxy: p}
	if secure {
		limited = tls.NewListener(limited, p.tlsConfig())
	}
	err := p.server.Serve(limited)
	if p.closing.Err() != nil {
		return nil
	}
	return err
}

// Shutdown stops accepting, asks clients to reconnect, and waits for requests and upgraded connections.
// If ctx ends first, it closes them and returns the error of ctx.
func (p *Proxy) Shutdown(ctx context.Context) error {
	p.mu.Lock()
	p.startClosing()
	p.mu.Unlock()
	p.accepting.Wait()

	notice, cancel := context.WithTimeout(ctx, closeNotice)
	defer cancel()
	_ = p.waitForClients(notice) // the server closes those that stay idle
	err := cmp.Or(p.server.Shutdown(ctx), p.waitForClients(ctx))
	p.abort()
	for _, tasks := range p.index.Load().pools {
		tasks.close()
	}
	return cmp.Or(err, p.server.Close())
}

func (p *Proxy) waitForClients(ctx context.Context) (err error) {
	for err == nil && p.clients.total.Load() > 0 {
		err = backoff.Pause(ctx, 50*time.Millisecond)
	}
	return err
}

// Report returns the traffic of each service, and the problems with secrets and limits.
func (p *Proxy) Report() ingress.Report {
	ix, now := p.index.Load(), time.Now()
	report := ingress.Report{
		Problems: slices.Concat(ix.problems, p.clients.problems(now), ix.exclusionProblems(now)),
		Services: make(map[string]ingress.Traffic, len(ix.pools)),
	}
	for id, tasks := range ix.pools {
		report.Services[id] = tasks.report(now)
	}
	return report
}

type buffer [32 << 10]byte

type bufferPool struct{ pool sync.Pool }

func (p *bufferPool) Get() []byte {
	b, ok := p.pool.Get().(*buffer)
	if !ok {
		b = new(buffer)
	}
	return b[:]
}

func (p *bufferPool) Put(b []byte) { p.pool.Put((*buffer)(b)) }
