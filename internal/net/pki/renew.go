package pki

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/backoff"
	"shoal/internal/metric"
	"shoal/internal/wakeup"
)

const (
	// maxSleep bounds one wait of the renewer: timers stand still while a
	// machine sleeps, and clocks jump.
	maxSleep = time.Hour
	// maxMisses renewals without what was wanted take about two minutes; then the
	// wish was withdrawn before it was granted.
	maxMisses = 8
	// renewTimeout is for one question to one manager.
	renewTimeout = 10 * time.Second
)

// FetchRenew asks the manager at addr for a new certificate for key csrPEM. If
// the present one has expired, that must be its own key.
func FetchRenew(ctx context.Context, c *Credential, addr string, csrPEM []byte, names ...string) (*RenewResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, renewTimeout)
	defer cancel()
	if c.Expired(time.Now()) {
		return knock[RenewResponse](ctx, addr, RenewPath, c.verifyManager, RenewRequest{CSR: csrPEM, Certificate: c.CertPEM(), Names: names})
	}
	transport := &http.Transport{
		TLSClientConfig:   ClientTLS(Client{Credential: c, Protocols: []string{"h2"}, Roles: []Role{RoleManager}}),
		ForceAttemptHTTP2: true,
	}
	if via, ok := ctx.Value(dialerKey{}).(Dialer); ok {
		transport.DialContext = via.DialContext
	}
	defer transport.CloseIdleConnections()
	return post[RenewResponse](ctx, &http.Client{Transport: transport}, "https://"+addr+RenewPath, RenewRequest{CSR: csrPEM, Names: names})
}

// verifyManager accepts a manager behind the join door, be its certificate as
// old as this node's.
func (c *Credential) verifyManager(cs tls.ConnectionState) error {
	peer, err := c.verify(cs, x509.ExtKeyUsageServerAuth, true)
	if err == nil && (peer.Role != RoleManager || cs.NegotiatedProtocol != JoinProtocol) {
		return fmt.Errorf("%s is not a manager that accepts joins: %w", peer, errdefs.ErrPermissionDenied)
	}
	return err
}

// RenewerConfig is what a Renewer needs.
type RenewerConfig struct {
	Credential *Credential      // required
	Managers   func() []Manager // required: whom to ask now, best first
	Log        *slog.Logger     // slog.Default()
	Registerer prometheus.Registerer
	// Names are extra DNS names and IP addresses for a manager's certificate.
	Names []string
	// Fetch asks one manager; nil: FetchRenew.
	Fetch func(ctx context.Context, c *Credential, addr string, csrPEM []byte) (*RenewResponse, error)
}

// Renewer keeps a node's certificate fresh and its role true.
type Renewer struct {
	config   RenewerConfig
	failures prometheus.Counter

	mu     sync.Mutex
	wanted wish
	misses int // renewals that did not bring what was wanted
	poke   chan struct{}
}

// wish is what a manager has told of how the certificate should be; empty
// fields: as it is.
type wish struct {
	role   Role
	issuer string // the public key of whoever signs, in DER
	names  bool   // a manager's certificate must contain the configured names
}

// NewRenewer makes a Renewer.
func NewRenewer(config RenewerConfig) (*Renewer, error) {
	if config.Credential == nil || config.Managers == nil {
		return nil, fmt.Errorf("renewer without credential or managers: %w", errdefs.ErrInvalidArgument)
	}
	if config.Log == nil {
		config.Log = slog.Default()
	}
	if config.Fetch == nil {
		config.Fetch = func(ctx context.Context, c *Credential, addr string, csrPEM []byte) (*RenewResponse, error) {
			return FetchRenew(ctx, c, addr, csrPEM, config.Names...)
		}
	}
	r := &Renewer{config: config, wanted: wish{names: true}, poke: make(chan struct{}, 1)}
	return r, r.register()
}

func (r *Renewer) register() error {
	var set metric.Set
	r.failures = set.Counter("shoal_pki_renew_failures_total", "Failed attempts to renew this node's certificate.")
	set.GaugeFunc("shoal_pki_certificate_expiry_seconds", "When this node's certificate expires, in Unix time.",
		func() float64 { return float64(r.config.Credential.Leaf().NotAfter.Unix()) })
	return metric.Register(r.config.Registerer, set...)
}

// SetRole says which role the managers want this node to have. If it is not
// the certificate's, Run renews at once and until it is.
func (r *Renewer) SetRole(role Role) {
	r.want(func(w *wish) { w.role = role })
}

// SetIssuer says with which key certificates are signed now, by its
// RawSubjectPublicKeyInfo. It works as SetRole does.
func (r *Renewer) SetIssuer(publicKey []byte) {
	r.want(func(w *wish) { w.issuer = string(publicKey) })
}

func (r *Renewer) want(change func(*wish)) {
	r.mu.Lock()
	old := r.wanted
	change(&r.wanted)
	same := r.wanted == old
	r.misses = 0
	r.mu.Unlock()
	if same {
		return // being told often must not shorten the pauses between tries
	}
	wakeup.Send(r.poke)
}

// differs reports whether the certificate is not as the managers want it.
func (r *Renewer) differs() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	own := r.config.Credential
	return r.wanted.role != "" && r.wanted.role != own.Identity().Role ||
		r.wanted.issuer != "" && r.wanted.issuer != string(own.Issuer().RawSubjectPublicKeyInfo) ||
		r.wanted.names && r.lacksNames()
}

// lacksNames reports whether this is a manager whose certificate lacks a configured name.
func (r *Renewer) lacksNames() bool {
	own := r.config.Credential
	return own.Identity().Role == RoleManager && slices.ContainsFunc(r.config.Names, func(name string) bool { return !hasName(own.Leaf(), name) })
}

// missed counts a renewal that did not bring what was wanted.
func (r *Renewer) missed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.misses++; r.misses >= maxMisses {
		r.wanted, r.misses = wish{}, 0
	}
}

// Run renews until ctx ends: at a random point in 50 to 80 % of each
// certificate's life, or when it is not as the managers want it.
func (r *Renewer) Run(ctx context.Context) error {
	// 500ms: a promotion waits for this; 1m: managers may be away for days.
	pause := backoff.Backoff{Min: 500 * time.Millisecond, Max: time.Minute}
	at := renewAt(r.config.Credential)
	for {
		wait := min(time.Until(at), maxSleep)
		if wait <= 0 || r.differs() {
			if err := r.renew(ctx); err == nil {
				at = renewAt(r.config.Credential)
			} else if ctx.Err() == nil {
				r.failures.Inc()
				r.config.Log.Warn("failed to renew certificate", "expires", r.config.Credential.Leaf().NotAfter, "error", err)
			}
			if time.Now().Before(at) && !r.differs() {
				pause.Reset()
				continue
			}
			wait = pause.Next()
		}
		if err := backoff.Until(ctx, r.poke, time.Now().Add(wait)); err != nil {
			return err
		}
	}
}

// renewAt draws the moment of renewal, so that nodes which joined together do
// not renew together.
func renewAt(c *Credential) time.Time {
	leaf := c.Leaf()
	life := leaf.NotAfter.Sub(leaf.NotBefore)
	return leaf.NotBefore.Add(life/2 + rand.N(life*3/10))
}

// request makes the key of the next certificate: a fresh one, unless the
// present one has expired and must show who asks.
func (r *Renewer) request() (keyPEM, csrPEM []byte, err error) {
	own := r.config.Credential
	if !own.Expired(time.Now()) {
		return NewKeyAndCSR()
	}
	if keyPEM, err = own.KeyPEM(); err != nil {
		return nil, nil, err
	}
	csrPEM, err = own.CSR()
	return keyPEM, csrPEM, err
}

// renew asks the managers in turn. One that lags behind, or has been taken out of
// the consensus, may not know of the role that is wanted: its answer is taken only
// if no other manager has a better one.
func (r *Renewer) renew(ctx context.Context) error {
	keyPEM, csrPEM, err := r.request()
	if err != nil {
		return err
	}
	var late *RenewResponse
	failed := fmt.Errorf("no manager known: %w", errdefs.ErrUnavailable)
	for _, manager := range r.config.Managers() {
		answer, err := r.config.Fetch(ctx, r.config.Credential, manager.Addr, csrPEM)
		if err == nil && !r.wants(answer.Role) {
			late = answer
			continue
		}
		if err == nil {
			if err = r.take(keyPEM, answer); err == nil {
				return nil
			}
		}
		failed = fmt.Errorf("manager %s: %w", manager.NodeID, err)
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if late != nil {
		return r.take(keyPEM, late)
	}
	return failed
}

func (r *Renewer) wants(role Role) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.wanted.role == "" || r.wanted.role == role
}

func (r *Renewer) take(keyPEM []byte, answer *RenewResponse) error {
	if err := r.config.Credential.Replace(keyPEM, answer.Certificate); err != nil {
		return err
	}
	r.config.Log.Info("certificate renewed", "role", answer.Role, "expires", r.config.Credential.Leaf().NotAfter)
	if r.lacksNames() {
		r.config.Log.Warn("the certificate lacks names from tls-san; upgrade all managers or check the external CA, then restart this daemon", "names", r.config.Names)
	}
	if r.differs() {
		r.missed()
	}
	return nil
}
