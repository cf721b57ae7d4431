//go:build docker

package smoke

import (
	"net/netip"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"shoal/integration/guide"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/acmetest"
	"shoal/internal/test/tiertest"
)

// TestTutorial follows the first guide on three fresh hosts without systemd, from a fourth, and then deploys the example of make demo.
func TestTutorial(t *testing.T) {
	tiertest.NeedsRoot(t, "build a lab")
	if _, err := exec.LookPath("dockerd"); err != nil {
		tiertest.Unavailable(t, err)
	}
	t.Parallel()
	s := harness.NewSite(t, 4)
	guide.StandIn(t, s, "nginx:stable", debian.Nginx())
	r, entry := guide.NewReader(t, s), s.Host(3).Addr
	key, err := s.Host(4).SSHClient(t.Context(), "")
	harness.Must(t, err)
	for _, h := range s.Hosts()[:3] {
		harness.Available(t, h.StartSSH(t.Context(), key, 22))
		harness.LogOnFailure(t, h)
	}
	for _, h := range s.Hosts() {
		harness.OnHost(t, h, "echo %s www.example.com >>/etc/hosts", entry)
	}
	authority := acmetest.Start(t, acmetest.Config{
		IP: s.GatewayAddr(), HTTPPort: 80, Lifetime: time.Hour,
		Lookup: func(string) []netip.Addr { return []netip.Addr{netip.MustParseAddr(entry)} },
	})
	const create = "--acme-email admin@example.com root@h1 root@h2 root@h3"
	r.Replace[create] = create + " && shoal route settings --acme-directory " + authority.Directory +
		" --acme-ca-file " + r.Save(t, "acme.pem", authority.APIRoot)
	r.Setup["laptop$"] = "export DOCKER_CONFIG=" + lab.SSHHome + "/.docker CURL_CA_BUNDLE=" + r.Save(t, "root.pem", string(authority.Root)) + "\n"
	r.Follow(t, "docs/getting-started.md")

	example := filepath.Join(r.Dir, "examples", "guestbook")
	harness.Must(t, lab.Build(t.Context(), "shoal/examples/guestbook", filepath.Join(example, "rootfs", "guestbook")))
	out, err := harness.Typed(t, s.Host(1), example, "shoal stack deploy --timeout 10m && curl -sS http://"+entry+":8080/")
	harness.Must(t, err)
	harness.Contains(t, out, "<h1>Welcome to the guestbook</h1>")
}
