package certificate

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/mholt/acmez/v3/acme"

	"shoal/api/ingress"
	"shoal/internal/net/outbound"
	"shoal/raftstore/state"
)

const (
	refreshEvery = 6 * time.Hour
	// maxFailures take about a minute. After them, a failed self-check is overruled, or an open order is abandoned.
	maxFailures = 5
)

// attempt is one try to order a certificate, or to refresh its renewal time.
type attempt struct {
	*Controller
	account  string
	cancel   context.CancelFunc
	cert     *state.Certificate // at the start
	issuer   *state.Issuer
	settings ingress.Settings
	usesDNS  bool
	client   *acme.Client
}

// run stores the outcome, and returns an error only if it cannot.
func (a *attempt) run(ctx context.Context) error {
	transport := a.newTransport()
	defer transport.CloseIdleConnections()
	return a.runWith(ctx, transport)
}

func (a *attempt) newTransport() *http.Transport {
	transport := outbound.NewTransport(nil)
	if a.settings.ACMERoots != "" {
		roots, err := x509.SystemCertPool()
		if err != nil {
			roots = x509.NewCertPool()
		}
		roots.AppendCertsFromPEM([]byte(a.settings.ACMERoots))
		transport.TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	}
	return transport
}

func (a *attempt) runWith(ctx context.Context, transport http.RoundTripper) error {
	recorder := &retryRecorder{next: transport}
	a.client = &acme.Client{
		Directory: a.settings.ACMEDirectory, UserAgent: "shoal", PollInterval: pollInterval,
		HTTPClient: &http.Client{Transport: recorder, Timeout: 30 * time.Second},
	}
	if time.Now().Before(nextOrder(a.cert, a.settings)) {
		return a.refresh(ctx)
	}
	var errCheck, errOrder error
	if a.cert.Order.URL == "" {
		errCheck = a.check(ctx)
	}
	if errCheck == nil || overruled(errCheck, a.cert.Order, time.Now()) {
		errOrder = a.order(ctx)
		if errOrder == nil {
			a.config.Log.Info("obtained a certificate", "host", a.cert.Host)
			return nil
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if errOrder != nil {
		a.config.Log.Warn("failed to order a certificate", "host", a.cert.Host, "error", describe(errOrder))
	}
	return a.update(ctx, func(c *state.Certificate) error {
		recordFailure(c, errCheck, errOrder, time.Now().UTC())
		if recorder.retryAt.After(c.RetryAt) {
			c.RetryAt = recorder.retryAt
		}
		return nil
	})
}

// overruled reports whether to order although the self-check failed. Behind NAT without hairpinning,
// the leader reaches nothing or the router's own page, while the authority reaches the cluster.
func overruled(errCheck error, o state.CertificateOrder, now time.Time) bool {
	resolves := errors.Is(errCheck, errUnreachable) || errors.Is(errCheck, errOtherServer)
	return resolves && o.Failures >= maxFailures && now.Sub(o.RejectedAt) >= delay(time.Hour, 2, o.Rejections, 24*time.Hour)
}

func delay(first time.Duration, factor float64, count int, limit time.Duration) time.Duration {
	return time.Duration(min(float64(first)*math.Pow(factor, float64(count-1)), float64(limit)))
}

// recordFailure retries soon what costs nothing, and allows four rejections in the first hour.
func recordFailure(c *state.Certificate, errCheck, errOrder error, now time.Time) {
	o := &c.Order
	o.Failures++
	c.Error, c.RetryAt = o.Rejection, now.Add(delay(2*time.Second, 2, o.Failures, 5*time.Minute))
	if errOrder != nil {
		c.Error = describe(errOrder)
	}
	problem, responded := errors.AsType[acme.Problem](errOrder)
	if responded && problem.Status < http.StatusInternalServerError || o.URL != "" && o.Failures > maxFailures {
		o.URL, o.Key, o.Rejections, o.Rejection, o.RejectedAt = "", nil, o.Rejections+1, c.Error, now
		if errCheck == nil {
			c.RetryAt = now.Add(delay(15*time.Second, 6, o.Rejections, 6*time.Hour))
		}
	}
	if errCheck != nil {
		c.Error = strings.TrimSuffix(errCheck.Error()+"; "+c.Error, "; ")
	}
}

// describe returns the error of an order as one line of limited length.
func describe(err error) string {
	text := err.Error()
	if p, ok := errors.AsType[acme.Problem](err); ok {
		text = "the authority reported " + strings.TrimPrefix(p.Type, acme.ProblemTypeNamespace) + ": " + p.Detail
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		text = "the certificate of the ACME directory is not trusted: run 'shoal route settings --acme-ca-file FILE'"
	}
	return fmt.Sprintf("%.500s", strings.Join(strings.FieldsFunc(text, unicode.IsControl), " "))
}

// update changes the stored certificate, unless the attempt has become obsolete.
func (a *attempt) update(ctx context.Context, change func(*state.Certificate) error) error {
	return a.config.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		old := v.Certificate(a.cert.Host)
		if old == nil || old.Order.Account != a.account {
			a.cancel()
			return nil, context.Canceled
		}
		c := *old
		err := change(&c)
		return []state.Change{state.Put(&c)}, err
	})
}

// refresh asks the authority when to renew (RFC 9773). Without a response, the time stays.
func (a *attempt) refresh(ctx context.Context) error {
	info, err := a.renewalInfo(ctx)
	if err != nil {
		a.config.Log.Debug("no renewal information", "host", a.cert.Host, "error", err)
	}
	return a.update(ctx, func(c *state.Certificate) error {
		applyRenewalInfo(c, info, time.Now().UTC())
		return nil
	})
}

func (a *attempt) renewalInfo(ctx context.Context) (acme.RenewalInfo, error) {
	ctx, cancel := context.WithDeadline(ctx, a.cert.RenewAt)
	defer cancel()
	pair, err := ingress.ParseCertificate(a.cert.PEM)
	err = errors.Join(err, a.pace.Wait(ctx))
	if err != nil {
		return acme.RenewalInfo{}, err
	}
	return a.client.GetRenewalInfo(ctx, pair.Leaf)
}

func applyRenewalInfo(c *state.Certificate, info acme.RenewalInfo, now time.Time) {
	c.RefreshAt = now.Add(refreshEvery)
	if info.RetryAfter != nil {
		c.RefreshAt = now.Add(min(max(info.RetryAfter.Sub(now), time.Minute), 24*time.Hour))
	}
	window := info.SuggestedWindow
	if info.HasWindow() && info.SelectedTime.Before(c.NotAfter) && (c.RenewAt.Before(window.Start) || c.RenewAt.After(window.End)) {
		c.RenewAt = info.SelectedTime
	}
}
