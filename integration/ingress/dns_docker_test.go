//go:build docker

package ingress

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// The key may change only the zone apps.test. The zone office.test delegates one challenge to it.
// Recursion follows that CNAME for pebble, and the root zone keeps it from asking other servers.
const (
	namedConfig = `%[4]s
options {
	directory "%[1]s"; pid-file none; session-keyfile none;
	listen-on port %[3]s { %[2]s; }; listen-on-v6 { none; };
	allow-recursion { any; }; notify no; dnssec-validation no;
};
controls {};
zone "." { type primary; file "root"; };
zone "apps.test" { type primary; file "apps.test"; update-policy { grant shoal zonesub TXT; }; };
zone "office.test" { type primary; file "office.test"; };
`
	zoneStart    = "$TTL 60\n@ SOA ns.invalid. admin.invalid. 1 60 60 60 60\n@ NS ns.invalid.\n"
	pebbleConfig = `{"pebble": {"listenAddress": %q, "managementListenAddress": %q, "certificate": "api.pem", "privateKey": "api.key",
		"httpPort": 1, "tlsPort": 1}}`
)

// startProgram runs one of Debian's servers until the test ends, and waits for its address.
func startProgram(t *testing.T, dir, address string, env []string, name string, args ...string) {
	program, err := exec.LookPath(name)
	if err != nil {
		tiertest.Unavailable(t, err)
	}
	var output strings.Builder
	server := exec.CommandContext(t.Context(), program, args...)
	server.Dir = dir
	server.Env = env
	server.Stdout = &output
	server.Stderr = &output
	harness.Must(t, server.Start())
	t.Cleanup(func() {
		_ = server.Wait() // the test's context kills it
		if t.Failed() {
			t.Log(name, output.String())
		}
	})
	harness.WaitFor(t, name, func() (string, bool) { return address, harness.Outside.Accepts(address) })
}

func (s *site) freeAddress(t *testing.T) string {
	l, err := net.Listen("tcp", harness.At(s.GatewayAddr(), 0))
	harness.Must(t, err)
	defer l.Close()
	return l.Addr().String()
}

// startBIND returns its address, and writes its key to the file tsig.
func (s *site) startBIND(t *testing.T) string {
	dir, err := os.MkdirTemp("/var/cache/bind", "shoal-test-") //nolint:usetesting // Debian's AppArmor profile lets it write only there
	if err != nil {
		tiertest.Unavailable(t, err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	key := s.user.Expect(t, "/usr/sbin/tsig-keygen shoal | tee tsig", 0)
	address := s.freeAddress(t)
	ip, port, _ := net.SplitHostPort(address)
	for name, text := range map[string]string{
		"named.conf": fmt.Sprintf(namedConfig, dir, ip, port, key), "apps.test": zoneStart,
		"root":        zoneStart + "ns.invalid. A 127.0.0.1\n",
		"office.test": zoneStart + "_acme-challenge.wiki CNAME wiki.apps.test.\n",
	} {
		harness.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	startProgram(t, dir, address, []string{}, "/usr/sbin/named", "-g", "-4", "-n", "1", "-c", filepath.Join(dir, "named.conf"))
	return address
}

// startPebble returns the flags of "route settings" for Debian's pebble, and trusts its root.
func (s *site) startPebble(t *testing.T, resolver string) string {
	api := s.freeAddress(t)
	management := s.freeAddress(t)
	s.write(t, "pebble.json", fmt.Sprintf(pebbleConfig, api, management))
	certificate := s.user.Expect(t, "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble "+
		"-addext subjectAltName=IP:"+s.GatewayAddr()+" -keyout api.key -out api.pem 2>/dev/null && cat api.pem", 0)
	startProgram(t, s.user.Dir, management, []string{"PEBBLE_VA_NOSLEEP=1"}, "pebble", "-config", "pebble.json", "-dnsserver", resolver)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(certificate))
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	root, _ := get(t.Context(), client, "https://"+management+"/roots/0")
	if !s.roots.AppendCertsFromPEM([]byte(strings.TrimPrefix(root, "200 OK "))) {
		t.Fatalf("pebble's root is %s", root)
	}
	return "--acme-email admin@example.com --acme-ca-file api.pem --acme-directory https://" + api + "/dir"
}

// wildcard gets certificates for names that resolve to no node.
func (s *site) wildcard(t *testing.T) {
	server := s.startBIND(t)
	acme := s.startPebble(t, server)
	const create = "shoal service create -d --name wild --route '*.apps.test:8080' --route wiki.office.test:8080,tls=dns " + harness.Image
	s.user.Expect(t, create, 1, "needs a DNS provider")
	s.user.Expect(t, "shoal secret create tsig tsig && shoal route settings "+acme+
		" --dns-provider rfc2136 --dns-secret tsig --dns-server "+server+" --dns-resolver "+server, 0, "DNS provider:")
	s.user.Expect(t, create, 0)
	s.serves(t, "https://any.apps.test/", hello)
	s.serves(t, "https://wiki.office.test/", hello)
	for _, name := range []string{"_acme-challenge.apps.test.", "wiki.apps.test."} {
		harness.WaitFor(t, "the removal of "+name, func() (string, bool) {
			reply, err := dns.ExchangeContext(t.Context(), new(dns.Msg).SetQuestion(name, dns.TypeTXT), server)
			return fmt.Sprint(reply, err), err == nil && reply.Rcode == dns.RcodeNameError
		})
	}
	s.user.Expect(t, "shoal secret rm tsig", 1, "in use by DNS provider rfc2136")
}
