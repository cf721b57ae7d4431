//go:build docker

package lab

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/test/tiertest"
)

func TestHostsRunTheirOwnEngineAndFirewall(t *testing.T) {
	tiertest.FullOnly(t)
	l := ForTest(t, Config{Hosts: 3, PerHost: []HostConfig{
		{Engine: "newest", ContainerdStore: true, Firewall: UFW},
		{Engine: "26", IptablesLegacy: true, EngineArgs: []string{"--label", "rack=7"}},
		{Firewall: Firewalld},
	}})
	if err := l.LoadImage(t.Context(), WebImage("web:1", webProgram(t))); err != nil {
		t.Fatal(err)
	}
	dir, err := engineDir(t.Context(), "newest")
	if err != nil {
		t.Fatal(err)
	}
	newest, err := command(t.Context(), "", filepath.Join(dir, "dockerd"), "--version")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		host          int
		command, want string
	}{
		{1, "docker version -f {{.Server.Version}},", strings.Fields(newest)[2]},
		{1, "docker info -f {{.DriverStatus}}", "io.containerd.snapshotter"},
		{1, "docker run --rm web:1 echo hello", "hello"},
		{1, "ufw status verbose", "deny (incoming)"},
		{1, "iptables --version", "nf_tables"},
		{2, "docker version -f v{{.Server.Version}}", "v26."},
		{2, "docker info -f {{.Labels}}", "rack=7"},
		{2, "docker run --rm web:1 echo hello", "hello"},
		{2, "iptables-legacy -S FORWARD", "DOCKER-USER"},
		{3, "firewall-cmd --list-ports", "4789/udp"},
		{3, "firewall-cmd --get-zone-of-interface docker0", "docker"},
	} {
		if out, err := l.Host(c.host).Run(t.Context(), strings.Fields(c.command)...); err != nil || !strings.Contains(out, c.want) {
			t.Errorf("h%d: %s: got %q, %v; want %q", c.host, c.command, out, err, c.want)
		}
	}
	// Nothing listens, so an open port refuses connections and a filtered one times out.
	if _, err := net.DialTimeout("tcp", net.JoinHostPort(l.Host(1).Addr, ClusterPort), time.Minute); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("cluster port: got %v, want connection refused", err)
	}
	if _, err := net.DialTimeout("tcp", net.JoinHostPort(l.Host(1).Addr, "2378"), time.Second); !os.IsTimeout(err) {
		t.Errorf("other port: got %v, want a timeout", err)
	}
}
