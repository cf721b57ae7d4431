//go:build docker

package upgrade

import (
	"os"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// TestMigrationKeepsUDPClients has clients that keep their socket through a migration and its rollback.
func TestMigrationKeepsUDPClients(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	d := &migration{harness.Ledger{Site: harness.NewSite(t, 3)}}
	h1, h2 := d.Host(1), d.Host(2)
	harness.Must(t, d.FormSwarm(t.Context(), 1))
	harness.EngineDocker(t, h1, strings.Fields("service create -q --no-resolve-image --name echo --hostname echo --update-monitor 1s "+
		"--constraint node.hostname==h2 -e UDP_ADDR=:7000 -p 7000:7000/udp -p mode=host,published=7001,target=7000,protocol=udp "+
		harness.Image)...)
	d.formBesideSwarm(t)
	clients := []*harness.UDPClient{harness.Outside.StartUDP(t, harness.At(h2.Addr, 7001))}
	for _, h := range d.Hosts() {
		clients = append(clients, harness.Outside.StartUDP(t, harness.At(h.Addr, 7000)))
	}
	onSwarm := clients
	if _, err := os.Stat("/proc/net/ip_vs"); err != nil {
		t.Log("Swarm's routing mesh needs IPVS, so only the host-mode port is checked on Swarm")
		onSwarm = clients[:1]
	}
	answered := func(clients []*harness.UDPClient) {
		t.Helper()
		for _, c := range clients {
			c.Answered(t, "echo to ")
		}
	}
	answered(onSwarm)

	migrate := []string{"migrate", "from-swarm", "--yes", "--engine", "unix://" + h1.DockerSocket()}
	harness.Shoal(t, h1, migrate...)
	answered(clients)
	harness.Shoal(t, h1, append(migrate, "--rollback")...)
	answered(onSwarm)
}
