//go:build docker

package ingress

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/acmetest"
)

// site is a cluster of three managers with an ACME authority.
type site struct {
	*harness.Site
	user  harness.User
	roots *x509.CertPool // of that authority and the internal one
}

// newSite makes these names resolve to all hosts, and elsewhere.test to an address of the lab that serves nothing.
func newSite(t *testing.T, names ...string) *site {
	s := &site{Site: harness.FormSite(t, 3, 3, lab.HostConfig{Engine: "newest"}), roots: x509.NewCertPool()}
	s.user = harness.User{Host: s.Host(1), Dir: t.TempDir()}
	var lookups atomic.Int32
	authority := acmetest.Start(t, acmetest.Config{IP: s.GatewayAddr(), HTTPPort: 80, Lifetime: time.Minute, Lookup: func(string) []netip.Addr {
		return []netip.Addr{netip.MustParseAddr(s.Host(1 + int(lookups.Add(1))%3).Addr)}
	}})
	s.roots.AppendCertsFromPEM(authority.Root)
	hosts := "127.0.0.1 localhost\n" + s.freeAddr(201) + " elsewhere.test\n"
	for _, h := range s.Hosts() {
		hosts += h.Addr + " " + strings.Join(names, " ") + "\n"
	}
	for _, h := range s.Hosts() {
		harness.OnHost(t, h, "mount --bind %s /etc/hosts", s.write(t, "hosts", hosts))
	}
	s.user.Expect(t, "shoal route settings --acme-email admin@example.com --acme-directory "+authority.Directory+
		" --acme-ca-file "+s.write(t, "acme.pem", authority.APIRoot), 0)
	return s
}

func (s *site) write(t *testing.T, name, content string) (path string) {
	path = filepath.Join(s.user.Dir, name)
	harness.Must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (s *site) freeAddr(last byte) string {
	addr := netip.MustParseAddr(s.Host(1).Addr).As4()
	addr[3] = last
	return netip.AddrFrom4(addr).String()
}

// through returns a client that connects to addr, whatever the host of a URL is, and follows no redirects.
func (s *site) through(addr string) *http.Client {
	dial := func(ctx context.Context, network, target string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(target)
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(addr, port))
	}
	return &http.Client{
		Transport: &http.Transport{DialContext: dial, TLSClientConfig: &tls.Config{RootCAs: s.roots, MinVersion: tls.VersionTLS12}},
		Timeout:   time.Minute, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// get returns the status, the location and the body, or else the error.
func get(ctx context.Context, c *http.Client, url string) (text string, leaf *x509.Certificate) {
	// With a body that it cannot rewind, the client does not hide a lost request by repeating it.
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, io.NopCloser(strings.NewReader("x")))
	if err != nil {
		return err.Error(), nil
	}
	request.ContentLength = 1
	response, err := c.Do(request)
	if err != nil {
		return err.Error(), nil
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error(), nil
	}
	if response.TLS != nil {
		leaf = response.TLS.PeerCertificates[0]
	}
	return fmt.Sprintf("%s %s%s", response.Status, response.Header.Get("Location"), body), leaf
}

func (s *site) getOnce(t *testing.T, addr, url string) (string, *x509.Certificate) {
	c := s.through(addr)
	defer c.CloseIdleConnections()
	return get(t.Context(), c, url)
}

// serves waits until every host responds with want.
func (s *site) serves(t *testing.T, url, want string) {
	t.Helper()
	for _, h := range s.Hosts() {
		harness.WaitFor(t, url+" through "+h.Name, func() (string, bool) {
			got, _ := s.getOnce(t, h.Addr, url)
			return got, strings.Contains(got, want)
		})
	}
}

// load sends keep-alive requests through every host, until finish is called and atLeast were sent.
func (s *site) load(t *testing.T, url string, pause time.Duration, atLeast int64) (finish func()) {
	stop := s.measure(t, url, pause, atLeast, t.Errorf)
	return func() { stop() }
}

// measure is load that passes the first failures to report. stop returns their share.
func (s *site) measure(t *testing.T, url string, pause time.Duration, atLeast int64, report func(string, ...any)) (stop func() float64) {
	var clients sync.WaitGroup
	var sent, lost atomic.Int64
	var done atomic.Bool
	for _, h := range s.Hosts() {
		clients.Go(func() {
			c := s.through(h.Addr)
			defer c.CloseIdleConnections()
			for tick := time.Tick(pause); (!done.Load() || sent.Load() < atLeast) && t.Context().Err() == nil; <-tick {
				got, _ := get(t.Context(), c, url)
				sent.Add(1)
				if !strings.HasPrefix(got, hello) && lost.Add(1) <= 5 {
					report("through %s at %s: %s", h.Name, time.Now().Format(time.StampMilli), got)
				}
			}
		})
	}
	t.Cleanup(clients.Wait)
	return func() float64 {
		done.Store(true)
		clients.Wait()
		t.Logf("%d of %d requests were lost", lost.Load(), sent.Load())
		return float64(lost.Load()) / float64(sent.Load())
	}
}
