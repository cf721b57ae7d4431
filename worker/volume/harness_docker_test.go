//go:build docker

package volume

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"golang.org/x/time/rate"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/internal/backoff"
	"shoal/internal/id"
	"shoal/worker/engine"
)

const testTaskLabel = "shoal.volume-test.task"

// node is an agent on a real engine, with a parent directory of its own.
type node struct {
	*Agent
	engine *engine.Engine // has more methods than the agent's
	t      *testing.T
	ctx    context.Context // outlives the test, for cleanups
	image  string
	// isSlow makes a transfer of 300 MB outlast rsync's first progress line, which takes a second.
	isSlow bool
}

// newNode has its parent on the file system of the engine's volumes.
func newNode(t *testing.T) *node { return newNodeAt(t, "") }

func newNodeAt(t *testing.T, host string) *node {
	n := &node{t: t, ctx: context.WithoutCancel(t.Context())}
	e, err := engine.New(engine.Config{Host: host})
	n.ok(err)
	root, err := e.DataRoot(n.ctx)
	n.ok(err)
	parent, err := os.MkdirTemp(root, "shoal-volume-test") //nolint:usetesting // must be on the engine's file system
	n.ok(err)
	n.engine = e
	n.Agent = New(Config{
		Engine: e, StateDir: t.TempDir(), TaskLabel: testTaskLabel, Parent: parent, Log: slog.New(slog.DiscardHandler),
		Dial: func(ctx context.Context, _, addr string) (net.Conn, error) {
			d := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}} //nolint:gosec // the test's own server
			return d.DialContext(ctx, "tcp", addr)
		},
	})
	t.Cleanup(func() {
		n.stop()
		os.RemoveAll(parent)
		e.Close()
	})
	return n
}

func (n *node) ok(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) fails(err error, is func(error) bool, text string) {
	n.t.Helper()
	if !is(err) || !strings.Contains(err.Error(), text) {
		n.t.Fatalf("got %v, want an error of another kind or with %q", err, text)
	}
}

// sh runs a script in a directory and returns its output.
func (n *node) sh(dir, script string) string {
	n.t.Helper()
	cmd := exec.CommandContext(n.ctx, "bash", "-euc", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		n.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (n *node) want(dir, script, want string) {
	n.t.Helper()
	if got := n.sh(dir, script); got != want {
		n.t.Fatalf("%s: got %q, want %q", script, got, want)
	}
}

func (n *node) waitFor(what string, done func() bool) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.ctx, time.Minute)
	defer cancel()
	for !done() {
		if backoff.Pause(ctx, 20*time.Millisecond) != nil {
			n.t.Fatal("timed out waiting for", what)
		}
	}
}

// tmpfs returns a directory on a file system of its own.
func (n *node) tmpfs(size string) string {
	dir := n.t.TempDir()
	n.sh(dir, "mount -t tmpfs -o size="+size+" tmpfs $PWD")
	n.t.Cleanup(func() { n.sh("/", "umount -l "+dir) })
	return dir
}

// location returns a new location that is deleted when the test ends.
func (n *node) location(s volumespec.Storage) volumespec.Location {
	l := volumespec.Location{ID: id.New(), Storage: s, EngineName: "shoal-test-" + id.New()}
	n.t.Cleanup(func() {
		if l.Driver == volumespec.Docker {
			n.engine.RemoveVolume(n.ctx, l.EngineName)
		}
		n.SetAside(n.ctx, l)
		n.Delete(n.ctx, l)
	})
	return l
}

func (n *node) of(d volumespec.Driver) volumespec.Location {
	return n.location(volumespec.Storage{Driver: d})
}

// active returns an active location and its data.
func (n *node) active(s volumespec.Storage) (volumespec.Location, string) {
	n.t.Helper()
	l := n.location(s)
	n.ok(n.Create(n.ctx, l))
	var err error
	l.Identity, err = n.Activate(n.ctx, l)
	n.ok(err)
	return l, n.data(l)
}

func (n *node) data(l volumespec.Location) string {
	n.t.Helper()
	_, s, release, err := n.read(n.ctx, l)
	n.ok(err)
	release()
	return s.data
}

func (n *node) observe(l volumespec.Location) (volumerpc.Observation, bool) {
	n.t.Helper()
	inventory, err := n.Inventory(n.ctx, volumerpc.InventoryRequest{Locations: []volumespec.Location{l}})
	n.ok(err)
	o, ok := inventory.Locations[l.ID]
	return o, ok
}

// prepare creates a container as the executor does, with the volume at /data.
func (n *node) prepare(slot string, v assignment.Volume) (name string, err error) {
	m, err := n.Prepare(n.ctx, v, mount.Mount{Type: mount.TypeVolume, Target: "/data", ReadOnly: v.ReadOnly})
	if err != nil {
		return "", err
	}
	name = slot + "." + id.New()
	_, err = n.cfg.Engine.Create(n.ctx, engine.Spec{
		Name: name, Config: &container.Config{Image: n.image, Labels: map[string]string{testTaskLabel: name}},
		HostConfig: &container.HostConfig{Mounts: []mount.Mount{m}, NetworkMode: "none"},
	})
	n.t.Cleanup(func() { n.cfg.Engine.Remove(n.ctx, name) })
	return name, err
}

func (n *node) start(name string, v assignment.Volume) error {
	release, err := n.Admit(n.ctx, []assignment.Volume{v}, name)
	if err != nil {
		return err
	}
	defer release()
	return n.cfg.Engine.Start(n.ctx, name)
}

func (n *node) task(slot string, v assignment.Volume) string {
	n.t.Helper()
	name, err := n.prepare(slot, v)
	n.ok(err)
	n.ok(n.start(name, v))
	return name
}

func (n *node) kill(name string) {
	n.t.Helper()
	n.ok(n.cfg.Engine.Stop(n.ctx, name, engine.StopOptions{Grace: new(time.Duration)}))
}

// inside returns the path at which a running container sees its volume.
func (n *node) inside(name string) string {
	return filepath.Join("/proc", n.sh("/", "docker inspect -f {{.State.Pid}} "+name), "root/data")
}

// export serves a location to the node "target", and returns the request to copy it.
func (n *node) export(from, to volumespec.Location, peer string) (volumerpc.CopyRequest, *httptest.Server) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n.isSlow {
			w = slowWriter{ResponseWriter: w, limit: rate.NewLimiter(80e6, 8<<20)}
		}
		n.ServeData(w, r, peer)
	}))
	s.EnableHTTP2 = true
	s.StartTLS()
	n.t.Cleanup(s.Close)
	ticket, err := n.Export(n.ctx, volumerpc.ExportRequest{Location: from, NodeID: "target"})
	n.ok(err)
	return volumerpc.CopyRequest{From: from, To: to, Addr: s.Listener.Addr().String(), Ticket: ticket}, s
}

type slowWriter struct {
	http.ResponseWriter
	limit *rate.Limiter
}

func (w slowWriter) Write(p []byte) (int, error) {
	if err := w.limit.WaitN(context.Background(), len(p)); err != nil {
		return 0, err
	}
	return w.ResponseWriter.Write(p)
}

func (w slowWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// populate writes what a copy must preserve.
const populate = `mkdir -p dir/empty; echo one >dir/a; ln dir/a hard; ln -s /etc/passwd absolute; ln -s ../.. up; mkfifo fifo
echo two >suid; chown 12:34 suid .; chmod 4750 suid; chmod 710 .; truncate -s 8M sparse; touch -d 2020-01-02 dir/a
python3 -c 'import os; os.setxattr("suid", "user.color", b"red")'`

// fingerprint describes all of that.
const fingerprint = `find . -printf '%p %y %m %U:%G %l\n' | sort; find . -type f -printf '%p %n %s %T@ ' -exec md5sum {} \; | sort
python3 -c 'import os; print(os.getxattr("suid", "user.color"))'`

func (n *node) same(from, to string) {
	n.t.Helper()
	n.want(to, fingerprint, n.sh(from, fingerprint))
}

var (
	directory = volumespec.Storage{Driver: volumespec.Directory}
	plain     = volumespec.Storage{Driver: volumespec.Docker}
	xfs       = volumespec.Storage{Driver: volumespec.XFS}
)
