package certificate

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"shoal/api/ingress"
	"shoal/internal/test/acmetest"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const day = 24 * time.Hour

type fixture struct {
	*statetest.Store
	t *testing.T
}

func newFixture(t *testing.T) fixture {
	t.Helper()
	f := fixture{statetest.New(), t}
	f.configure(ingress.Settings{})
	return f
}

func (f fixture) configure(s ingress.Settings) {
	c := &state.Cluster{FeatureLevel: state.Level, Routing: s}
	c.ID = "cluster"
	f.Put(c)
}

func (f fixture) route(mode ingress.TLSMode, hosts ...string) {
	s, revision := statetest.Service("web", 1)
	for _, host := range hosts {
		s.ActiveRoutes = append(s.ActiveRoutes, ingress.Route{Host: host, Port: 80, TLS: mode})
	}
	f.Put(s, revision)
}

func loopback(string) []netip.Addr { return []netip.Addr{netip.MustParseAddr("127.0.0.1")} }

func lookup(ctx context.Context, _, host string) ([]netip.Addr, error) {
	switch host {
	case "hangs.test.":
		<-ctx.Done()
		return nil, ctx.Err()
	case "missing.test.":
		return nil, errors.New("no such host")
	}
	return loopback(host), nil
}

// lead runs a term until ctx or the test ends.
func (f fixture) lead(ctx context.Context) (wait func()) {
	var group sync.WaitGroup
	group.Go(func() {
		if err := New(Config{Store: f, Lookup: lookup}).Run(ctx); ctx.Err() == nil {
			f.t.Error(err)
		}
	})
	f.t.Cleanup(group.Wait)
	return group.Wait
}

// useAuthority starts pebble and a stand-in for the proxies.
func (f fixture) useAuthority(c acmetest.Config) *acmetest.Authority {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		selfCheck := strings.HasPrefix(r.UserAgent(), "Go-http-client")
		switch {
		case r.URL.Path == "/private":
			f.t.Error("the self-check followed a redirect")
		case selfCheck && r.Host == "nat.test":
			http.Redirect(w, r, "/private", http.StatusFound)
		case !selfCheck && strings.HasPrefix(r.Host, "firewall.test"):
			w.WriteHeader(http.StatusForbidden)
		default:
			fmt.Fprint(w, path.Base(r.URL.Path)+"."+f.View().Issuer().Thumbprint)
		}
	}))
	f.t.Cleanup(proxy.Close)
	c.Lookup, c.HTTPPort = loopback, netip.MustParseAddrPort(proxy.Listener.Addr().String()).Port()
	ca := acmetest.Start(f.t, c)
	f.configure(ingress.Settings{ACMEEmail: "a@shop.test", ACMEDirectory: ca.Directory, ACMERoots: ca.APIRoot, HTTPPort: c.HTTPPort})
	return ca
}

func (f fixture) await(host string, ok func(*state.Certificate) bool) *state.Certificate {
	f.t.Helper()
	timeout, last := time.After(30*time.Second), ""
	for {
		changed := f.Changed()
		if c := f.View().Certificate(host); c != nil && ok(c) {
			return c
		} else if c != nil {
			last = c.Error
		}
		select {
		case <-changed:
		case <-timeout:
			f.t.Fatalf("timed out on %s, whose error is %q", host, last)
		}
	}
}

// issued waits for a certificate from ca, or with nil from the internal authority, and verifies it.
func (f fixture) issued(host string, ca *acmetest.Authority) *state.Certificate {
	f.t.Helper()
	if ca == nil {
		f.await(host, func(*state.Certificate) bool { return true })
		ca = &acmetest.Authority{Root: f.View().Issuer().RootCert}
	}
	c := f.await(host, func(c *state.Certificate) bool { return c.Directory == ca.Directory })
	pair, err := ingress.ParseCertificate(c.PEM)
	if err != nil {
		f.t.Fatal(err)
	}
	o := x509.VerifyOptions{DNSName: strings.Replace(host, "*", "x", 1), Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	o.Roots.AppendCertsFromPEM(ca.Root)
	o.Intermediates.AppendCertsFromPEM(c.PEM)
	if _, err := pair.Leaf.Verify(o); err != nil || c.Error != "" || c.Order.Key != nil {
		f.t.Fatalf("%s: %v, with the error %q and the order %q", host, err, c.Error, c.Order.URL)
	}
	return c
}

func TestInternalLifecycle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.route(ingress.TLSOff, "a.test")
		before := f.View().Index()
		f.lead(t.Context())
		<-time.After(day)
		if f.View().Index() != before {
			t.Fatal("wrote without a managed route")
		}
		f.route(ingress.TLSInternal, "*.a.test", "127.0.0.1")
		f.issued("127.0.0.1", nil)
		first := f.issued("*.a.test", nil)
		<-time.After(61 * day)
		if got := f.issued("*.a.test", nil).NotAfter.Sub(first.NotAfter).Round(time.Hour); got != 60*day {
			t.Errorf("renewed after %v, want 60 days", got)
		}
		f.route(ingress.TLSOff)
		<-time.After(88 * day)
		f.issued("*.a.test", nil)
		<-time.After(2 * day)
		if f.View().Certificate("*.a.test") != nil {
			t.Error("kept an expired certificate without a route")
		}
	})
}

func TestRenewalAndChanges(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.route(ingress.TLSAuto, "a.test")
	f.lead(t.Context())
	f.issued("a.test", nil)
	ca := f.useAuthority(acmetest.Config{Lifetime: 15 * time.Second})
	first := f.issued("a.test", ca)
	next := f.await("a.test", func(c *state.Certificate) bool { return c.Order.URL != "" })
	if next.UpdatedAt.Before(first.RenewAt) || !bytes.Equal(next.PEM, first.PEM) || time.Until(next.RefreshAt) < time.Hour {
		t.Errorf("renewal started at %v, want %v; the next refresh is at %v", next.UpdatedAt, first.RenewAt, next.RefreshAt)
	}
	f.await("a.test", func(c *state.Certificate) bool { return c.Directory != "" && c.NotAfter.After(first.NotAfter) })
	f.issued("a.test", f.useAuthority(acmetest.Config{}))
	f.route(ingress.TLSInternal, "a.test")
	f.issued("a.test", nil)
}

func TestNewLeaderResumesTheOrder(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"/authZ/", "/chalZ/", "/finalize-order/", "/certZ/"} {
		f := newFixture(t)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		var stored atomic.Pointer[state.Certificate]
		ca := f.useAuthority(acmetest.Config{OnRequest: func(r *http.Request) {
			if strings.HasPrefix(r.URL.Path, step) {
				stored.CompareAndSwap(nil, f.View().Certificate("a.test"))
				cancel()
			}
		}})
		f.route(ingress.TLSAuto, "a.test")
		f.lead(ctx)()
		cancel()
		f.lead(t.Context())
		if c, key := f.issued("a.test", ca), stored.Load().Order.Key; key == nil || !bytes.HasSuffix(c.PEM, key) {
			t.Errorf("%s: the certificate is not from the first order", step)
		}
	}
}

// delayFirst holds the first request for a step back until just before the second one, and calls onHeld when it arrives.
func delayFirst(step string, onHeld func(), api http.Handler) http.Handler {
	var count atomic.Int32
	held := make(chan *http.Request, 1)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, step) {
			api.ServeHTTP(w, r)
			return
		}
		switch count.Add(1) {
		case 1:
			body, _ := io.ReadAll(r.Body)
			late := r.Clone(context.WithoutCancel(r.Context()))
			late.Body = io.NopCloser(bytes.NewReader(body))
			held <- late
			onHeld()
			return
		case 2:
			api.ServeHTTP(httptest.NewRecorder(), <-held)
		}
		api.ServeHTTP(w, r)
	})
}

func TestALateRequestOfTheOldLeaderKeepsTheOrder(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"/chalZ/", "/finalize-order/"} {
		f := newFixture(t)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		ca := f.useAuthority(acmetest.Config{Wrap: func(api http.Handler) http.Handler { return delayFirst(step, cancel, api) }})
		f.route(ingress.TLSAuto, "a.test")
		f.lead(ctx)()
		cancel()
		key := f.View().Certificate("a.test").Order.Key
		f.lead(t.Context())
		if c := f.issued("a.test", ca); key == nil || !bytes.HasSuffix(c.PEM, key) {
			t.Errorf("%s: the certificate is not from the first order", step)
		}
	}
}

func TestFailingHosts(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ca := f.useAuthority(acmetest.Config{})
	f.route(ingress.TLSAuto, "hangs.test", "missing.test", "nat.test", "firewall.test", "short", "works.test")
	ctx, cancel := context.WithCancel(t.Context())
	wait := f.lead(ctx)
	f.issued("works.test", ca)
	for host, want := range map[string]string{
		"missing.test": "does not resolve", "nat.test": "DNS points nat.test to 127.0.0.1,",
		"firewall.test": "the authority reported unauthorized", "short": "set tls to internal",
	} {
		c := f.await(host, func(c *state.Certificate) bool { return c.Error != "" })
		if !strings.Contains(c.Error, want) || strings.Contains(c.Error, "private") || c.PEM == nil || !c.RetryAt.After(c.UpdatedAt) {
			t.Errorf("%s: got %q and a retry at %v, want %q", host, c.Error, c.RetryAt, want)
		}
	}
	cancel()
	wait()
	nat, rejected := *f.View().Certificate("nat.test"), *f.View().Certificate("firewall.test")
	nat.Order.Failures, rejected.RetryAt = maxFailures, time.Now().Add(day)
	f.Put(&nat, &rejected)
	f.lead(t.Context())
	f.issued("nat.test", ca)
	if f.View().Certificate("firewall.test").Order.Rejections != rejected.Order.Rejections {
		t.Error("the new leader ignored the backoff")
	}
	settings := f.View().RouteSettings()
	settings.ACMEEmail = "b@shop.test"
	f.configure(settings)
	f.await("firewall.test", func(c *state.Certificate) bool {
		return c.Order.RejectedAt.After(rejected.Order.RejectedAt) && c.Order.Rejections == 1 && strings.Contains(c.Error, "403")
	})
	settings.ACMERoots = ""
	f.configure(settings)
	f.await("firewall.test", func(c *state.Certificate) bool { return strings.Contains(c.Error, "--acme-ca-file") })
}

func TestRejectionsInTheFirstHour(t *testing.T) {
	for errCheck, want := range map[error]int{nil: 4, errUnreachable: 1, errOtherServer: 1, errors.New("no record"): 0} {
		c := &state.Certificate{RetryAt: time.Now()}
		for end := c.RetryAt.Add(time.Hour); c.RetryAt.Before(end); {
			var errOrder error
			if errCheck == nil || overruled(errCheck, c.Order, c.RetryAt) {
				errOrder = acme.Problem{Status: http.StatusForbidden, Detail: "denied"}
			}
			recordFailure(c, errCheck, errOrder, c.RetryAt)
		}
		if c.Order.Rejections != want || strings.Contains(c.Error, "denied") != (want > 0) {
			t.Errorf("self-check %v: got %d rejections and %q, want %d", errCheck, c.Order.Rejections, c.Error, want)
		}
	}
}

func TestRenewalWindow(t *testing.T) {
	at := func(days int) time.Time { return time.Date(2030, 1, days, 0, 0, 0, 0, time.UTC) }
	for _, row := range []struct{ start, end, want int }{{0, 90, 60}, {-2, -1, -2}, {70, 72, 70}, {95, 99, 60}} {
		c, info := &state.Certificate{RenewAt: at(60), NotAfter: at(90)}, acme.RenewalInfo{SelectedTime: at(row.start)}
		info.SuggestedWindow.Start, info.SuggestedWindow.End = at(row.start), at(row.end)
		applyRenewalInfo(c, info, at(1))
		applyRenewalInfo(c, acme.RenewalInfo{}, at(2))
		if !c.RenewAt.Equal(at(row.want)) {
			t.Errorf("%v: renews at %v", row, c.RenewAt)
		}
	}
}
