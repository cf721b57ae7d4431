//go:build docker

package vm

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	labvm "shoal/integration/lab/vm"
	"shoal/internal/test/tiertest"
)

// TestCreateFromNoDocker gives `cluster create` a machine without Docker, whose mirror is the test process.
func TestCreateFromNoDocker(t *testing.T) {
	tiertest.FullOnly(t)
	ctx := t.Context()
	l := lab.ForTest(t, lab.Config{Hosts: 2, NoEngines: true, Shoal: harness.ShoalBin(t)})
	laptop := l.Host(1)
	packages := []string{"docker.io", "docker-cli", "containerd", "runc", "rsync", "restic"}
	repository, err := debian.Bundle{Name: "mirror", Suite: "trixie", Packages: packages}.Repository(ctx)
	harness.Available(t, err)
	listener, err := net.Listen("tcp", l.GatewayAddr()+":0")
	harness.Must(t, err)
	mirror := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.FileServer(http.Dir(repository)), ReadHeaderTimeout: time.Minute}}
	mirror.Start()
	t.Cleanup(mirror.Close)

	machine, err := labvm.Start(ctx, l.Host(2))
	harness.Available(t, err)
	key, err := laptop.SSHClient(ctx, "")
	harness.Must(t, err)
	_, err = machine.Shell(ctx, `systemctl stop docker.socket docker containerd
		DEBIAN_FRONTEND=noninteractive apt-get -qq purge `+strings.Join(packages, " ")+`
		rm -rf /var/lib/docker /run/docker.sock
		echo 'deb [trusted=yes] `+mirror.URL+` ./' >/etc/apt/sources.list
		echo '`+key+`' >>/root/.ssh/authorized_keys`)
	harness.Must(t, err)

	dir := t.TempDir()
	typed := func(line string) string {
		out, err := harness.Typed(t, laptop, dir, "export DOCKER_CONFIG="+lab.SSHHome+"/.docker; { "+line+"; } 2>&1")
		t.Logf("$ %s\n%s", line, out)
		harness.Must(t, err)
		return out
	}
	harness.Contains(t, typed("shoal cluster create root@h2"), "install docker.io, rsync, restic with apt-get")
	image, err := lab.WebImage(harness.Image, harness.WebBin(t)).Tar()
	harness.Must(t, err)
	_, err = machine.Host.RunInput(ctx, string(image), "docker", "-H", "unix://"+machine.Host.DockerSocket(), "load")
	harness.Must(t, err)
	typed(`echo 'services: {web: {image: "web:1", x-route: "shop.example.com:8080,tls=internal"}}' >compose.yaml && shoal deploy shop`)
	typed("curl -fsSk --retry 30 --retry-delay 2 --retry-all-errors --resolve shop.example.com:443:" + machine.Host.Addr + " https://shop.example.com")
	_, err = machine.Shell(ctx, "for unit in docker shoal; do systemctl is-enabled $unit; done; rsync --version; restic version")
	harness.Must(t, err)
}
