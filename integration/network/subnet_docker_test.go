//go:build docker

package network

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// hostShell runs a script in h and returns its standard output and error.
// The script finds the shoal binary in $SHOAL.
func hostShell(t *testing.T, h *lab.Host, script string) string {
	t.Helper()
	out, err := h.Run(t.Context(), "env", "SHOAL="+harness.ShoalBin(t), "sh", "-ec", "exec 2>&1; "+script)
	if err != nil {
		t.Fatal(out, err)
	}
	return strings.TrimSpace(out)
}

func TestSubnetsAvoidHostNetworks(t *testing.T) {
	t.Parallel()
	s := harness.NewSite(t, 2)
	manager, worker := s.Host(1), s.Host(2)
	hostShell(t, manager, "ip route add 10.0.0.0/16 dev eth0; ip route add 10.253.0.0/24 dev eth0")
	hostShell(t, worker, "ip route add 10.1.1.0/24 dev eth0 table 52; ip addr add 10.1.2.7/32 dev eth0; ip route add 0.0.0.0/1 dev eth0")
	harness.StartDaemon(t, manager)
	harness.StartDaemon(t, worker)
	if out, code := harness.ExitCode(t, manager, "init", "--advertise-addr", manager.Addr, "--mesh-pool", "10.253.0.0/16"); code == 0 || !strings.Contains(out, "overlaps with this host's network 10.253.0.0/24") {
		t.Fatalf("init with an overlapping mesh pool: exit %d: %s", code, out)
	}
	harness.Must(t, s.InitCluster(t.Context(), manager, "--advertise-addr", manager.Addr))
	harness.Shoal(t, worker, "join", "--token", harness.Shoal(t, manager, "join-token", "-q", "worker"), "--advertise-addr", worker.Addr, manager.Addr+":2377")
	s.AwaitReady(t, manager, 2)

	file := filepath.Join(t.TempDir(), "compose.yaml")
	harness.Must(t, os.WriteFile(file, []byte(`services: {web: {image: "web:1", networks: [auto, fixed], deploy: {replicas: 0}}}
networks: {auto: {}, fixed: {ipam: {config: [{subnet: 10.0.9.0/24}]}}}`), 0o600))
	const subnetOf = "$SHOAL network inspect --format '{{range .IPAM.Config}}{{.Subnet}}{{end}}' "
	for _, c := range []struct{ script, want string }{
		{subnetOf + "ingress", "10.1.0.0/24"},
		{"$SHOAL network create auto; " + subnetOf + "auto", "\n10.1.3.0/24"},
		{"$SHOAL network create --subnet 10.1.1.0/25 fixed", "overlaps with host network 10.1.1.0/24 on node h2"},
		{"! $SHOAL network create --subnet 10.249.0.0/24 mesh", "overlaps with 10.248.0.0/14"},
		{"$SHOAL stack deploy --detach --resolve-image never -c " + file + " app", "overlaps with host network 10.0.0.0/16 on node h1"},
		{subnetOf + "app_auto", "10.1.4.0/24"},
	} {
		if out := hostShell(t, manager, c.script); !strings.Contains(out, c.want) {
			t.Errorf("%s: got %q, want %q", c.script, out, c.want)
		}
	}
	harness.Must(t, worker.Cut())
	harness.Shoal(t, manager, "network", "create", "despite-unreachable-node")
}
