//go:build docker

package network

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// echoFlags are the flags of a service that answers UDP under its own name.
const echoFlags = "-e UDP_ADDR=:7000 --hostname {{.Service.Name}} --update-monitor 1s "

// udpClients send to a port on every host, over IPv4 and IPv6.
func udpClients(t *testing.T, port int, hosts ...*lab.Host) (clients []*harness.UDPClient) {
	t.Helper()
	for _, h := range hosts {
		for _, addr := range []string{h.Addr, h.Addr6} {
			clients = append(clients, harness.Outside.StartUDP(t, harness.At(addr, port)))
		}
	}
	return clients
}

func allAnswered(t *testing.T, clients []*harness.UDPClient, want string) {
	t.Helper()
	for _, c := range clients {
		c.Answered(t, want)
	}
}

// udpClientsKeepTheirSocket has clients that send before the rules for them exist.
func udpClientsKeepTheirSocket(t *testing.T, s *harness.Site) {
	h1, h2 := s.Host(1), s.Host(2)
	harness.Shoal(t, h1, "network", "create", "datagrams")
	task := s.RunService(t, h1, "client", "--network datagrams")

	clients := append(udpClients(t, 7002, h1, h2), harness.HostNamespace(h1).StartUDP(t, "127.0.0.1:7002"))
	hostMode := harness.Outside.StartUDP(t, harness.At(h2.Addr, 7003))
	hostMode.AwaitUntranslated(t, h2)
	s.CreateService(t, "direct", echoFlags+"--constraint node.hostname==h2 -p mode=host,published=7003,target=7000,protocol=udp")
	s.RunService(t, h2, "echo", echoFlags+"--network datagrams -p 7002:7000/udp")
	allAnswered(t, clients, "echo to ")
	hostMode.Answered(t, "direct to ")

	vip := s.VIP(t, "echo", "datagrams")
	// The firewall's own rules keep conntrack at work while shoal's are missing.
	harness.Must(t, h1.Daemon().Pause())
	const firewall = "table inet own { chain in { type filter hook input priority 0; ct state invalid drop; }; }"
	harness.OnHost(t, h1, "nft 'flush ruleset; %s'", firewall)
	toVIP := task.StartUDP(t, harness.At(vip, 7000))
	toOtherNode := task.StartUDP(t, harness.At(h2.Addr, 7002))
	clients = append(append(clients, toVIP, toOtherNode), udpClients(t, 7002, h1)...)
	toVIP.AwaitUntranslated(t, h1)
	harness.Must(t, h1.Daemon().Resume())
	allAnswered(t, clients, "echo to ")
}

// TestUDPClientsAcrossChanges keeps clients through everything that moves a port.
func TestUDPClientsAcrossChanges(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	// Without its proxy, nothing but the engine's NAT rule serves a host-mode port.
	noProxy := lab.HostConfig{EngineArgs: []string{"--userland-proxy=false"}}
	s := harness.FormSite(t, 2, 1, lab.HostConfig{}, noProxy)
	for _, part := range []struct {
		name string
		run  func(*testing.T, *harness.Site)
	}{
		{"a service replaces docker run", udpReplacesContainer},
		{"docker run replaces a service", udpReplacedByContainer},
		{"a port is added", udpPortAdded},
		{"a sleeping service wakes", udpWakes},
		{"readiness and updates", udpFollowsTasks},
		{"hosts reboot", udpSurvivesReboots},
		{"a restore removes a port", udpPortLostInRestore},
		{"a node leaves", udpNodeLeaves}, // removes h2
	} {
		t.Run(part.name, func(t *testing.T) { part.run(t, s) })
	}
}

func udpReplacesContainer(t *testing.T, s *harness.Site) {
	h1 := s.Host(1)
	harness.EngineDocker(t, h1, strings.Fields("run -d --name old -h old -e UDP_ADDR=:7000 -p 7001:7000/udp "+harness.Image)...)
	clients := udpClients(t, 7001, h1)
	allAnswered(t, clients, "old to ")
	s.RunService(t, h1, "new", echoFlags+"-p 7001:7000/udp")
	allAnswered(t, clients, "old to ")
	harness.EngineDocker(t, h1, "rm", "-f", "old")
	allAnswered(t, clients, "new to ")
}

// udpReplacedByContainer is like the rollback of a migration: the engine adds a NAT rule
// and binds the port, and before version 23 deletes no flows.
func udpReplacedByContainer(t *testing.T, s *harness.Site) {
	h2 := s.Host(2)
	s.RunService(t, h2, "former", echoFlags+"-p 7008:7000/udp")
	client := harness.Outside.StartUDP(t, harness.At(h2.Addr, 7008))
	client.Answered(t, "former to ")
	harness.Shoal(t, s.Host(1), "service", "rm", "former")
	client.AwaitUntranslated(t, h2)
	harness.EngineDocker(t, h2, strings.Fields("run -d -h plain -e UDP_ADDR=:7000 -p 7008:7000/udp "+harness.Image)...)
	client.Answered(t, "plain to ")
}

func udpPortAdded(t *testing.T, s *harness.Site) {
	clients := append(udpClients(t, 7002, s.Hosts()...), harness.Outside.StartUDP(t, harness.At(s.Host(2).Addr, 7003)))
	s.RunService(t, s.Host(2), "added", echoFlags)
	harness.Shoal(t, s.Host(1), "service", "update", "--publish-add", "7002:7000/udp",
		"--publish-add", "mode=host,published=7003,target=7000,protocol=udp", "added")
	allAnswered(t, clients, "added to ")
}

func udpWakes(t *testing.T, s *harness.Site) {
	client := harness.Outside.StartUDP(t, harness.At(s.Host(1).Addr, 7004))
	s.CreateService(t, "sleeper", echoFlags+"--replicas 0 --label shoal.autoscale=min=0,max=1,idle=5m -p 7004:7000/udp")
	client.Answered(t, "sleeper to ")
}

func udpFollowsTasks(t *testing.T, s *harness.Site) {
	h1 := s.Host(1)
	harness.Shoal(t, h1, "network", "create", "--ipv6", "front")
	task := s.RunService(t, h1, "client", "--network front")
	server := s.RunService(t, s.Host(2), "probed", echoFlags+"--network front -p 7005:7000/udp --update-order start-first "+
		"--readiness-probe http=8080,path=/healthz,period=200ms,failure-threshold=1")
	onHost := harness.HostNamespace(h1).StartUDP(t, "127.0.0.1:7005")
	clients := append(udpClients(t, 7005, s.Hosts()...), onHost)
	addrs, err := s.Exec(t, h1, "client", "lookup", "probed")
	harness.Must(t, err)
	for vip := range strings.FieldsSeq(addrs) {
		clients = append(clients, task.StartUDP(t, harness.At(vip, 7000)))
	}
	allAnswered(t, clients, "probed to ")

	setReady(t, server, false)
	onHost.AwaitUntranslated(t, h1) // the host's own datagrams have an entry although they are refused
	setReady(t, server, true)
	allAnswered(t, clients, "probed to ")

	harness.Shoal(t, h1, "service", "update", "--hostname", "updated", "probed")
	allAnswered(t, clients, "updated to ")
	harness.Shoal(t, h1, "service", "scale", "probed=0")
	s.AwaitEmpty(t, "probed")
	harness.Shoal(t, h1, "service", "scale", "probed=1")
	allAnswered(t, clients, "updated to ")
}

func setReady(t *testing.T, task harness.Namespace, ready bool) {
	t.Helper()
	conn, err := task.Dial("tcp", "127.0.0.1:8080")
	harness.Must(t, err)
	defer conn.Close()
	_, err = fmt.Fprintf(conn, "PUT /healthz?ok=%t HTTP/1.0\r\n\r\n", ready)
	harness.Must(t, err)
	_, err = io.ReadAll(conn)
	harness.Must(t, err)
}

func udpSurvivesReboots(t *testing.T, s *harness.Site) {
	h1, h2 := s.Host(1), s.Host(2)
	s.RunService(t, h2, "stays", echoFlags+"-p 7006:7000/udp -p mode=host,published=7007,target=7000,protocol=udp")
	viaMesh, hostMode := harness.Outside.StartUDP(t, harness.At(h1.Addr, 7006)), harness.Outside.StartUDP(t, harness.At(h2.Addr, 7007))
	clients := append(udpClients(t, 7006, h1, h2), viaMesh, hostMode)
	allAnswered(t, clients, "stays to ")
	for h, own := range map[*lab.Host]*harness.UDPClient{h1: viaMesh, h2: hostMode} {
		harness.Must(t, h.PowerOff())
		harness.Must(t, h.PowerOn(t.Context()))
		harness.Must(t, h.StartEngine(t.Context()))
		own.AwaitUntranslated(t, h)
		harness.StartDaemon(t, h)
		allAnswered(t, clients, "stays to ")
	}
}

// hostProgramTakesOver checks that the clients reach a program that binds their port on h.
func hostProgramTakesOver(t *testing.T, h *lab.Host, port int, clients []*harness.UDPClient) {
	t.Helper()
	server, err := h.Start(t.Context(), "server", "env", fmt.Sprint("UDP_ADDR=:", port), harness.WebBin(t))
	harness.Must(t, err)
	allAnswered(t, clients, h.Name+" to ")
	harness.Must(t, server.Kill9())
}

// udpPortLostInRestore has a data plane that does not see the port go. That happens when a worker
// stores the restored state just before it restarts; here it starts without a stored state.
func udpPortLostInRestore(t *testing.T, s *harness.Site) {
	h1, h2 := s.Host(1), s.Host(2)
	backup, key := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "key")
	harness.Shoal(t, h1, "backup", backup)
	harness.Must(t, os.WriteFile(key, []byte(harness.Shoal(t, h1, "backup", "--show-key")), 0o600))
	s.RunService(t, h1, "later", echoFlags+"-p 7009:7000/udp")
	clients := udpClients(t, 7009, h2)
	allAnswered(t, clients, "later to ")
	harness.Must(t, h2.Daemon().Kill9())
	harness.Must(t, os.Remove(filepath.Join(h2.StateDir(), "worker", "assignments")))
	harness.Shoal(t, h1, "restore", "--key-file", key, backup)
	s.AwaitEmpty(t, "later")
	harness.StartDaemon(t, h2)
	hostProgramTakesOver(t, h2, 7009, clients)
	s.AwaitReady(t, h1, 2)
}

func udpNodeLeaves(t *testing.T, s *harness.Site) {
	h2 := s.Host(2)
	s.RunService(t, s.Host(1), "remains", echoFlags+"-p 7010:7000/udp")
	clients := udpClients(t, 7010, h2)
	allAnswered(t, clients, "remains to ")
	harness.Shoal(t, h2, "leave")
	hostProgramTakesOver(t, h2, 7010, clients)
}
