//go:build docker

package ingress

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

const splitStack = `
services:
  a:
    image: ` + harness.Image + `
    environment: {VERSION: a}
    deploy: {replicas: 2}
    x-route:
      - split.test:8080,tls=off,weight=3,sticky
      - office.internal:8080,tls=internal,allow=203.0.113.0/24,allow=::/0
      - ${NAME:-first}.test:8080,tls=off
  b:
    image: ` + harness.Image + `
    environment: {VERSION: b}
    x-route: split.test:8080,tls=off,weight=1,sticky
`

func TestRouteOptions(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := newSite(t, "gateway.test")
	s.write(t, "compose.yaml", splitStack)
	s.user.Expect(t, "shoal stack deploy --resolve-image never shop", 0,
		"shop_a is reachable at https://office.internal\n", "shop_b is reachable at http://split.test\n")
	s.roots.AppendCertsFromPEM([]byte(s.user.Expect(t, "shoal route ca", 0)))
	s.serves(t, "http://split.test/", "version a")
	s.serves(t, "http://split.test/", "version b")
	s.serves(t, "https://office.internal/", "403 Forbidden")

	t.Run("Weights", s.weights)
	t.Run("Sticky", s.sticky)
	t.Run("IPv6", s.clientOverIPv6)
	t.Run("ProxyProtocol", s.proxyProtocol)
	t.Run("RollbackToTakenHost", s.rollbackToTakenHost)
	t.Run("Chart", s.chart)
	t.Run("Doctor", s.doctorTestsFloatingAddress)
}

func (s *site) weights(t *testing.T) {
	var responses strings.Builder
	for i := range 600 {
		got, _ := s.getOnce(t, s.Host(1+i%3).Addr, "http://split.test/")
		responses.WriteString(got)
	}
	a, b := strings.Count(responses.String(), "version a"), strings.Count(responses.String(), "version b")
	if a+b != 600 || b < 100 || b > 200 { // almost five standard deviations
		t.Errorf("weights 3 and 1 got %d and %d of 600 requests", a, b)
	}
}

func (s *site) sticky(t *testing.T) {
	jar, err := cookiejar.New(nil)
	harness.Must(t, err)
	tasks := map[string]int{}
	for i := range 30 {
		c := s.through(s.Host(1 + i%3).Addr)
		c.Jar = jar
		got, _ := get(t.Context(), c, "http://split.test/")
		c.CloseIdleConnections()
		harness.Contains(t, got, hello)
		task, _, _ := strings.Cut(got, " to ")
		tasks[task]++
	}
	if len(tasks) != 1 {
		t.Errorf("one client has reached %v", tasks)
	}
}

func (s *site) clientOverIPv6(t *testing.T) {
	for _, h := range s.Hosts() {
		for _, url := range []string{"http://split.test/", "https://office.internal/"} {
			got, _ := s.getOnce(t, h.Addr6, url)
			harness.Contains(t, got, hello)
		}
	}
}

func (s *site) proxyProtocol(t *testing.T) {
	addr := s.Host(2).Addr
	await := func(client, want string) {
		c := s.through(addr)
		c.Transport.(*http.Transport).DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, harness.At(addr, 443))
			if err == nil {
				_, err = fmt.Fprintf(conn, "PROXY TCP4 %s %s 40000 443\r\n", client, addr)
			}
			return conn, err
		}
		harness.WaitFor(t, want+" for "+client, func() (string, bool) {
			defer c.CloseIdleConnections()
			got, _ := get(t.Context(), c, "https://office.internal/")
			return got, strings.HasPrefix(got, want)
		})
	}
	s.user.Expect(t, "shoal route settings --proxy-protocol --trusted-proxy "+s.GatewayAddr()+"/32", 0)
	await("203.0.113.7", hello)
	await("198.51.100.7", "403 Forbidden")
	s.serves(t, "http://split.test/", hello) // without a header
	s.user.Expect(t, "shoal route settings --trusted-proxy "+s.freeAddr(201)+"/32", 0)
	await("203.0.113.7", "Get ") // the handshake fails
}

func (s *site) rollbackToTakenHost(t *testing.T) {
	const rollback = "shoal stack rollback --quiet shop"
	if out := s.user.Expect(t, "NAME=second "+deploy, 0); strings.Contains(out, "reachable") {
		t.Errorf("a quiet deploy has printed %s", out)
	}
	s.CreateService(t, "other", "--env VERSION=other --route first.test:8080,tls=off")
	s.user.Expect(t, rollback, 1, "first.test", "service other has it already")
	s.serves(t, "http://first.test/", "version other")
	s.serves(t, "http://second.test/", "version a")
	s.user.Expect(t, "shoal service rm other && "+rollback, 0)
	s.serves(t, "http://first.test/", "version a")
	s.serves(t, "http://second.test/", "404 Not Found")
}

func (s *site) chart(t *testing.T) {
	harness.Must(t, os.CopyFS(filepath.Join(s.user.Dir, "portal"), os.DirFS("testdata/portal")))
	s.user.Expect(t, "shoal app install portal ./portal --resolve-image never --set image="+harness.Image, 0)
	s.serves(t, "http://ingress.test/", hello)
	s.serves(t, "https://gateway.test/v1", hello)
	s.serves(t, "https://gateway.test/", "404 Not Found")
	s.user.Expect(t, "shoal app uninstall portal", 0)
	s.serves(t, "http://ingress.test/", "404 Not Found")
}

func (s *site) doctorTestsFloatingAddress(t *testing.T) {
	addr := s.freeAddr(200)
	doctor := func() string {
		out, _ := harness.ExitCode(t, s.Host(1), "doctor")
		return out
	}
	s.user.Expect(t, "shoal route settings --floating-address "+addr, 0)
	harness.WaitFor(t, "a holder", func() (string, bool) { return addr, harness.HostNamespace(s.Host(1)).Accepts(harness.At(addr, 80)) })
	if out := doctor(); strings.Contains(out, "--floating-address none") {
		t.Errorf("a warning about an address that works:\n%s", out)
	}
	for _, h := range s.Hosts() {
		harness.OnHost(t, h, "nft 'table ip cloud { chain in { type filter hook input priority 0; iif != lo ip daddr %s drop; }; }'", addr)
	}
	harness.Contains(t, doctor(), "unreachable from this node", "--floating-address none")
}
