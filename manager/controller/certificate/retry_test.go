package certificate

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/api/ingress"
	"shoal/internal/test/acmetest"
)

// failingOrders responds to each new order with an error, and passes other requests on.
type failingOrders struct {
	next       http.RoundTripper
	status     int
	retryAfter string
	plain      int // orders that replace no certificate
}

func (f *failingOrders) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != "/order-plz" {
		return f.next.RoundTrip(r)
	}
	var signed struct{ Payload string }
	if err := json.NewDecoder(r.Body).Decode(&signed); err != nil {
		return nil, err
	}
	order, err := base64.RawURLEncoding.DecodeString(signed.Payload)
	if !strings.Contains(string(order), `"replaces"`) {
		f.plain++
	}
	header := http.Header{"Content-Type": {"application/problem+json"}, "Retry-After": {f.retryAfter}}
	return &http.Response{StatusCode: f.status, Header: header, Body: io.NopCloser(strings.NewReader(`{"detail": "later"}`))}, err
}

func TestFailedRenewal(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ca := f.useAuthority(acmetest.Config{})
	f.route(ingress.TLSAuto, "shop.test")
	ctx, cancel := context.WithCancel(t.Context())
	wait := f.lead(ctx)
	issued := *f.issued("shop.test", ca)
	cancel()
	wait()
	issued.RenewAt = time.Now()
	for _, test := range []struct {
		status, failures int
		retryAfter       string
		wantDelay        time.Duration
		wantPlain        bool
	}{
		{status: 503, retryAfter: "600", wantDelay: 10 * time.Minute},
		{status: 429, retryAfter: time.Now().Add(3 * time.Hour).UTC().Format(http.TimeFormat), wantDelay: 3 * time.Hour},
		{status: 429, retryAfter: "99999999", wantDelay: day},
		{status: 500},
		{status: 500, failures: maxFailures, wantDelay: time.Minute, wantPlain: true},
		{status: 409, wantPlain: true},
	} {
		t.Run(fmt.Sprint(test.status), func(t *testing.T) {
			due := issued
			due.Order.Failures = test.failures
			f.Put(&due)
			v := f.View()
			a := &attempt{Controller: New(Config{Store: f, Lookup: lookup}), account: due.Order.Account, cert: &due, issuer: v.Issuer(), settings: v.RouteSettings()}
			transport := a.newTransport()
			defer transport.CloseIdleConnections()
			authority := &failingOrders{next: transport, status: test.status, retryAfter: test.retryAfter}
			if err := a.runWith(t.Context(), authority); err != nil {
				t.Fatal(err)
			}
			got := f.View().Certificate("shop.test")
			delay := time.Until(got.RetryAt)
			if (delay-test.wantDelay).Abs() > time.Minute || (authority.plain > 0) != test.wantPlain || !strings.Contains(got.Error, "later") {
				t.Errorf("retry in %s after %d orders without replaces: %s", delay, authority.plain, got.Error)
			}
		})
	}
}
