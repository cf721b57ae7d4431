//go:build docker

package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// packages builds the release files of a binary, in two versions.
func packages(t *testing.T, binary string) (dir string) {
	t.Helper()
	const script = `platform=linux-$(go env GOARCH)
		mkdir "$BIN/$platform" && cp "$1" "$BIN/" && cp "$1" "$BIN/$platform/"
		bash packaging/dist "$BIN/old" "$2" v1.0.0-rc.1 $platform
		bash packaging/dist "$BIN/new" "$2" v1.0.0-2-gabc123 $platform`
	dir = t.TempDir()
	cmd := exec.CommandContext(t.Context(), "sh", "-euc", script, "sh", binary, tiertest.Prebuilt(t, "bin/nfpm"))
	cmd.Dir, cmd.Env = filepath.Join("..", ".."), append(os.Environ(), "BIN="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}

// afterNFSServer checks that systemd stops shoal, the engine and a container's scope before a local NFS server.
const afterNFSServer = `for unit in shoal.service docker.service; do systemctl show --property After $unit | grep nfs-server.service; done
	systemd-run --scope --unit docker-1234 systemctl show --property After docker-1234.scope | grep nfs-server.service`

func TestDebianPackage(t *testing.T) {
	t.Parallel()
	const (
		containers = `docker inspect --format '{{.Id}} {{.State.StartedAt}}' $(docker ps --quiet)`
		daemonPID  = `systemctl show --property MainPID --value shoal`
		healthy    = `shoal status && curl -fsS http://127.0.0.1:8080/`
		// A request on the task's socket, sent while the daemon is down.
		request = `task=$(docker inspect --format '{{.State.Pid}}' $(docker ps --quiet))
			curl -fsS -m 90 --unix-socket /proc/$task/root/docker.sock http://docker/services &
			systemctl start shoal && wait $!`
		noSockets = `test ! -e /run/shoal/shoal.sock.tasks && ! pgrep -f ^shoal-sockets`
	)
	dist := packages(t, harness.ShoalBin(t))
	l, hosts := systems(t, 2)
	manager, worker := hosts[0], hosts[1]
	for _, h := range hosts {
		h.succeeds("cd " + dist + "/old && sha256sum --check SHA256SUMS && dpkg --install *.deb")
		h.fails("systemctl is-active shoal", "inactive")
	}
	manager.succeeds("dpkg --listfiles shoal | grep -e service-create -e compl", "man1/shoal-service-create.1.gz", "completions/shoal", "_shoal", "shoal.fish")
	manager.succeeds("grep hashicorp/raft@ /usr/share/licenses/shoal/THIRD-PARTY-LICENSES")
	manager.succeeds("tar -tf "+dist+"/old/*.tar.gz | grep LICENSE", "/LICENSE\n", "/THIRD-PARTY-LICENSES\n")
	manager.succeeds("echo 'metrics-addr: 127.0.0.1:9323' >>/etc/shoal/daemon.yaml")
	manager.succeeds("shoal init --state-dir /var/lib/cluster --advertise-addr "+l.Host(1).Addr, "docker context create shoal")
	worker.succeeds("shoal join --token " + strings.TrimSpace(manager.succeeds("shoal join-token -q worker")) + " " + l.Host(1).Addr)
	manager.succeeds(`echo 'services: {web: {image: "web:1", ports: ["8080:8080"], deploy: {mode: global},
		volumes: ["/run/docker.sock:/docker.sock"]}}' >compose.yaml
		shoal stack deploy --quiet --resolve-image never -c compose.yaml shop
		test ! -e /etc/systemd/system/shoal.service && systemctl is-enabled shoal`)
	manager.succeeds(afterNFSServer)

	for _, h := range hosts {
		h.eventually("curl -fsS http://127.0.0.1:8080/ && docker ps | grep shop_web")
		before, pid := h.succeeds(containers), h.succeeds(daemonPID)
		if out := h.succeeds("dpkg --install " + dist + "/new/*.deb"); strings.Contains(out, "downgrading") {
			t.Error("the later version sorts first")
		}
		h.eventually(healthy)
		if h.succeeds(daemonPID) == pid || h.succeeds(containers) != before {
			t.Error("an upgrade must restart the daemon and no container")
		}
	}
	manager.succeeds("curl -fsS http://127.0.0.1:9323/livez")
	manager.succeeds("systemctl stop shoal\n"+request, "shop_web")
	manager.succeeds("pid=$("+daemonPID+"); kill -9 $pid; tail --pid $pid -s 0.1 -f /dev/null\n"+request, "shop_web")
	worker.succeeds("pgrep -f ^shoal-sockets && shoal leave")
	worker.eventually(noSockets)

	before := manager.succeeds(containers)
	manager.succeeds("dpkg --remove shoal && test ! -e /usr/bin/shoal && test ! -S /run/shoal/shoal.sock")
	manager.eventually(noSockets)
	manager.succeeds("dpkg --install " + dist + "/new/*.deb && systemctl enable --now shoal")
	manager.eventually(healthy + " && shoal stack ls | grep shop")
	manager.eventually(request)
	manager.succeeds("dpkg --purge shoal && test ! -e /etc/shoal/daemon.yaml && test -n \"$(ls /var/lib/cluster)\"")
	if manager.succeeds(containers) != before {
		t.Error("removing the package changed the containers")
	}
}

func TestUnitWithoutPackage(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	l, hosts := systems(t, 1)
	h, create := hosts[0], "shoal init --advertise-addr "+l.Host(1).Addr
	h.succeeds("install " + harness.ShoalBin(t) + " /usr/local/bin/shoal")
	h.succeeds("DOCKER_HOST=unix:///run/docker.sock " + create + " --gossip-port 8000")
	h.succeeds(afterNFSServer)
	for _, step := range []string{"systemctl restart shoal", "systemctl stop docker shoal; systemctl start docker shoal"} {
		h.succeeds(`test -z "$(journalctl -u shoal | grep announc)"; ` + step)
		h.eventually("shoal status")
	}
	h.eventually("journalctl -u shoal | grep 'not announcing a restart'")
	h.succeeds(`shoal leave --force && systemctl stop shoal
		sed -i 's/shoal daemon$/& --metrics-addr 127.0.0.1:9323/' /etc/systemd/system/shoal.service`)
	h.fails(create+" --gossip-port 8001", "sets gossip-port to 8000, not 8001")
	h.succeeds(create + " && curl -fsS http://127.0.0.1:9323/livez")

	h.succeeds("systemctl stop shoal && echo 'group: nobodies' >>/etc/shoal/daemon.yaml")
	h.fails(create, "the daemon exited during startup", "must be an existing group")
}

func TestProxyEndsWithItsNode(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	const (
		serves = `pgrep -f ^shoal-ingress && curl -fsS -H 'Host: web.test' http://127.0.0.1/`
		ended  = `! pgrep -f ^shoal-ingress && ports=$(ss -Htln 'sport = 80 or sport = 443') && test -z "$ports"`
	)
	install := "dpkg --install " + packages(t, harness.ShoalBin(t)) + "/new/*.deb"
	l, hosts := systems(t, 1)
	h := hosts[0]
	h.succeeds(install + " && shoal init --advertise-addr " + l.Host(1).Addr)
	h.succeeds("shoal service create -d --no-resolve-image --name web --route web.test:8080,tls=off web:1")
	h.eventually(serves)
	h.succeeds("systemctl stop shoal && " + serves + " && systemctl start shoal")
	h.succeeds("dpkg --remove shoal")
	h.eventually(ended)
	h.succeeds(install + " && systemctl enable --now shoal")
	h.eventually(serves)
	h.succeeds("shoal leave --force")
	h.eventually(ended)
}
