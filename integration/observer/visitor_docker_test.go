//go:build docker

package observer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"shoal/integration/harness"
)

// visitor requests one URL again and again.
type visitor struct {
	mu                    sync.Mutex
	succeededAt, failedAt time.Time
	err                   error
}

func (v *visitor) works() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.succeededAt.After(v.failedAt)
}

func (v *visitor) lastFailure() (time.Time, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.failedAt, v.err
}

func (v *visitor) record(err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err == nil {
		v.succeededAt = time.Now()
		return
	}
	v.failedAt = time.Now()
	v.err = err
}

func (s *shop) startVisitor(t *testing.T, url string) *visitor {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AddCert(s.authority.cert)
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(addr)
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(s.via.Addr, port))
	}
	transport := &http.Transport{DialContext: dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots}}
	browser := &http.Client{Transport: transport, Timeout: 30 * time.Second}
	v := &visitor{}
	var visiting sync.WaitGroup
	t.Cleanup(visiting.Wait)
	visiting.Go(func() {
		for t.Context().Err() == nil {
			v.record(visitOnce(t.Context(), browser, url))
			harness.Hold(t, failurePause)
		}
	})
	return v
}

func visitOnce(ctx context.Context, browser *http.Client, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := browser.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", response.StatusCode)
	}
	return nil
}
