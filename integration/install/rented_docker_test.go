//go:build docker

package install

import (
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

const (
	widePrivateNetwork = `ip link add enp7s0 type bridge; ip addr add 10.0.0.2/32 dev enp7s0; ip link set enp7s0 up
		ip route add 10.0.0.1 dev enp7s0; ip route add 10.0.0.0/8 via 10.0.0.1`
	plainIptables = `for rule in '-m state --state RELATED,ESTABLISHED' '-p icmp' '-i lo' '-p tcp --dport 22'; do iptables -A INPUT $rule -j ACCEPT; done
		for chain in INPUT FORWARD; do iptables -A $chain -j REJECT --reject-with icmp-host-prohibited; done`
	plainNftables = `echo 'table inet filter {
			chain input {
				type filter hook input priority filter
				ct state established,related accept
				iif lo accept
				tcp dport ssh accept
				reject
			}
			chain forward {
				type filter hook forward priority filter; policy drop;
			}
		}' >/etc/nftables.conf; nft -f /etc/nftables.conf`
	// The ban and the default share a chain.
	loggingIptables = `iptables -N LOGDROP; iptables -A LOGDROP -m limit --limit 5/min; iptables -A LOGDROP -j DROP
		for rule in '-m state --state RELATED,ESTABLISHED' '-i lo' '-p tcp --dport 22'; do iptables -A INPUT $rule -j ACCEPT; done
		iptables -A INPUT -s 192.0.2.9 -j LOGDROP; iptables -A INPUT -j LOGDROP`
	saveIptables = "; mkdir -p /etc/iptables; iptables-save >/etc/iptables/rules.v4"
	// This cloud-init finishes, and only then sets up the firewall, when it is asked for the third time.
	slowCloudInit = `printf '%s\n' '#!/bin/sh' 'echo >>/run/asked; [ $(wc -l </run/asked) -ge 3 ] || exec echo status: running' \
		'sh /run/user-data; : >/run/user-data; echo status: done' >/usr/bin/cloud-init; chmod +x /usr/bin/cloud-init`
	sixServices = `{ echo 'services:'; echo '  web: {image: "web:1", x-route: "shop.test:8080"}'
		for name in a b c d e; do echo "  $name: {image: 'web:1'}"; done; } >compose.yaml`
	fetchShop = "curl -fksS -m 10 https://shop.test"
)

func noSSHConfig(*lab.Lab) string { return "" }

// TestRentedHosts goes from SSH access to a route on hosts as providers deliver them.
func TestRentedHosts(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	limitedReject := strings.NewReplacer("input priority filter", "input priority filter; policy drop;", "reject", "limit rate 5/second reject")
	for name, c := range map[string]struct {
		server        server
		prepare, plan string
		then          func(*rented)
	}{
		"ufw":     {server{firewall: lab.UFW}, "", "ufw: allow 80/tcp, 443/tcp", addGitSource},
		"1:1 NAT": {server{host: lab.HostConfig{NAT: lab.OneToOne}}, "", "(1:1 NAT)", func(r *rented) { addGitSource(r); closeAtProvider(r) }},
		"wide private network": {server{}, widePrivateNetwork, "172.28.0.0/14 for the routing mesh", func(r *rented) {
			r.laptop.succeeds("shoal network inspect shop_default", `"172.24.`)
		}},
		"iptables": {server{}, plainIptables + saveIptables, "iptables: allow 80/tcp", func(r *rented) {
			closeAndReload(r, "iptables -S | sed -n '/shoal-setup/s/^-A/iptables -D/p' | sh", "icmp-host-prohibited", "iptables-restore /etc/iptables/rules.v4")
		}},
		"nftables": {server{}, plainNftables, "nftables: allow 80/tcp", func(r *rented) {
			const load = "nft delete table inet filter; nft -f "
			closeAndReload(r, "grep -v 'dport.*shoal-setup' /etc/nftables.conf >closed; "+load+"./closed", "the rule 'reject", load+"/etc/nftables.conf")
		}},
		"iptables with bans": {server{}, loggingIptables + saveIptables, "iptables: allow 80/tcp", banLaptop},
		"nftables with a rate limit": {server{}, limitedReject.Replace(plainNftables), "nftables: allow 80/tcp", func(r *rented) {
			r.hosts[0].succeeds("nft delete table inet filter; nft -f /etc/nftables.conf")
			r.laptop.succeeds(fetchShop)
		}},
		"limited SSH": {server{firewall: lab.UFW}, "ufw limit 22/tcp", "ufw: allow", func(r *rented) {
			r.hosts[0].succeeds("ufw status | tr -s ' '", "22/tcp LIMIT Anywhere")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := rent(t, []server{c.server}, noSSHConfig)
			r.hosts[0].succeeds(c.prepare)
			r.laptop.succeeds("echo " + r.Host(1).Addr + " shop.test >>/etc/hosts; " + sixServices)
			r.laptop.succeeds("shoal cluster create --dry-run admin@h1", c.plan)
			r.hosts[0].fails("ls /usr/local/bin/shoal*")
			out := r.laptop.succeeds("shoal cluster create admin@h1", "this computer connects to 80/tcp and 443/tcp")
			r.hosts[0].fails("ss -Htln | grep -E ':(80|443) '")
			out += r.laptop.succeeds("shoal deploy --resolve-image never shop && shoal stack ps shop && shoal doctor", "is reachable at https://shop.test")
			for _, unwanted := range []string{"overlaps", "cannot connect", "blocks port", "until a reboot", "drops forwarded"} {
				if strings.Contains(out, unwanted) {
					t.Errorf("the output has %q", unwanted)
				}
			}
			r.laptop.eventually(fetchShop)
			c.then(r)
		})
	}
}

// addGitSource serves the repository at the host's own address, which differs from the public one behind NAT.
func addGitSource(r *rented) {
	r.hosts[0].succeeds(`git init -q -b main blog; echo 'services: {web: {image: "web:1"}}' >blog/compose.yaml
		git -C blog add .; git -C blog -c user.name=test -c user.email=test@example.com commit -qm first`)
	r.laptop.succeeds(`own=$(ssh h1 'echo $SSH_CONNECTION' | cut -d ' ' -f 3); ssh h1 ssh-keyscan $own >known
		shoal secret create key ` + lab.SSHHome + `/.ssh/id_ed25519
		timeout 180 shoal git add --secret key --known-hosts known blog ssh://root@$own/home/blog`)
	r.laptop.succeeds("shoal stack services blog", "1/1")
}

func closeAtProvider(r *rented) {
	t := r.laptop.t
	harness.OnHost(t, r.Host(1), "ip netns exec nat iptables -A FORWARD -p tcp -m multiport --dports 80,443 -j DROP")
	r.laptop.succeeds("shoal doctor", "cannot connect to 80/tcp and 443/tcp", "provider's firewall")
	const publish = `echo 'services: {web: {image: "web:1", ports: ["8080:8080", "8081:8080"]}}' | shoal deploy --resolve-image never -c - ports`
	public := r.Host(1).Addr
	harness.OnHost(t, r.Host(1), "ip netns exec nat iptables -A FORWARD -p tcp --dport 8081 -j DROP")
	r.laptop.succeeds(publish, "is reachable at "+public+":8080/tcp", "is published at "+public+":8081/tcp", "cannot connect to it")
}

func banLaptop(r *rented) {
	r.hosts[0].succeeds("iptables-save | sed s/192.0.2.9/" + r.Host(2).Addr + "/ >banned; iptables-restore banned")
	r.laptop.fails(fetchShop)
}

// closeAndReload removes the active rules of the set-up, follows doctor's advice, and then loads the rules as a boot does.
func closeAndReload(r *rented, closePorts, rule, reload string) {
	r.hosts[0].succeeds(closePorts)
	r.laptop.fails(fetchShop)
	r.laptop.succeeds("sed -i s/shop.test:8080/private.test:8080/ compose.yaml; shoal deploy --resolve-image never shop", "is routed at https://private.test, but this computer cannot connect")
	r.laptop.succeeds("shoal doctor", rule)
	r.laptop.succeeds("sed -i s/private.test/shop.test/ compose.yaml; shoal deploy --resolve-image never shop")
	r.laptop.fails("shoal doctor >advice || ! cat advice", "cannot connect to 443/tcp", rule)
	r.hosts[0].succeeds(r.laptop.succeeds(`sed -n 's/.*routes: run \(.*\), and add.*/\1/p' advice`))
	r.laptop.eventually(fetchShop)
	r.hosts[0].succeeds(closePorts + "\n" + reload)
	r.laptop.eventually(fetchShop)
}

// TestAddDistantManagers extends a cluster with other address pools by hosts that are far away, or are still being set up.
func TestAddDistantManagers(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	r := rent(t, []server{{}, {}, {}}, noSSHConfig)
	r.hosts[0].succeeds(widePrivateNetwork + "\n" + plainNftables)
	r.laptop.succeeds("shoal cluster create --encrypt none root@h1")

	const dryRun = "shoal node add --dry-run root@h2"
	r.hosts[1].succeeds("ip route add 172.30.0.0/16 dev eth0")
	r.laptop.fails(dryRun, "overlaps with the cluster's routing mesh, 172.28.0.0/14", "Nothing was changed")
	r.hosts[1].succeeds("ip route del 172.30.0.0/16; ip route add 10.0.0.0/8 dev eth0; docker run -d --name other -p 7946:8080 web:1")
	r.laptop.fails(dryRun, "port 7946/tcp", "Nothing was changed")
	r.hosts[1].succeeds("docker rm -f other; ! ls /usr/local/bin/shoal*")
	const blockPath = " OUTPUT -o eth0 -p tcp --dport 2377 -j REJECT"
	r.hosts[0].succeeds("iptables -I" + blockPath)
	r.laptop.fails(dryRun, "port 2377/tcp is unreachable", "shoal update --encrypt all", "Nothing was changed")
	r.hosts[0].succeeds("iptables -D" + blockPath)

	r.hosts[1].succeeds("echo " + harness.Quoted(plainIptables) + " >/run/user-data; " + slowCloudInit)
	stop, err := r.Host(3).Delay(t.Context(), 150*time.Millisecond)
	harness.Must(t, err)
	defer stop()
	r.laptop.succeeds("shoal node add root@h2", "root@h2: waiting for cloud-init", "root@h2: joining as a worker",
		"root@h1: opening ports in nftables", "root@h2: the new firewall rules last until a reboot")
	r.laptop.succeeds("shoal node add root@h3", "a worker, to be promoted to a manager", "root@h3: joining as a manager", "Election timeout: 2s",
		"iptables -w -I INPUT -s "+r.Host(3).Addr)
	for _, h := range r.hosts {
		h.succeeds("grep -x 'election-timeout: 2s' /etc/shoal/daemon.yaml")
	}
	r.laptop.succeeds("shoal doctor >report && ! grep election report")
}

// TestClosedClusterPort follows the advice of a set-up that ends with too few managers, as a user other than root.
func TestClosedClusterPort(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	r := rent(t, []server{{}, {}, {}}, noSSHConfig)
	const rule = " INPUT -i eth0 -p tcp --dport 2377 -j REJECT"
	r.hosts[2].succeeds("iptables -A" + rule + "; ip6tables -A" + rule)
	r.laptop.succeeds("shoal cluster create admin@h1 admin@h2 admin@h3 2>advice; cat advice",
		"iptables blocks port 2377/tcp with the rule", "has 1 of the expected 3 managers")
	r.hosts[2].succeeds("iptables -D" + rule)
	r.laptop.succeeds(r.laptop.succeeds(`sed -n "s/.*and run '\(.*\)' and '\(.*\)'/\1; \2/p" advice`),
		"joining as a manager at "+r.Host(3).Addr, "admin@h2: promoting it to a manager")
	r.laptop.eventually(nodeTable + " | sed -n 's/^h[123] Ready //p' | sort | xargs | grep -Fx 'Leader. Reachable. Reachable.'")

	r.hosts[0].succeeds("systemctl stop shoal")
	r.laptop.eventually("echo value | shoal secret create after-the-loss -")
}
