package vm

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"shoal/integration/lab"
)

// Shell runs a bash script as root in the machine, and returns its standard output and
// standard error. The script ends at the first command that fails.
func (m *Machine) Shell(ctx context.Context, script string) (string, error) {
	// Bash reads the whole group before it runs any of it.
	out, err := m.run(ctx, "{\n"+script+"\n} </dev/null 2>&1", "bash -euo pipefail")
	if err != nil {
		return out, fmt.Errorf("run on %s: %s\n%s\n%w", m.Host.Name, script, out, err)
	}
	return out, nil
}

// Upload copies a file of this machine to a path in the virtual one.
func (m *Machine) Upload(ctx context.Context, from, to string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	_, err = m.run(ctx, string(data), "cat >"+to)
	return err
}

// run uses the connection that connect has opened, because a key exchange takes seconds under emulation.
func (m *Machine) run(ctx context.Context, stdin, command string) (string, error) {
	out, err := m.Host.RunInput(ctx, stdin, "ssh", "-F", "none", "-S", m.controlSocket(), "-o", "ProxyCommand=false", "guest", command)
	return strings.TrimSpace(out), err
}

// connect waits for sshd, and forwards the host's sockets to the machine.
func (m *Machine) connect(ctx context.Context) (err error) {
	h := m.Host
	m.ssh, err = h.Start(ctx, "ssh", "ssh", "-F", "none", "-N", "-M", "-S", m.controlSocket(), "-i", filepath.Join(m.dir(), "key"),
		"-o", "BatchMode=yes", "-o", "IdentityAgent=none", "-o", fmt.Sprintf("ConnectionAttempts=%.0f", bootTime.Seconds()),
		"-o", "HostKeyAlias=guest", "-o", "UserKnownHostsFile="+filepath.Join(m.dir(), "known_hosts"),
		"-o", "StreamLocalBindUnlink=yes", "-o", "ExitOnForwardFailure=yes",
		"-L", h.ShoalSocket()+":/run/shoal/shoal.sock", "-L", h.DockerSocket()+":/run/docker.sock",
		"root@"+m.linkLocalAddr()+"%br0")
	if err != nil {
		return err
	}
	var ended error
	err = lab.WaitFor(ctx, bootTime, "an ssh connection", func() (string, bool) {
		if !m.qemu.Running() || !m.ssh.Running() {
			ended = fmt.Errorf("QEMU or ssh has ended: %s%s", m.qemu.Log(1000), m.ssh.Log(1000))
		}
		_, err := os.Stat(m.controlSocket())
		return fmt.Sprint(err), err == nil || ended != nil
	})
	return errors.Join(err, ended)
}

func (m *Machine) disconnect() error {
	if err := m.ssh.Kill9(); err != nil && m.ssh.Running() {
		return err
	}
	if err := os.Remove(m.controlSocket()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (m *Machine) controlSocket() string { return filepath.Join(m.dir(), "ssh.sock") }

// linkLocalAddr is where the lab host, which has given its other addresses away, reaches the machine.
func (m *Machine) linkLocalAddr() string { return "fe80::" + m.Host.Addr }
