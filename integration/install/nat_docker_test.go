//go:build docker

package install

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/acmetest"
	"shoal/internal/test/tiertest"
)

// TestSetupAcrossNAT goes from SSH access to HTTPS on a public host, one behind 1:1 NAT, and two in homes with the same subnet.
func TestSetupAcrossNAT(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	servers := []server{
		{firewall: lab.UFW},
		{firewall: lab.UFW, host: lab.HostConfig{NAT: lab.OneToOne}},
		{sshPort: 2222, host: lab.HostConfig{NAT: lab.Masquerade, ForwardedPorts: []int{2222}}},
		{firewall: lab.UFW, host: lab.HostConfig{NAT: lab.Masquerade, ForwardedPorts: []int{22}}},
	}
	r := rent(t, servers, func(l *lab.Lab) string {
		return fmt.Sprintf("Host h4\nHostName %s\nProxyJump root@%s", lab.PrivateAddr, l.Host(4).Addr)
	})
	r.hosts[0].succeeds("echo " + r.Host(2).Addr + " shop.example.com >>/etc/hosts") // the leader orders only for names that resolve
	authority := acmetest.Start(t, acmetest.Config{
		IP: r.GatewayAddr(), HTTPPort: 80, Lifetime: time.Hour,
		Lookup: func(string) []netip.Addr { return []netip.Addr{netip.MustParseAddr(r.Host(2).Addr)} },
	})
	for name, content := range map[string]string{
		"acme.pem": authority.APIRoot, "root.pem": string(authority.Root),
		"compose.yaml": `services: {web: {image: "web:1", hostname: "on-{{.Node.Hostname}}", x-route: "shop.example.com:8080", deploy: {mode: global}}}`,
	} {
		harness.Must(t, os.WriteFile(filepath.Join(r.dir, name), []byte(content), 0o600))
	}

	const create = "shoal cluster create --acme-email admin@example.com root@h3:2222 root@h1 admin@h2 root@h4"
	const blockTunnel = " OUTPUT -p udp --sport 7947 -j DROP"
	r.hosts[2].succeeds("iptables -I" + blockTunnel)
	r.laptop.fails(create,
		"root@h1: creating the cluster as a manager at "+r.Host(1).Addr, "admin@h2: joining as a worker at "+r.Host(2).Addr+" (1:1 NAT)",
		"root@h4: joining as a worker without inbound ports", "Encryption of traffic between nodes: all", "no manager responds on port 7947/udp")
	r.hosts[2].succeeds("iptables -D" + blockTunnel)
	r.laptop.succeeds(create, "root@h3:2222: joining as a worker without inbound ports")
	r.laptop.succeeds("shoal cluster create --dry-run root@h1 root@h4", "root@h4: already a worker without inbound ports")
	r.laptop.succeeds("shoal route settings --acme-directory " + authority.Directory + " --acme-ca-file acme.pem")
	r.laptop.succeeds("shoal deploy shop", "https://shop.example.com")
	for _, entry := range r.Hosts()[:2] {
		curl := "curl -fsS -m 20 --cacert root.pem --resolve shop.example.com:443:" + entry.Addr + " https://shop.example.com"
		r.laptop.eventually(curl)
		r.laptop.succeeds("for i in $(seq 40); do "+curl+" | cut -d ' ' -f 3; done | sort -u", "on-h1", "on-h2", "on-h3", "on-h4")
	}
	addRemovedHost(r)
}

func addRemovedHost(r *rented) {
	const add = "shoal node add root@h3:2222"
	r.laptop.fails(add+" --role manager", "already a node with another role", "Nothing was changed")
	r.laptop.succeeds("shoal node rm --force h3")
	r.laptop.fails(add+" 2>advice || ! cat advice", "leave --force' first", "Nothing was changed")
	r.laptop.succeeds(`eval "$(sed -n "s/.*run '\(.*\)' first.*/\1/p" advice)"`, "Node left")
	r.laptop.succeeds(add, "root@h3:2222: joining as a worker without inbound ports")
	r.laptop.succeeds(nodeTable, "h3 Ready")
}
