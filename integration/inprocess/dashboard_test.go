package inprocess

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/internal/limit"
)

// dashboardUser is an HTTPS client that trusts only a machine's self-signed certificate.
type dashboardUser struct {
	*http.Client
	url string
}

// enableDashboard restarts m with a dashboard.
func (m *machine) enableDashboard() dashboardUser {
	m.t.Helper()
	m.stop()
	m.dashboard.Addr, m.dashboard.Hosts = m.addr+":9443", []string{"ui.example.com"}
	m.start()
	roots := x509.NewCertPool()
	harness.WaitFor(m.t, "the dashboard's certificate", func() (string, bool) {
		data, err := os.ReadFile(filepath.Join(m.dir, "state", "dashboard.pem"))
		return fmt.Sprint(err), roots.AppendCertsFromPEM(data)
	})
	jar, _ := cookiejar.New(nil)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	u := dashboardUser{&http.Client{Jar: jar, Transport: transport}, "https://" + m.dashboard.Addr}
	u.await(m.t, "200 OK", func() (*http.Response, error) { return u.Get(u.url + "/login") })
	return u
}

// await repeats a request until its status and body contain want.
func (u dashboardUser) await(t testing.TB, want string, send func() (*http.Response, error)) {
	t.Helper()
	harness.WaitFor(t, "the dashboard to show "+want, func() (string, bool) {
		resp, err := send()
		if err != nil {
			return err.Error(), false
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		got := resp.Status + " " + string(body)
		return got, strings.Contains(got, want)
	})
}

func TestWorkerAcceptsDashboardLoginsOncePromoted(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 1)
	manager, worker := c.machines[0], c.machines[1]
	token, code := manager.shoal("token", "create", "-q", "--role", "viewer", "vic")
	if code != 0 {
		t.Fatal(token)
	}
	u := worker.enableDashboard()
	c.awaitNodes(manager, 1, 1)
	logIn := func() (*http.Response, error) { return u.PostForm(u.url+"/login", url.Values{"token": {token}}) }
	u.await(t, "not a swarm manager", logIn)
	if err := setRole(t, manager, worker.id(), swarm.NodeRoleManager); err != nil {
		t.Fatal(err)
	}
	c.awaitNodes(worker, 2, 0)
	u.await(t, "<strong>vic</strong>", logIn)
	if strings.Contains(worker.log(1<<20), strings.TrimSpace(token)) {
		t.Error("the token is in the daemon's log")
	}
}

func TestHostsAndConnectionsOfTheDashboardAreLimited(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1).machines[0]
	u := m.enableDashboard()
	for host, want := range map[string]string{"ui.example.com": "200 OK", "other.example.com": "421 "} {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, u.url+"/login", nil)
		r.Host = host
		u.await(t, want, func() (*http.Response, error) { return u.Do(r) })
	}
	for range 2 * limit.StrangersPerAddress { // earlier connections may still count at first
		conn, err := net.Dial("tcp", m.dashboard.Addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	harness.WaitFor(t, "a refused connection", func() (string, bool) {
		resp, err := u.Get(u.url + "/login")
		if err == nil {
			resp.Body.Close()
		}
		return "a response", err != nil
	})
}
