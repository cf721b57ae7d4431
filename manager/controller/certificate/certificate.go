// Package certificate keeps a certificate for each routed host, from an ACME authority or the
// internal one. It owns state.Certificate and state.Issuer.
package certificate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"shoal/api/ingress"
	"shoal/manager/controller"
	"shoal/raftstore/state"
)

// issuerID stands for the issuer in the queue of hosts.
const issuerID = "(issuer)"

// Config configures a Controller.
type Config struct {
	Store controller.Store
	Log   *slog.Logger
	// Lookup resolves a host for the self-check; default: the system's resolver.
	Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// Controller issues, orders, renews and deletes certificates.
type Controller struct {
	config      Config
	pace        *rate.Limiter // of the attempts that reach the authority
	registering sync.Mutex    // concurrent requests could each create an account
}

// New returns a Controller.
func New(c Config) *Controller {
	c.Log = cmp.Or(c.Log, slog.Default())
	if c.Lookup == nil {
		c.Lookup = net.DefaultResolver.LookupNetIP
	}
	return &Controller{config: c, pace: rate.NewLimiter(2, 10)}
}

// term has a goroutine for each host that needs the network, so that none waits for another.
type term struct {
	*Controller
	group   sync.WaitGroup
	mu      sync.Mutex
	running map[string]*attempt
}

// Run reconciles until ctx ends.
func (c *Controller) Run(ctx context.Context) error {
	t := &term{Controller: c, running: map[string]*attempt{}}
	ctx, cancel := context.WithCancel(ctx)
	defer t.group.Wait()
	defer cancel()
	q := controller.Queue{
		Store: c.config.Store, Kind: state.KindCertificate, Pace: controller.Every(100 * time.Millisecond),
		MaxChanges: 50, All: all, Touched: touched,
		Plan: func(v *state.View, host string, now time.Time) (controller.Result, error) {
			result, err := plan(v, host, now)
			if c := v.Certificate(host); c != nil && c.Challenge != nil {
				result.Due = controller.Earlier(result.Due, now.Add(max(c.Challenge.RetryAt.Sub(now), time.Second)))
			}
			result.Committed = func() { t.dispatch(ctx, host) }
			return result, err
		},
	}
	return q.Run(ctx)
}

// dispatch starts the attempt that is due for a host, and cancels one that is obsolete.
func (t *term) dispatch(ctx context.Context, host string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := t.config.Store.View()
	mode := modeOf(v, host)
	cert, settings := v.Certificate(host), v.RouteSettings()
	account := accountOf(v, mode)
	if a := t.running[host]; a != nil {
		if a.account != account {
			a.cancel()
		}
		return
	}
	now := time.Now()
	isRemovalDue := hasObsoleteRecord(cert, account) && !now.Before(cert.Challenge.RetryAt)
	isOrderDue := account != "" && cert != nil && cert.Order.Account == account && !now.Before(nextAttempt(cert, settings))
	if !isRemovalDue && !isOrderDue {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	a := &attempt{Controller: t.Controller, account: account, cancel: cancel, cert: cert, issuer: v.Issuer(), settings: settings, usesDNS: mode.dns}
	run := a.run
	if isRemovalDue {
		run = a.cleanUp
	}
	t.running[host] = a
	t.group.Go(func() {
		defer cancel()
		if err := run(ctx); err != nil && ctx.Err() == nil {
			t.config.Log.Warn("failed to store a certificate's state", "host", host, "error", err)
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.running, host)
	})
}

func all(v *state.View, dirty map[string]bool) {
	for s := range v.ServicesRouted() {
		markHosts(s, dirty)
	}
	for c := range v.Certificates() {
		dirty[c.Host] = true
	}
}

func markHosts(o state.Object, dirty map[string]bool) {
	if s, ok := o.(*state.Service); ok {
		for _, r := range s.ActiveRoutes {
			if r.Managed() {
				dirty[r.Host], dirty[issuerID] = true, true
			}
		}
	}
}

func touched(v *state.View, events []state.Event, dirty map[string]bool) {
	for _, e := range events {
		switch o := e.Object().(type) {
		case *state.Service:
			markHosts(e.Old, dirty)
			markHosts(e.New, dirty)
		case *state.Certificate:
			dirty[o.Host] = true
		case *state.Cluster, *state.Issuer:
			all(v, dirty)
		case *state.Secret:
			if o.Spec.Name == v.RouteSettings().DNS.Secret {
				all(v, dirty)
			}
		}
	}
}

// mode says whether any route of a host needs a certificate, needs it from ACME, and needs DNS-01 for that.
type mode struct{ managed, auto, dns bool }

func modeOf(v *state.View, host string) (m mode) {
	for s := range v.ServicesOfHost(host) {
		for _, r := range s.ActiveRoutes {
			if r.Host == host && r.Managed() {
				m.managed = true
				m.auto = m.auto || r.TLS == ingress.TLSAuto
				m.dns = m.dns || r.NeedsDNSChallenge()
			}
		}
	}
	return m
}

// accountOf returns the value for CertificateOrder.Account.
func accountOf(v *state.View, m mode) string {
	s := v.RouteSettings()
	if !m.auto || s.ACMEEmail == "" {
		return ""
	}
	text := fmt.Appendln(nil, s.ACMEEmail, s.ACMEDirectory, s.ACMERoots, s.HTTPPort)
	if secret := v.SecretByName(s.DNS.Secret); m.dns && secret != nil {
		text = fmt.Appendln(text, s.DNS, secret.ID) // new credentials end the delays
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}

// nextOrder returns when to start or resume an order. The zero time means at once.
func nextOrder(c *state.Certificate, s ingress.Settings) time.Time {
	if c.Directory != s.ACMEDirectory || c.RetryAt.After(c.RenewAt) {
		return c.RetryAt
	}
	return c.RenewAt
}

// nextAttempt is nextOrder, unless the renewal time is to be refreshed before.
func nextAttempt(c *state.Certificate, s ingress.Settings) time.Time {
	if c.Directory == s.ACMEDirectory && c.RefreshAt.Before(c.RenewAt) {
		return c.RefreshAt
	}
	return nextOrder(c, s)
}

// plan does everything for a host that needs no network.
func plan(v *state.View, host string, now time.Time) (result controller.Result, err error) {
	m := modeOf(v, host)
	old, settings := v.Certificate(host), v.RouteSettings()
	switch {
	case host == issuerID:
		return planIssuer(v, now)
	case v.Issuer() == nil, !m.managed && (old == nil || old.Challenge != nil):
		return result, nil
	case !m.managed && now.Before(old.NotAfter):
		return controller.Result{Due: old.NotAfter}, nil
	case !m.managed:
		return controller.Result{Changes: []state.Change{state.Delete(state.KindCertificate, host)}}, nil
	}
	c, account := *cmp.Or(old, &state.Certificate{Host: host}), accountOf(v, m)
	result.Due = c.NotAfter
	if c.Directory == "" {
		result.Due = c.RenewAt
	}
	reset, issue := c.Order.Account != account, !now.Before(result.Due) || !m.auto && c.Directory != ""
	if reset {
		resetOrder(&c, account)
	}
	if issue {
		err = issueInternal(&c, v.Issuer(), now)
	}
	if reset || issue {
		return controller.Result{Changes: []state.Change{state.Put(&c)}}, err
	}
	if account != "" {
		// An attempt that is cancelled or cannot write ends without an event, so look again.
		result.Due = controller.Earlier(result.Due, now.Add(max(nextAttempt(&c, settings).Sub(now), time.Second)))
	}
	return result, nil
}

func resetOrder(c *state.Certificate, account string) {
	c.Order, c.Error, c.RetryAt = state.CertificateOrder{Account: account}, "", time.Time{}
}
