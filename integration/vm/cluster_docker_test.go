//go:build docker

package vm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	labvm "shoal/integration/lab/vm"
	"shoal/internal/test/tiertest"
)

const (
	// patience limits a command or a wait. Emulation slows the guest down about tenfold.
	patience = 4 * time.Minute
	// redisImage also contains BusyBox.
	redisImage = "lab/redis:debian"
)

// cluster has two nodes that run testdata/stack.yaml: an ordinary lab host and the virtual machine.
type cluster struct {
	*lab.Lab
	machine     *labvm.Machine
	peer, guest *lab.Host
	manager     *lab.Host // the only one; nil once the guest has left
}

func debianPackage(t testing.TB) string {
	t.Helper()
	deb := os.Getenv("SHOAL_DEB")
	if deb == "" {
		tiertest.Unavailable(t, errors.New("SHOAL_DEB names no package: run make test-vm"))
	}
	return deb
}

func newCluster(t testing.TB) *cluster {
	t.Helper()
	deb := debianPackage(t)
	ctx := t.Context()
	l := lab.ForTest(t, lab.Config{Hosts: 2, NoEngines: true, Shoal: harness.ShoalBin(t)})
	c := &cluster{Lab: l, peer: l.Host(1), guest: l.Host(2), manager: l.Host(1)}
	harness.Must(t, c.peer.StartEngine(ctx))
	harness.Must(t, c.peer.StartDaemon(ctx))
	harness.Must(t, l.InitCluster(t.Context(), c.peer, "--advertise-addr", c.peer.Addr))

	began := time.Now()
	machine, err := labvm.Start(ctx, c.guest)
	harness.Available(t, err)
	c.machine = machine
	t.Logf("booted after %s", time.Since(began).Round(time.Second))
	harness.Must(t, l.LoadImage(ctx, lab.WebImage(harness.Image, harness.WebBin(t))))
	harness.Available(t, l.LoadDebianImages(ctx, debian.Redis()))
	c.installAndJoin(t, deb)

	file, err := filepath.Abs("testdata/stack.yaml")
	harness.Must(t, err)
	c.shoalArgs(t, "stack", "deploy", "--resolve-image", "never", "-c", file, "shop")
	c.awaitTraffic(t)
	t.Logf("deployed after %s", time.Since(began).Round(time.Second))
	return c
}

// installAndJoin makes the guest a worker.
func (c *cluster) installAndJoin(t testing.TB, deb string) {
	t.Helper()
	harness.Must(t, c.machine.Upload(t.Context(), deb, "/tmp/shoal.deb"))
	c.shell(t, "apt-get install --yes /tmp/shoal.deb")
	c.shell(t, "shoal join --token %s %s", c.shoal(t, "join-token -q worker"), c.peer.Addr)
}

// shell runs a script in the guest.
func (c *cluster) shell(t testing.TB, format string, args ...any) string {
	t.Helper()
	out, err := c.tryShell(fmt.Sprintf(format, args...))
	harness.Must(t, err)
	return out
}

// tryShell and tryShoal do not use the test's context, so that they work in cleanups.
func (c *cluster) tryShell(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return c.machine.Shell(ctx, script)
}

func (c *cluster) tryShoal(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	out, err := c.manager.Shoal(ctx, args...)
	return strings.TrimSpace(out), err
}

// shoal runs a command, split at spaces, on the manager. The client runs outside the guest, at full speed.
func (c *cluster) shoal(t testing.TB, format string, args ...any) string {
	t.Helper()
	return c.shoalArgs(t, strings.Fields(fmt.Sprintf(format, args...))...)
}

func (c *cluster) shoalArgs(t testing.TB, args ...string) string {
	t.Helper()
	out, err := c.tryShoal(args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// create adds a service on the guest until the test ends. spec is its flags, image and command.
func (c *cluster) create(t testing.TB, name, spec string, args ...string) {
	t.Helper()
	const flags = "service create --detach --no-resolve-image --stop-grace-period 1s --constraint node.hostname==%s --name %s %s"
	c.shoalArgs(t, append(strings.Fields(fmt.Sprintf(flags, c.guest.Name, name, spec)), args...)...)
	t.Cleanup(func() {
		if t.Failed() {
			why, err := c.tryShoal("why", name)
			t.Log(why, err)
		}
		if c.manager != nil {
			c.shoal(t, "service rm %s", name)
		}
	})
}

// container returns the ID of the only running container of a service on h.
func container(t testing.TB, h *lab.Host, service string) (string, error) {
	t.Helper()
	out, err := h.Docker(t.Context(), "ps", "--quiet", "--no-trunc", "--filter", "label=com.docker.swarm.service.name="+service)
	ids := strings.Fields(out)
	if err != nil || len(ids) != 1 {
		return "", errors.Join(fmt.Errorf("the containers of %s on %s are %q", service, h.Name, ids), err)
	}
	return ids[0], nil
}

func (c *cluster) awaitContainer(t testing.TB, service string) (id string) {
	t.Helper()
	await(t, "a container of "+service, func() (err error) {
		id, err = container(t, c.guest, service)
		return err
	})
	return id
}

// exec runs a command in the container of a service on h. It does not need shoal's daemon.
func exec(t testing.TB, h *lab.Host, service string, command ...string) (string, error) {
	t.Helper()
	id, err := container(t, h, service)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	out, err := h.Docker(ctx, append([]string{"exec", id}, command...)...)
	return strings.TrimSpace(out), err
}

// await retries check until it succeeds. Unlike harness.WaitFor, it leaves most of the CPU to the emulator.
func await(t testing.TB, what string, check func() error) {
	t.Helper()
	began := time.Now()
	retry := time.NewTicker(500 * time.Millisecond)
	defer retry.Stop()
	for err := check(); err != nil; err = check() {
		if time.Since(began) > patience {
			t.Fatalf("wait for %s: %v", what, err)
		}
		<-retry.C
	}
	if took := time.Since(began); took > 5*time.Second {
		t.Logf("waited %s for %s", took.Round(time.Second), what)
	}
}

func (c *cluster) awaitShell(t testing.TB, format string, args ...any) {
	t.Helper()
	script := fmt.Sprintf(format, args...)
	await(t, script, func() error {
		_, err := c.tryShell(script)
		return err
	})
}

// awaitShoal repeats a command until its output contains want, and returns that output.
func (c *cluster) awaitShoal(t testing.TB, command, want string) (out string) {
	t.Helper()
	await(t, fmt.Sprintf("%q from shoal %s", want, command), func() (err error) {
		out, err = c.tryShoal(strings.Fields(command)...)
		return contains(want)(out, err)
	})
	return out
}

// contains returns a check of a command's results.
func contains(want string) func(string, error) error {
	return func(out string, err error) error {
		if err == nil && !strings.Contains(out, want) {
			return fmt.Errorf("%q is missing in:\n%s", want, out)
		}
		return err
	}
}
