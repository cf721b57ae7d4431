//go:build docker

package chaos

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/historytest"
)

// fault breaks something for a while and mends it.
type fault struct {
	name string
	do   func(c *cluster, leader, follower *lab.Host) error
}

func faults() []fault {
	return []fault{
		{"kill the leader", func(c *cluster, leader, _ *lab.Host) error { return c.kill(leader) }},
		{"kill a follower", func(c *cluster, _, follower *lab.Host) error { return c.kill(follower) }},
		{"stop the leader for a while", func(c *cluster, leader, _ *lab.Host) error { return pause(leader) }},
		{"stop a follower for a while", func(c *cluster, _, follower *lab.Host) error { return pause(follower) }},
		{"cut in all 64 ways", func(c *cluster, _, _ *lab.Host) error { return c.cutAll() }},
		{"the leader's disk hangs", func(c *cluster, leader, _ *lab.Host) error { return freeze(c.t.Context(), leader) }},
		{"a follower's disk hangs", func(c *cluster, _, follower *lab.Host) error { return freeze(c.t.Context(), follower) }},
		{"demote and promote", func(c *cluster, leader, follower *lab.Host) error { return c.demote(leader, follower) }},
		{"remove and join", func(c *cluster, leader, follower *lab.Host) error { return c.rejoin(leader, follower) }},
	}
}

// outage is how long a fault lasts: an election, and writes after it.
const outage = 2 * time.Second

func spend(d time.Duration) {
	time.Sleep(d) //nolint:forbidigo // nothing is waited for: a fault has a length, and clients take their time
}

func (c *cluster) kill(h *lab.Host) error {
	if err := h.Daemon().Kill9(); err != nil {
		return err
	}
	spend(outage)
	return c.start(h)
}

func pause(h *lab.Host) error {
	if err := h.Daemon().Pause(); err != nil {
		return err
	}
	spend(outage)
	return h.Daemon().Resume()
}

// cutAll lets three managers hear each other in each of the 64 ways there are.
func (c *cluster) cutAll() error {
	hosts := c.Hosts()
	directions := [][2]int{{0, 1}, {0, 2}, {1, 0}, {1, 2}, {2, 0}, {2, 1}}
	for pattern := range 1 << len(directions) {
		for i, d := range directions {
			if pattern>>i&1 == 0 {
				continue
			}
			if err := c.CutOneWay(hosts[d[0]], hosts[d[1]]); err != nil {
				return err
			}
		}
		spend(outage)
		if err := c.HealAll(); err != nil {
			return err
		}
		spend(outage / 2)
	}
	return nil
}

// mountDisk gives a host that is without a daemon a disk of its own for the state,
// which can be frozen. The kernel takes it away with the host.
func mountDisk(ctx context.Context, h *lab.Host) error {
	image := filepath.Join(h.Dir, "disk")
	if err := os.MkdirAll(h.StateDir(), 0o700); err != nil {
		return err
	}
	_, err := h.Run(ctx, "sh", "-ec", `truncate -s 1G "$1"; mkfs.ext4 -q "$1"; mount -o loop "$1" "$2"; rmdir "$2/lost+found"`, "sh", image, h.StateDir())
	return err
}

func freeze(ctx context.Context, h *lab.Host) error {
	if _, err := h.Run(ctx, "fsfreeze", "-f", h.StateDir()); err != nil {
		return err
	}
	spend(outage)
	_, err := h.Run(ctx, "fsfreeze", "-u", h.StateDir())
	return err
}

func (c *cluster) demote(leader, h *lab.Host) error {
	id, err := c.nodeID(h)
	if err != nil {
		return err
	}
	if _, err := leader.Shoal(c.t.Context(), "node", "demote", id); err != nil {
		return err
	}
	spend(outage)
	_, err = leader.Shoal(c.t.Context(), "node", "promote", id)
	return err
}

func (c *cluster) rejoin(leader, h *lab.Host) error {
	ctx := c.t.Context()
	id, err := c.nodeID(h)
	if err != nil {
		return err
	}
	for _, args := range [][]string{{"node", "demote", id}, {"node", "rm", "--force", id}} {
		if _, err := leader.Shoal(ctx, args...); err != nil {
			return err
		}
	}
	if _, err := h.Shoal(ctx, "leave", "--force"); err != nil {
		return err
	}
	token, err := leader.Shoal(ctx, "join-token", "-q", "manager")
	if err != nil {
		return err
	}
	_, err = h.Shoal(ctx, "join", "--token", strings.TrimSpace(token), "--advertise-addr", h.Addr, leader.Addr+":"+lab.ClusterPort)
	return err
}

// TestHistories asks a cluster of daemons while each fault happens to it, and looks
// whether one copy of the state could have given all the answers. Its small
// sister, in virtual time, is in the package manager.
func TestHistories(t *testing.T) {
	n := rounds(t, 1)
	c := form(t)
	undecided, configs := 0, 0
	for round := range n {
		for i, f := range faults() {
			t.Run(fmt.Sprint(f.name, " ", round), func(t *testing.T) {
				v := c.history(t, fmt.Sprintf("%d-%d-", round, i), f)
				undecided += v.Undecided
				configs += keys
			})
		}
	}
	if undecided*100 > configs {
		t.Errorf("%d of %d configs are undecided, at most 1 %% may be", undecided, configs)
	}
}

// keys is how many configs the clients of a history share.
const keys = 10

func (c *cluster) history(t *testing.T, name string, f fault) historytest.Verdict {
	leader := c.await()
	h := &historytest.History{Name: name, Keys: keys, Pause: 5 * time.Millisecond, Patience: 15 * time.Second}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var clients sync.WaitGroup
	for i := range 9 {
		clients.Go(func() { h.Client(ctx, i, c.apis[c.Hosts()[i%3]], uint64(time.Now().UnixNano())) })
	}
	spend(outage / 2) // of peace before
	err := f.do(c, leader, c.others(leader)[0])
	if err == nil {
		err = lab.WaitFor(t.Context(), harness.Patience, "2000 answers", func() (string, bool) { return fmt.Sprint(h.Answered()), h.Answered() >= 2000 })
	}
	stop()
	clients.Wait()
	if err != nil {
		t.Error(err)
	}
	v := h.Judge(time.Minute)
	t.Logf("%d operations, outcome of %d unknown, %d of %d configs undecided", v.Operations, v.Unknown, v.Undecided, keys)
	if v.Err != nil {
		t.Error(v.Err)
	}
	return v
}
