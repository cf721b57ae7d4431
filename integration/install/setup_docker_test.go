//go:build docker

package install

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"shoal/cli"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// rented is a lab of hosts that have systemd, an engine and sshd, and of a laptop, which is its last host.
type rented struct {
	*lab.Lab
	hosts  []shell
	laptop shell
	dir    string // the laptop's working directory
}

// server describes a rented host. Its firewall admits only SSH.
type server struct {
	host     lab.HostConfig
	sshPort  int // default: 22
	firewall lab.Firewall
}

func (s server) boot(ctx context.Context, h *lab.Host, key string, image []byte) error {
	port := cmp.Or(s.sshPort, 22)
	if s.firewall != "" {
		if err := h.EnableFirewallWith(ctx, s.firewall, fmt.Sprint(port, "/tcp")); err != nil {
			return err
		}
	}
	system, err := h.BootSystemd(ctx)
	if err != nil {
		return err
	}
	if _, err := h.RunInput(ctx, string(image), "docker", "-H", "unix://"+h.DockerSocket(), "load"); err != nil {
		return err
	}
	return system.StartSSH(ctx, key, port)
}

// rent boots the servers. sshConfig is added to the laptop's ~/.ssh/config.
func rent(t testing.TB, servers []server, sshConfig func(*lab.Lab) string) *rented {
	t.Helper()
	ctx := t.Context()
	n := len(servers)
	perHost := make([]lab.HostConfig, n+1)
	for i, s := range servers {
		perHost[i] = s.host
	}
	l := lab.ForTest(t, lab.Config{Hosts: n + 1, NoEngines: true, PerHost: perHost})
	r := &rented{Lab: l, hosts: make([]shell, n), dir: t.TempDir()}
	key, err := l.Host(n+1).SSHClient(ctx, sshConfig(l))
	harness.Must(t, err)
	r.laptop = shell{t, func(script string) (string, error) {
		return harness.Typed(t, l.Host(n+1), r.dir, "DOCKER_CONFIG="+lab.SSHHome+"/.docker timeout 900 sh -euc "+harness.Quoted(script)+" 2>&1")
	}}
	image, err := lab.WebImage(harness.Image, harness.WebBin(t)).Tar()
	harness.Must(t, err)
	var boots errgroup.Group
	for i, h := range l.Hosts()[:n] {
		system := lab.System{Host: h}
		r.hosts[i] = shell{t, func(script string) (string, error) { return system.Shell(context.WithoutCancel(ctx), script) }}
		boots.Go(func() error { return servers[i].boot(ctx, h, key, image) })
	}
	harness.Available(t, boots.Wait())
	t.Cleanup(func() {
		for i := 0; i < n && t.Failed(); i++ {
			journal, err := r.hosts[i].run("journalctl --unit shoal --lines 30 --output cat")
			t.Logf("journal of h%d: %v\n%s", i+1, err, journal)
		}
	})
	return r
}

// example returns the line of the help that starts with prefix.
func example(t testing.TB, prefix string) string {
	t.Helper()
	all := cli.Examples()
	i := slices.IndexFunc(all, func(e cli.Example) bool { return strings.HasPrefix(e.Line, prefix) })
	if i < 0 {
		t.Fatalf("no example starts with %q", prefix)
	}
	return all[i].Line
}

const (
	breakDaemon      = "mkdir -p /etc/shoal && echo 'no-such-key: 1' >/etc/shoal/daemon.yaml"
	fixDaemon        = "rm /etc/shoal/daemon.yaml"
	requirePassword  = "echo 'admin ALL=(ALL) ALL' >/etc/sudoers.d/password && echo admin:sesame | chpasswd"
	runningBinaryEnd = `tail -c 4 "/proc/$(systemctl show --property MainPID --value shoal)/exe"`
	nodeTable        = "shoal node ls --format '{{.Hostname}} {{.Status}} {{.ManagerStatus}}.'"
)

func TestSetupOverSSH(t *testing.T) {
	t.Parallel()
	servers := []server{{firewall: lab.UFW}, {}, {}, {sshPort: 2222}}
	if tiertest.Full() {
		servers[1].firewall = lab.Firewalld
	}
	r := rent(t, servers, noSSHConfig)
	if tiertest.Full() {
		refuseHosts(r)
	}
	createInTwoRuns(t, r)
	addNode(r)
	followManagers(r)
	upgradeInTwoRuns(t, r)
}

// inTerminal returns a command line that types a line into another.
func inTerminal(typed, line string) string {
	return "echo " + typed + " | script -qec " + harness.Quoted(line) + " /dev/null"
}

func refuseHosts(r *rented) {
	r.hosts[1].succeeds("docker swarm init --advertise-addr " + r.Host(2).Addr)
	r.hosts[2].succeeds("hostname h1")
	r.laptop.fails("shoal cluster create admin@h1 root@h2 root@h3 root@h4 root@h1",
		"root@h2: is in a Docker Swarm", `root@h3: has the hostname "h1", as admin@h1 does`,
		"root@h4: cannot log in", "Connection refused", "root@h1: is the same host as admin@h1", "Nothing was changed")
	r.hosts[1].succeeds("docker swarm leave --force")
	r.hosts[2].succeeds("hostname h3")
	r.hosts[0].succeeds(requirePassword)
	r.laptop.fails("shoal cluster create admin@h1", "sudo refuses to run without a password")
	r.laptop.fails(inTerminal("wrong", "shoal cluster create admin@h1"), "incorrect password", "Nothing was changed")
	r.hosts[0].succeeds("rm /etc/sudoers.d/password")
}

func createInTwoRuns(t *testing.T, r *rented) {
	t.Helper()
	const untouched = "test ! -e /usr/local/bin/shoal && ! ufw status | grep 2377 && ! id admin | grep docker"
	r.laptop.succeeds(example(t, "shoal cluster create --dry-run"),
		"admin@h1: manager at "+r.Host(1).Addr, "install /usr/local/bin/shoal", "ufw: allow 2377/tcp", "add admin to the group docker")
	r.hosts[0].succeeds(untouched)

	create := example(t, "shoal cluster create --acme-email")
	r.hosts[2].succeeds(breakDaemon)
	r.laptop.fails(create, "root@h2: ready", "root@h3: join the cluster", "no-such-key", "Run the same command again")
	r.hosts[2].succeeds(fixDaemon)
	out := r.laptop.succeeds(create, "admin@h1: already a manager", "root@h3: joining as a manager", "The default cluster is now ssh://admin@h1")
	if strings.Contains(out, "uploading") || strings.Contains(out, "SHMTKN") || strings.Contains(out, "WARNING: commands") || strings.Contains(out, "cannot use it yet") {
		t.Error("the second run uploads again, prints a token, or leaves an unusable default")
	}
	// Any manager may lead, because a busy machine causes elections.
	r.laptop.eventually(nodeTable + " | sed -n 's/^h[123] Ready //p' | sort | xargs | grep -Fx 'Leader. Reachable. Reachable.'")
	r.laptop.succeeds("shoal route settings", "admin@example.com")
	r.hosts[0].succeeds("systemctl is-enabled shoal && ufw status | tr -s ' '", "22/tcp ALLOW Anywhere", "80,443/tcp ALLOW Anywhere", "2377,7946/tcp ALLOW "+r.Host(3).Addr)
	r.hosts[0].fails("ufw status | grep -E '(2377|4789).*Anywhere'")
	r.laptop.fails("shoal cluster create root@h4:2222 root@h2", "root@h2: is a node of another cluster", "Nothing was changed")
}

func addNode(r *rented) {
	r.laptop.succeeds(example(r.laptop.t, "shoal node add"), "root@h4:2222: joining as a worker at "+r.Host(4).Addr, "admin@h1: opening ports in ufw")
	r.laptop.succeeds(`echo 'services: {web: {image: "web:1", ports: ["8080:8080"], deploy: {mode: global}}}' >compose.yaml
		shoal deploy --quiet --resolve-image never shop`)
	r.laptop.succeeds("for i in 1 2 3 4 5 6 7 8; do curl -fsS -m 20 http://" + r.Host(1).Addr + ":8080/; done")
}

// nextBinary writes dir/shoal, which differs from the binary under test by "next" after the end of the program.
func nextBinary(t *testing.T, dir string) string {
	t.Helper()
	binary, err := os.ReadFile(harness.ShoalBin(t))
	harness.Must(t, err)
	path := filepath.Join(dir, "shoal")
	harness.Must(t, os.WriteFile(path, append(binary, "next"...), 0o700))
	return path
}

func upgradeInTwoRuns(t *testing.T, r *rented) {
	t.Helper()
	const tasks = "shoal service ps --quiet shop_web | sort"
	nextBinary(t, r.dir)
	r.laptop.succeeds("shoal cluster upgrade", "All nodes are up to date")
	if !tiertest.Full() {
		r.laptop.succeeds(example(t, "shoal cluster upgrade --binary"), "root@h4:2222: ready with", "All nodes are upgraded")
		r.hosts[3].succeeds(runningBinaryEnd, "next")
		return
	}
	before := r.laptop.succeeds("shoal update --autolock >/dev/null && " + tasks)
	r.laptop.succeeds(example(t, "shoal cluster upgrade --dry-run"), "root@h4:2222: from")

	r.hosts[2].succeeds(breakDaemon)
	upgrade := example(t, "shoal cluster upgrade --binary")
	r.laptop.fails(upgrade+" --wait-timeout 45s", "root@h3: waited 45s", "has stopped at this node")
	r.hosts[3].succeeds("cmp /usr/local/bin/shoal " + harness.ShoalBin(t))
	r.laptop.fails(upgrade, "root@h3: does not respond as node h3", "Nothing was changed")
	r.hosts[2].succeeds(fixDaemon)
	r.laptop.eventually("shoal unlock-key -q | shoal -H ssh://root@h3 unlock && shoal -H ssh://root@h3 status && ! " + nodeTable + " | grep -e Down -e Unreachable")
	r.hosts[0].succeeds(requirePassword)
	if out := r.laptop.succeeds(inTerminal("sesame", upgrade), "Password for sudo on admin@h1", "All nodes are upgraded"); strings.Contains(out, "root@h3") {
		t.Error("the second run upgrades h3 again")
	}
	for _, h := range r.hosts {
		h.succeeds(runningBinaryEnd, "next")
	}
	r.laptop.succeeds("head -c 100 before-upgrade-*.backup", "shoal backup")
	after := r.laptop.succeeds(tasks)
	kept := slices.DeleteFunc(strings.Fields(before), func(id string) bool { return !strings.Contains(after, id) })
	if len(kept) < 3 { // h3 was down for long
		t.Errorf("of the tasks %q, only %q have survived", before, kept)
	}
}
