//go:build docker

package vm

import (
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	labvm "shoal/integration/lab/vm"
	"shoal/internal/test/tiertest"
)

// listFlows prints the UDP flows of the host and of Swarm's load balancer.
const listFlows = `conntrack -L -p udp
nsenter --net=/run/docker/netns/ingress_sbox sh -c 'conntrack -L -p udp; cat /proc/net/ip_vs /proc/net/ip_vs_conn'`

// TestMigrationKeepsUDPClientsWithIPVS has a client that keeps its socket through a migration and
// its rollback. It runs in a virtual machine, because Swarm's routing mesh needs IPVS.
func TestMigrationKeepsUDPClientsWithIPVS(t *testing.T) {
	tiertest.FullOnly(t)
	ctx := t.Context()
	l := lab.ForTest(t, lab.Config{Hosts: 1, NoEngines: true, Shoal: harness.ShoalBin(t)})
	h := l.Host(1)
	machine, err := labvm.Start(ctx, h)
	harness.Available(t, err)
	harness.Must(t, l.LoadImage(ctx, lab.WebImage(harness.Image, harness.WebBin(t))))
	harness.Must(t, machine.Upload(ctx, harness.ShoalBin(t), "/usr/local/bin/shoal"))
	_, err = machine.Shell(ctx, `chmod +x /usr/local/bin/shoal
		systemd-run shoal daemon --gossip-port 7948 --listen-addr 0.0.0.0:2378
		docker swarm init --advertise-addr `+h.Addr)
	harness.Must(t, err)
	harness.EngineDocker(t, h, strings.Fields("service create -q --no-resolve-image --name echo --hostname echo "+
		"-e UDP_ADDR=:7000 -p 7000:7000/udp "+harness.Image)...)
	harness.Must(t, l.InitCluster(t.Context(), h, "--advertise-addr", h.Addr, "--data-path-port", "4790", "--default-addr-pool", "10.224.0.0/12"))
	await(t, "the node to be ready", func() error { return contains("Ready")(h.Shoal(ctx, "node", "ls")) })
	client := harness.Outside.StartUDP(t, harness.At(h.Addr, 7000))
	defer func() {
		if t.Failed() {
			t.Log(machine.Shell(ctx, listFlows))
		}
	}()
	const throughSwarm = "echo to 10.0.0." // Swarm's mesh hides the client behind an address of its ingress network
	client.Answered(t, throughSwarm)

	migrate := []string{"migrate", "from-swarm", "--yes", "--engine", "unix://" + h.DockerSocket()}
	harness.Shoal(t, h, migrate...)
	client.Answered(t, "echo to 10.213.")
	harness.Shoal(t, h, append(migrate, "--rollback")...)
	client.Answered(t, throughSwarm)
}
