package model

import (
	"context"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"shoal/worker/volume/guard"
)

const (
	failoverClaim = "x-claim: {standby: {every: 30s}, failover: {after: 30s, max_loss: 130s}}"
	maxLoss       = 130 * time.Second
)

// guardProcess is a host's guard, which outlives its daemon, and the clock that both use.
type guardProcess struct {
	mu      sync.Mutex
	dir     guard.Dir
	running context.Context //nolint:containedctx // ends with the process
	stop    context.CancelFunc

	// The clock showed uptime at clockSet, and has been driftPercent too fast since.
	clockSet     time.Time
	uptime       time.Duration
	driftPercent int
}

var _ guard.Host = (*dockerd)(nil)

func (d *dockerd) Uptime() time.Duration {
	g := &d.guard
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.uptime + time.Since(g.clockSet)*time.Duration(100+g.driftPercent)/100
}

// Signal ignores the stop signal, as the containers do.
func (d *dockerd) Signal(id string, signal syscall.Signal) bool {
	running := d.isRunning(id)
	if signal == syscall.SIGKILL {
		d.Kill(id, 137, false)
	}
	return running
}

func (d *dockerd) StartGuard(dir guard.Dir) error {
	g := &d.guard
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.running != nil && g.running.Err() == nil {
		return nil
	}
	ctx, stop := context.WithCancel(context.Background())
	g.dir, g.running, g.stop = dir, ctx, stop
	go func() {
		defer stop()
		guard.Run(ctx, dir, d)
	}()
	return nil
}

// kill returns the directory of the guard.
func (g *guardProcess) kill() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stop != nil {
		g.stop()
	}
	return string(g.dir)
}

func (g *guardProcess) powerOff() error { return os.RemoveAll(g.kill()) }

// mayFailOver reports whether next is on another host, with a copy that lacks at most maxLoss of writes.
func (l *ledger) mayFailOver(previous, next *writer, content []byte) bool {
	for lost := previous.last; !lost.in(content); lost = l.parents[lost] {
		if l.writtenAt[previous.last].Sub(l.writtenAt[lost]) > maxLoss {
			return false
		}
	}
	return workloads()[workloadOf(next.dataset)].volume == failoverClaim && next.host != previous.host
}

// partition cuts a host off the managers for a time. Transfers between workers continue,
// because virtual time stands still while rsync waits.
func (c *cluster) partition(args []string) {
	onHost(func(c *cluster, h *host) {
		set := func(cut bool) {
			for _, m := range append([]*host{c.manager}, c.peers...) {
				c.network.setCut(direction{h.name, m.name}, cut && args[2] != "in")
				c.network.setCut(direction{m.name, h.name}, cut && args[2] != "out")
			}
		}
		set(true)
		c.wait(duration(args[1]))
		set(false)
	})(c, args)
}

func (c *cluster) drift(args []string) {
	onHost(func(c *cluster, h *host) {
		percent, err := strconv.Atoi(args[1])
		c.must(err)
		g, uptime := &h.engine.guard, h.engine.Uptime()
		g.mu.Lock()
		defer g.mu.Unlock()
		g.clockSet, g.uptime, g.driftPercent = time.Now(), uptime, percent
	})(c, args)
}

func (c *cluster) setFailover(args []string) {
	flags := "--failover-after " + args[1]
	if workloads()[workloadOf(args[0])].hasStandby() {
		flags += " --failover-max-loss " + maxLoss.String()
	}
	if args[1] == "none" {
		flags = "--failover none"
	}
	onVolume("volume update "+flags+" REF")(c, args)
}

// expect checks what has become of a volume's task since the previous expect step.
func (c *cluster) expect(args []string) {
	v, _ := c.volume(args[0])
	outcome := "missing"
	c.ledger.update(datasetOf(v), func(d *dataset) {
		switch {
		case !d.writer.running():
			outcome = "stopped"
		case d.noted == nil || d.noted == d.writer:
			outcome = "running"
		case d.noted.host == d.writer.host:
			outcome = "restarted"
		default:
			outcome = "moved"
		}
		d.noted = d.writer
	})
	if outcome != args[1] {
		c.failf(expected, "the task of %s is %s, not %s: %s", v.Ref, outcome, args[1], v.Message)
	}
}
