//go:build docker

package network

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// TestRealStack runs nginx, PostgreSQL and Redis on three hosts behind
// default-deny firewalls, and scales and updates the stack under load.
func TestRealStack(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	for _, c := range []struct {
		name  string
		hosts []lab.HostConfig
	}{
		{"open", []lab.HostConfig{{}}},
		{"installed", []lab.HostConfig{{Firewall: lab.UFW}}},
		{"newest", []lab.HostConfig{{Engine: "newest", Firewall: lab.UFW}}},
		{"26", []lab.HostConfig{{Engine: "26", Firewall: lab.UFW}}},
		{"containerd-store", []lab.HostConfig{{Engine: "newest", ContainerdStore: true, Firewall: lab.UFW}}},
		{"firewalld", []lab.HostConfig{{Engine: "newest", Firewall: lab.Firewalld}}},
		{"mixed", []lab.HostConfig{{}, {Engine: "26", IptablesLegacy: true, Firewall: lab.UFW}, {Engine: "newest", ContainerdStore: true}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newRealStack(t, c.hosts...)
			s.changeUnderLoad(t)
			s.checkData(t)
			harness.Shoal(t, s.Host(1), "stack", "rm", "real")
			harness.NothingLeft(t, s.Site, "real")
		})
	}
}

// TestEngineUpgrade upgrades one engine after another under a running cluster.
func TestEngineUpgrade(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := newRealStack(t, lab.HostConfig{Engine: "26", Firewall: lab.UFW})
	for _, h := range s.Hosts() {
		harness.Must(t, h.StopEngine(t.Context()))
		harness.Available(t, h.InstallEngine(t.Context(), "newest"))
		harness.Must(t, h.StartEngine(t.Context()))
		if v, err := s.Engines[h].ServerVersion(t.Context()); err != nil || strings.HasPrefix(v.Version, "26.") {
			t.Fatalf("%s runs Engine %s after the upgrade: %v", h.Name, v.Version, err)
		}
		s.AwaitReady(t, s.Host(1), 3)
		s.awaitTasks(t)
		s.checkPublishedPort(t)
		s.checkData(t)
	}
	s.changeUnderLoad(t)
}

// realStack is a cluster that runs testdata/realstack as the stack "real".
type realStack struct{ *harness.Site }

// newRealStack deploys the stack and writes to both databases.
func newRealStack(t *testing.T, hosts ...lab.HostConfig) realStack {
	t.Helper()
	s := realStack{harness.FormSite(t, 3, 1, hosts...)}
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.Nginx(), debian.PostgreSQL(), debian.Redis()))
	s.deploy(t, 1)
	s.checkPublishedPort(t)
	s.awaitDatabases(t)
	s.expect(t, "db-client", psql+`'create table orders as select generate_series(1, 20000) as id'`, "SELECT 20000")
	s.expect(t, "cache-client", "redis-cli -h cache set greeting hello", "OK")
	return s
}

const psql = `PGCONNECT_TIMEOUT=20 PGPASSWORD=$(cat /run/secrets/password) psql -h db -U postgres -Atc `

func (s realStack) deploy(t *testing.T, version int) {
	t.Helper()
	file, err := filepath.Abs("testdata/realstack/compose.yaml")
	harness.Must(t, err)
	hostShell(t, s.Host(1), fmt.Sprintf("VERSION=%d PASSWORD=for-tests $SHOAL stack deploy --resolve-image never --wait-timeout 5m -c %q real", version, file))
	s.awaitTasks(t)
}

func (s realStack) awaitTasks(t *testing.T) {
	t.Helper()
	for service, n := range map[string]int{"proxy": 2, "app": 2, "db": 1, "cache": 1, "db-client": 1, "cache-client": 1} {
		s.Converged(t, s.Host(1), "real_"+service, n)
	}
}

// exec runs a shell command in the first task of a service.
func (s realStack) exec(t *testing.T, service, command string) (string, error) {
	t.Helper()
	out, err := s.Host(1).Shoal(t.Context(), "exec", "real_"+service+".1", "timeout", "60", "sh", "-c", command)
	return strings.TrimSpace(out), err
}

func (s realStack) expect(t *testing.T, service, command, want string) {
	t.Helper()
	if got, err := s.exec(t, service, command); err != nil || got != want {
		t.Fatalf("%s in %s: got %q, %v; want %q", command, service, got, err, want)
	}
}

// awaitDatabases waits until the clients' nodes have learned of the running servers.
func (s realStack) awaitDatabases(t *testing.T) {
	t.Helper()
	for service, command := range map[string]string{"db-client": "pg_isready -h db", "cache-client": "redis-cli -h cache ping"} {
		harness.WaitFor(t, command, func() (string, bool) {
			out, err := s.exec(t, service, command)
			return fmt.Sprint(out, err), err == nil
		})
	}
}

// checkData reads back what newRealStack wrote. The rows fill many full-size packets.
func (s realStack) checkData(t *testing.T) {
	t.Helper()
	s.awaitDatabases(t)
	s.expect(t, "db-client", psql+`'select id from orders' | wc -l`, "20000")
	s.expect(t, "cache-client", "redis-cli -h cache get greeting", "hello")
}

// checkPublishedPort waits until every node answers enough consecutive requests
// to have used each replica, and checks that nginx sees the client's address.
func (s realStack) checkPublishedPort(t *testing.T) {
	t.Helper()
	for _, h := range s.Hosts() {
		harness.WaitFor(t, "the published port on "+h.Name, func() (string, bool) {
			for range 20 {
				_, client, err := harness.Ask(t.Context(), "http://"+net.JoinHostPort(h.Addr, "8080"))
				if err != nil {
					return err.Error(), false
				}
				if client != s.GatewayAddr() {
					t.Fatalf("through %s nginx saw client %s, want %s", h.Name, client, s.GatewayAddr())
				}
			}
			return "", true
		})
	}
}

// changeUnderLoad scales both nginx tiers up and down and updates them while
// requests arrive through every node.
func (s realStack) changeUnderLoad(t *testing.T) {
	t.Helper()
	stop := sync.OnceValue(s.StartLoad(t, 100))
	defer stop()
	for _, n := range []int{4, 2} {
		harness.Scale(t, s.API[s.Host(1)], "real_proxy", uint64(n))
		harness.Scale(t, s.API[s.Host(1)], "real_app", uint64(n))
		s.Converged(t, s.Host(1), "real_proxy", n)
		s.Converged(t, s.Host(1), "real_app", n)
	}
	s.deploy(t, 2)
	r := stop()
	t.Log(harness.DescribeLoad(r))
	harness.NoRequestFailed(t, s.Site, r)
	if n := r.Clients[netip.MustParseAddr(s.GatewayAddr())]; n != r.Sent {
		t.Errorf("%d of %d responses show the client's address", n, r.Sent)
	}
	if r.Versions["1.1"] == 0 || r.Versions["2.2"] == 0 {
		t.Errorf("responses by proxy.app version: %v; want both 1.1 and 2.2", r.Versions)
	}
}
