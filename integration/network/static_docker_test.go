//go:build docker

package network

import (
	"fmt"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// TestAddresses covers ports on one address, static addresses and swarm-scoped
// networks of node-local drivers.
func TestAddresses(t *testing.T) {
	t.Parallel()
	s := harness.FormSite(t, 3, 1)
	s.Parallel(t, harness.Scenarios{"BoundPorts": boundPorts, "LocalNetworks": localNetworks})
	s.Alone(t, "StaticAddress", staticAddress)
}

func fetchFrom(t *testing.T, h *lab.Host, address string) (string, error) {
	return h.Run(t.Context(), harness.WebBin(t), "get", "http://"+address+"/")
}

func awaitAnswer(t *testing.T, h *lab.Host, address string) {
	t.Helper()
	harness.WaitFor(t, address+" to answer on "+h.Name, func() (string, bool) {
		out, err := fetchFrom(t, h, address)
		return fmt.Sprint(out, err), err == nil
	})
}

func wantNoAnswer(t *testing.T, h *lab.Host, addresses ...string) {
	t.Helper()
	for _, address := range addresses {
		if out, err := fetchFrom(t, h, address); err == nil {
			t.Errorf("%s answers on %s: %s", address, h.Name, out)
		}
	}
}

func wantShoalError(t *testing.T, h *lab.Host, want string, args ...string) {
	t.Helper()
	out, err := h.Shoal(t.Context(), args...)
	if err == nil {
		t.Errorf("%v succeeded", args)
	}
	harness.Contains(t, fmt.Sprint(out, err), want)
}

func deployText(t *testing.T, h *lab.Host, stack, file string) {
	t.Helper()
	_, err := h.RunInput(t.Context(), file, harness.ShoalBin(t), "-H", "unix://"+h.ShoalSocket(), "stack", "deploy", "-c", "-", stack)
	harness.Must(t, err)
}

func boundPorts(t *testing.T, s *harness.Site) {
	h1, h2 := s.Host(1), s.Host(2)
	deployText(t, h1, "bound", `services:
  app:
    image: `+harness.Image+`
    ports: ["127.0.0.1:48081:8080", {host_ip: "::1", published: "48081", target: 8080}]
    deploy: {placement: {constraints: [node.hostname==h2]}, update_config: {order: start-first}}
`)
	private := func() {
		t.Helper()
		awaitAnswer(t, h2, "127.0.0.1:48081")
		awaitAnswer(t, h2, "[::1]:48081")
		wantNoAnswer(t, h1, h2.Addr+":48081", h1.Addr+":48081", "127.0.0.1:48081")
	}
	private()
	harness.Docker(t, h1, "service", "update", "--env-add", "A=b", "--publish-add", "48082:8080", "bound_app")
	private()
	awaitAnswer(t, h1, "127.0.0.1:48082")
	if _, err := harness.TryDocker(t, h1, "service", "update", "--publish-add", "48081:8080", "bound_app"); err == nil {
		t.Error("a bound port was also published on all addresses")
	}
	harness.Contains(t, harness.Shoal(t, h1, "service", "ls"), "*:48082->8080/tcp, 127.0.0.1:48081->8080/tcp, [::1]:48081->8080/tcp")
	harness.Contains(t, harness.Shoal(t, h1, "service", "ps", "bound_app"), "127.0.0.1:48081->8080/tcp")
	harness.Contains(t, harness.Shoal(t, h1, "stack", "export", "bound"), "host_ip: 127.0.0.1")
	wantShoalError(t, h1, "already in use by service 'bound_app'", "service", "create", "-p", "48081:8080", harness.Image)

	// Only h2 has this address, so the service needs no constraint.
	harness.Shoal(t, h1, "service", "create", "--name", "lan", "-p", h2.Addr+":48081:8080", harness.Image)
	awaitAnswer(t, h1, h2.Addr+":48081")
	harness.Shoal(t, h1, "service", "create", "-d", "--name", "late", "--constraint", "node.hostname==h2", "-p", "127.0.0.1:48081:8080", harness.Image)
	harness.WaitFor(t, "the conflict to be reported", func() (string, bool) {
		out := harness.Shoal(t, h1, "service", "ps", "--no-trunc", "late")
		return out, strings.Contains(out, "host-mode port already in use")
	})
	harness.Shoal(t, h1, "service", "update", "--publish-rm", "8080", "lan")
	wantNoAnswer(t, h1, h2.Addr+":48081")
	harness.Shoal(t, h1, "service", "rm", "lan", "late")
	harness.Shoal(t, h1, "stack", "rm", "bound")
}

func localNetworks(t *testing.T, s *harness.Site) {
	h1, h2 := s.Host(1), s.Host(2)
	config := []string{"network", "create", "--config-only", "--subnet", "192.168.77.0/24", "-o", "parent=eth0", "--ip-range"}
	harness.Docker(t, h1, append(config, "192.168.77.0/26", "cfg")...)
	harness.Shoal(t, h2, append(config, "192.168.77.64/26", "cfg")...)
	harness.Docker(t, h1, "network", "create", "-d", "macvlan", "--scope", "swarm", "--config-from", "cfg", "lan")
	harness.Docker(t, h1, "network", "create", "-d", "bridge", "--scope", "swarm", "local")
	harness.Docker(t, h1, "network", "create", "-d", "overlay", "front")
	deployText(t, h1, "mv", `services:
  dns:
    image: `+harness.Image+`
    networks: {lan: {ipv4_address: 192.168.77.200}, front: {}}
    ports: ["48083:8080"]
    deploy: {placement: {constraints: [node.hostname==h2]}}
networks: {lan: {external: true}, front: {external: true}}
`)
	for name, flags := range map[string]string{
		"client":  "--network lan --network front",
		"bridged": "--network local -p 48084:8080",
		"default": "--network bridge -p 48085:8080",
		"mixed":   "--network bridge --network front",
	} {
		harness.Docker(t, h1, strings.Fields("service create -d --constraint node.hostname==h1 --name "+name+" "+flags+" "+harness.Image)...)
	}
	for _, port := range []string{"48083", "48084", "48085"} {
		awaitAnswer(t, s.Host(3), h1.Addr+":"+port)
	}
	for _, c := range [][3]string{{"client", "192.168.77.200", "to 192.168.77.2"}, {"client", "dns", "to 10."}, {"mixed", "dns", "to 10."}} {
		harness.WaitFor(t, c[0]+" to reach "+c[1], func() (string, bool) {
			out, err := s.Exec(t, h1, c[0], "get", "http://"+c[1]+":8080/")
			return fmt.Sprint(out, err), strings.Contains(out, c[2])
		})
	}
	id := harness.Docker(t, h1, "network", "inspect", "-f", "{{.Id}}", "lan")
	harness.Contains(t, harness.Docker(t, h1, "inspect", "-f", "{{.NetworkSettings.Networks.lan.NetworkID}}", s.ContainerOf(t, h1, "client")), id)
	harness.Contains(t, harness.Docker(t, h2, "network", "inspect", "-f", "{{.Id}} {{.Driver}} {{.Scope}}", "lan"), id+" macvlan swarm")

	harness.Docker(t, h1, "service", "create", "-d", "--name", "lost", "--network", "lan", "--constraint", "node.hostname==h3", harness.Image)
	harness.WaitFor(t, "the missing configuration to be reported", func() (string, bool) {
		out := harness.Docker(t, h1, "service", "ps", "--no-trunc", "lost")
		return out, strings.Contains(out, "needs the config-only network cfg")
	})
	removeLocal(t, s, "lost client bridged default mixed mv_dns", "lan local front")
	sharedRanges(t, s)
}

// sharedRanges uses one network at a time, because Debian 12's engine allows only one macvlan network on an interface.
func sharedRanges(t *testing.T, s *harness.Site) {
	h1 := s.Host(1)
	harness.Shoal(t, h1, strings.Fields("network create -d macvlan --scope swarm --subnet 192.168.78.0/24 --ip-range 192.168.78.16/30 -o parent=eth0 shared")...)
	fillsRange(t, s, "everywhere", "shared", "192.168.78.")
	removeLocal(t, s, "everywhere", "shared")

	for _, h := range s.Hosts() {
		harness.Docker(t, h, strings.Fields("network create --config-only --subnet 192.168.79.0/24 --ip-range 192.168.79.16/30 -o parent=eth0 same")...)
	}
	harness.Docker(t, h1, strings.Fields("network create -d macvlan --scope swarm --config-from same equal")...)
	fillsRange(t, s, "alike", "equal", "192.168.79.")
	harness.Shoal(t, h1, "service", "update", "--force", "--update-parallelism", "0", "alike") // in a full range
	removeLocal(t, s, "alike", "equal")
}

// removeLocal removes services and their networks, and waits until no engine has a node-local one.
func removeLocal(t *testing.T, s *harness.Site, services, networks string) {
	t.Helper()
	harness.Docker(t, s.Host(1), strings.Fields("service rm "+services)...)
	harness.Docker(t, s.Host(1), strings.Fields("network rm "+networks)...)
	for _, h := range s.Hosts() {
		harness.WaitFor(t, "the networks of "+h.Name+" to be removed", func() (string, bool) {
			out, err := h.Docker(t.Context(), "network", "ls")
			return out, err == nil && !strings.Contains(out, ".shoal-")
		})
	}
}

// fillsRange starts a task on each node of a network whose range has three addresses.
func fillsRange(t *testing.T, s *harness.Site, service, network, prefix string) {
	t.Helper()
	s.CreateService(t, service, "--mode global --network "+network)
	s.Converged(t, s.Host(1), service, 3)
	var assigned []string
	for _, h := range s.Hosts() {
		assigned = append(assigned, s.TaskNamespace(t, h, service).Addrs(t, "eth0")...)
	}
	harness.Contains(t, fmt.Sprint(assigned), prefix+"17", prefix+"18", prefix+"19")
	s.TaskNamespace(t, s.Host(1), service).Reaches(t, harness.At(assigned[1], 8080), "to "+assigned[0])
}

func staticAddress(t *testing.T, s *harness.Site) {
	h1 := s.Host(1)
	// The first address would otherwise be the virtual IP of "client", which is created first.
	deployText(t, h1, "fixed", `services:
  client:
    image: `+harness.Image+`
    networks: [lan]
    deploy: {placement: {constraints: [node.hostname==h1]}}
  dns:
    image: `+harness.Image+`
    networks: {lan: {ipv4_address: 10.77.0.2, ipv6_address: "fd77::53"}}
    deploy: {placement: {constraints: [node.hostname!=h1]}, update_config: {order: start-first}}
networks:
  lan: {enable_ipv6: true, ipam: {config: [{subnet: 10.77.0.0/24, aux_addresses: {router: 10.77.0.3}}, {subnet: "fd77::/64"}]}}
`)
	var last string
	replaced := func() {
		t.Helper()
		harness.WaitFor(t, "a new task at the static address", func() (string, bool) {
			out, err := s.Exec(t, h1, "fixed_client", "get", "http://10.77.0.2:8080/")
			m := harness.HelloFrom.FindStringSubmatch(out)
			if m == nil || m[1] == last {
				return fmt.Sprint(out, err), false
			}
			last = m[1]
			return out, true
		})
	}
	node := func() *lab.Host {
		return s.ByName(harness.Shoal(t, h1, "service", "ps", "-f", "desired-state=running", "--format", "{{.Node}}", "fixed_dns"))
	}
	replaced()
	_, err := s.Exec(t, h1, "fixed_client", "get", "http://[fd77::53]:8080/")
	harness.Must(t, err)
	harness.Contains(t, harness.Shoal(t, h1, "stack", "export", "fixed"), "ipv4_address: 10.77.0.2")
	wantShoalError(t, h1, "it asks for 2 replicas", "service", "scale", "fixed_dns=2")
	wantShoalError(t, h1, "in use by service fixed_dns", "service", "create", "--network", "name=fixed_lan,ip=10.77.0.2", harness.Image)
	wantShoalError(t, h1, "auxiliary address", "service", "create", "--network", "name=fixed_lan,ip=10.77.0.3", harness.Image)
	wantShoalError(t, h1, "outside the subnet 10.77.0.0/24", "service", "create", "--network", "name=fixed_lan,ip=10.78.0.2", harness.Image)

	harness.Docker(t, h1, "service", "update", "--force", "fixed_dns")
	replaced()
	harness.Docker(t, node(), "kill", s.ContainerOf(t, node(), "fixed_dns"))
	replaced()
	drained := node()
	harness.Shoal(t, h1, "node", "update", "--availability", "drain", drained.Name)
	replaced()
	harness.Shoal(t, h1, "node", "update", "--availability", "active", drained.Name)
	cut := node()
	harness.Must(t, cut.Cut())
	replaced()
	harness.Must(t, cut.Heal())
	s.AwaitReady(t, h1, 3)
	out, err := s.Exec(t, h1, "fixed_client", "get", "http://10.77.0.2:8080/")
	harness.Contains(t, fmt.Sprint(out, err), last)
}
