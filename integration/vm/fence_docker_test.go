//go:build docker

package vm

import (
	"errors"
	"net"
	"net/http"
	"path"
	"sync/atomic"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	labvm "shoal/integration/lab/vm"
	"shoal/internal/test/tiertest"
)

// TestFenceOnNFS has two machines, because the lab's kernel may lack NFS. The first exports a volume, and takes it over
// from the second, whose database is still writing when the fence begins.
func TestFenceOnNFS(t *testing.T) {
	tiertest.FullOnly(t)
	server, lost := newTwoGuests(t)
	var isRequested, isOff atomic.Bool
	powerSwitch := (&harness.Site{Lab: server.Lab}).Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isRequested.Store(path.Base(r.URL.Path) == lost.guest.Name)
		if !isOff.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	server.shoalArgs(t, "service", "create", "--detach", "--no-resolve-image", "--name", "power", "--replicas", "0",
		"--constraint", "node.role==manager", redisImage, "sh", "-c", "wget -O - "+powerSwitch+"/$SHOAL_NODE")
	startDatabaseOnNFS(t, server, lost)
	writes := startCounter(t, net.JoinHostPort(lost.guest.Addr, "6379"))
	writes.awaitMore(t)

	lost.shell(t, "systemctl kill --signal STOP shoal") // also the guard, which would stop the database
	await(t, "the fence to fail", func() error {
		if !isRequested.Load() {
			return errors.New("the power switch has had no request for " + lost.guest.Name)
		}
		return contains("has failed, and is tried again")(server.tryShoal("volume", "inspect", "db"))
	})
	writes.awaitMore(t)
	if id, err := container(t, server.guest, "db"); err == nil {
		t.Fatalf("container %s has started while %s still writes", id, lost.guest.Name)
	}

	harness.Must(t, lost.machine.CutPower())
	acknowledged := writes.stop()
	isOff.Store(true)
	server.awaitShoal(t, "volume inspect db", `"Fence": "run:power"`)
	server.awaitContainer(t, "db")
	server.wantWrites(t, "the volume", acknowledged)
}

// newTwoGuests returns one cluster from the view of each of its two workers. Its three managers are ordinary lab hosts.
func newTwoGuests(t *testing.T) (first, second *cluster) {
	t.Helper()
	deb := debianPackage(t)
	ctx := t.Context()
	l := lab.ForTest(t, lab.Config{Hosts: 5, NoEngines: true, Shoal: harness.ShoalBin(t)})
	leader := l.Host(1)
	first = &cluster{Lab: l, peer: leader, manager: leader, guest: l.Host(4)}
	second = &cluster{Lab: l, peer: leader, manager: leader, guest: l.Host(5)}
	for _, c := range []*cluster{first, second} {
		var err error
		c.machine, err = labvm.Start(ctx, c.guest)
		harness.Available(t, err)
	}
	for _, h := range l.Hosts()[:3] {
		harness.Must(t, h.StartEngine(ctx))
		harness.Must(t, h.StartDaemon(ctx))
	}
	// Two emulators miss shorter heartbeats.
	harness.Must(t, l.InitCluster(t.Context(), leader, "--dispatcher-heartbeat", "15s", "--advertise-addr", leader.Addr))
	for _, h := range l.Hosts()[1:3] {
		harness.Shoal(t, h, "join", "--token", first.shoal(t, "join-token -q manager"), leader.Addr)
	}
	harness.Available(t, l.LoadDebianImages(ctx, debian.Redis()))
	first.installAndJoin(t, deb)
	second.installAndJoin(t, deb)
	return first, second
}

// startDatabaseOnNFS runs Redis on the client, and waits until its volume would fail over to the server.
func startDatabaseOnNFS(t *testing.T, server, client *cluster) {
	t.Helper()
	server.shell(t, `mkdir /srv/nas
		echo '/srv/nas %s/24(rw,no_subtree_check,no_root_squash)' >>/etc/exports
		systemctl reload nfs-server`, server.guest.Addr)
	server.shoal(t, "volume class create --driver nfs --server %s --path /srv/nas --opt nfsvers=4.1 "+
		"--constraint node.role==worker --fence run:power nas", server.guest.Addr)
	server.shoal(t, "volume create --class nas --access single-writer --failover-after 60s db")
	server.shoal(t, "node update --availability pause %s", server.guest.Name)
	server.shoal(t, "service create --detach --no-resolve-image --name db --publish host_ip=0.0.0.0,mode=host,published=6379,target=6379 "+
		"--mount source=db,target=/data %s redis-server --dir /data --appendonly yes --appendfsync always --protected-mode no", redisImage)
	await(t, "the database", func() error { return contains("PONG")(exec(t, client.guest, "db", "redis-cli", "ping")) })
	harness.Must(t, contains(" /data nfs4 ")(exec(t, client.guest, "db", "cat", "/proc/mounts")))
	server.shoal(t, "node update --availability active %s", server.guest.Name)
	server.awaitShoal(t, "volume inspect --format {{.FailoverReady}} db", "true")
}
