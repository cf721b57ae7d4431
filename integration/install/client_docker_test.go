//go:build docker

package install

import (
	"os"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab/debian"
)

// startSSH lets the owner of the key in $KEY log in as deploy, who is in the docker group, and as guest.
const startSSH = `for user in deploy guest; do
	useradd --create-home --password '*' $user
	mkdir /home/$user/.ssh && echo "$KEY" >/home/$user/.ssh/authorized_keys
done
usermod -aG docker deploy
getent passwd sshd || useradd --system sshd
mkdir -p /run/sshd && ssh-keygen -q -t ed25519 -N '' -f /home/host_key
systemd-run --setenv LD_LIBRARY_PATH="$(echo $SSHD/usr/lib/*-gnu)" $SSHD/usr/sbin/sshd -D -r -f /dev/null -h /home/host_key`

const configureSSH = `ssh-keygen -q -t ed25519 -N '' -f /home/key
cat >/etc/ssh/ssh_config <<END
Host manager
	HostName $ADDR
	IdentityFile /home/key
	UserKnownHostsFile /home/known_hosts
	StrictHostKeyChecking accept-new
	BatchMode yes
END
cat /home/key.pub`

func TestRemoteClients(t *testing.T) {
	t.Parallel()
	sshd, err := debian.Bundle{Name: "sshd", Packages: []string{"openssh-server", "libwrap0"}}.Unpack(t.Context())
	harness.Must(t, err)
	l, hosts := systems(t, 2)
	manager, laptop, addr := hosts[0], hosts[1], l.Host(1).Addr
	for _, h := range hosts {
		h.succeeds("install " + harness.ShoalBin(t) + " /usr/local/bin/shoal")
	}
	manager.succeeds("mkdir /etc/shoal && echo 'tls-san: [localhost]' >/etc/shoal/daemon.yaml && shoal init --advertise-addr " + addr)
	key := strings.TrimSpace(laptop.succeeds("ADDR=" + addr + "\n" + configureSSH))
	manager.succeeds("KEY='" + key + "' SSHD=" + sshd + "\n" + startSSH)
	laptop.eventually("ssh deploy@manager true")

	overSSH(manager, laptop)
	namedContexts(laptop, addr)
	socketGroup(manager, laptop)
	overTLS(manager, laptop)
	dockerSettings(laptop)
}

func overSSH(manager, laptop shell) {
	laptop.succeeds(`export SHOAL_HOST=ssh://deploy@manager
		printf 'FROM web:1\nCOPY --chmod=400 key.pub /\n' >Dockerfile
		echo 'services: {web: {build: .}}' >compose.yaml
		shoal stack deploy --quiet -c compose.yaml shop
		shoal exec shop_web.1 web cat /key.pub
		echo piped | shoal exec -i shop_web.1 web cat /dev/stdin`, "ssh-ed25519", "piped")
	laptop.fails("shoal -H ssh://nobody@manager node ls", "cannot connect to the shoal daemon at ssh://nobody@manager", "Permission denied")
	if newer := os.Getenv("DOCKER_BIN"); newer != "" {
		laptop.succeeds(newer+" -H ssh://deploy@manager/run/shoal/shoal.sock service ls", "shop_web")
	}
	// Older docker commands accept no path, but follow the remote user's context.
	manager.succeeds(`su deploy -c 'docker context create shoal --docker host=unix:///run/shoal/shoal.sock && docker context use shoal'`)
	laptop.succeeds("docker -H ssh://deploy@manager service ls", "shop_web")
}

func socketGroup(manager, laptop shell) {
	manager.succeeds("su deploy -c 'shoal node ls'", "Leader")
	for _, command := range []string{"node ls", "cluster features", "init"} {
		manager.fails("su guest -c 'shoal "+command+"'", "permission denied", "usermod -aG docker")
	}
	laptop.fails("shoal -H ssh://guest@manager node ls", "permission denied")
	for _, c := range [][2]string{{"''", "root"}, {"guest", "guest"}, {"docker", "docker"}} {
		manager.succeeds(`sed -i /^group/d /etc/shoal/daemon.yaml && echo "group: ` + c[0] + `" >>/etc/shoal/daemon.yaml && systemctl restart shoal`)
		manager.eventually("shoal node ls")
		manager.succeeds("stat -c '%G %a' /run/shoal/shoal.sock", c[1]+" 660")
	}
}

func overTLS(manager, laptop shell) {
	laptop.succeeds("systemd-run ssh -N -L 12377:127.0.0.1:2377 deploy@manager")
	for _, name := range []string{"first", "renewed"} {
		laptop.succeeds("shoal -H ssh://deploy@manager certificate --role admin "+name, "The certificate expires at 20")
		laptop.succeeds("docker context create " + name + " --docker host=tcp://localhost:12377,ca=" + name + "/ca.pem,cert=" + name + "/cert.pem,key=" + name + "/key.pem")
		laptop.eventually("shoal --context " + name + " node ls")
		laptop.succeeds("docker --context "+name+" service ls", "shop_web")
		if name == "first" {
			manager.succeeds("shoal ca rotate")
		}
	}
	laptop.fails("DOCKER_CERT_PATH=renewed shoal -H tcp://127.0.0.1:12377 node ls", "not 127.0.0.1", "tls-san")
}

func dockerSettings(laptop shell) {
	for _, env := range []string{
		"DOCKER_HOST=ssh://deploy@manager", "DOCKER_CONTEXT=renewed",
		"DOCKER_HOST=tcp://localhost:12377 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH=renewed",
	} {
		laptop.succeeds(env+" shoal service ls", "shop_web")
	}
	laptop.fails("DOCKER_HOST=unix:///run/docker.sock shoal service ls", "(from DOCKER_HOST) is a Docker Engine, not a shoal daemon")
	laptop.fails("DOCKER_HOST=tcp://localhost:12377 shoal service ls", "DOCKER_CERT_PATH")
	laptop.succeeds("docker context use renewed && shoal service ls", "shop_web")
	// A stopped local daemon still takes precedence.
	laptop.fails("mkdir /var/lib/shoal && DOCKER_HOST=ssh://deploy@manager shoal service ls", "unix:///run/shoal/shoal.sock (ignoring DOCKER_HOST): is it running?")
}
