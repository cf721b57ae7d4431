package raftstore

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/test/tiertest"
)

// member is a manager as a process of its own, which opens its store again
// whenever that fails, as the daemon does. While it leads, it counts. It tells what
// it has confirmed, and how far it has come, on standard output.
func member(dir string) {
	id, addr, _ := strings.Cut(os.Getenv("SHOAL_MEMBER"), " ")
	for {
		if err := takePart(Config{Dir: filepath.Join(dir, "raft"), NodeID: id, Addr: addr, Key: testKey(), MinFree: 1}); err != nil {
			fmt.Println("stopped", err)
		}
		<-time.After(200 * time.Millisecond)
	}
}

func takePart(cfg Config) error {
	l, err := net.Listen("tcp", cfg.Addr)
	if err != nil {
		return err
	}
	cfg.Stream = NewStream(l, func(addr string, limit time.Duration) (net.Conn, error) { return net.DialTimeout("tcp", addr, limit) })
	cfg.Log = testLog()
	s, err := Open(cfg)
	if err != nil {
		return errors.Join(err, l.Close())
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ended := make(chan error, 1)
	go func() { // it closes the store of a disk that hangs, whoever waits for an update
		defer cancel()
		ended <- s.Run(ctx)
	}()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for ctx.Err() == nil {
		if s.Update(ctx, count) == nil {
			fmt.Println("confirmed", counted(s.View()))
		} else {
			fmt.Println("has", counted(s.View()))
		}
		<-tick.C
	}
	return <-ended
}

// trio is three managers, each a process with a disk of its own.
type trio struct {
	t       *testing.T
	dirs    map[string]string // by id
	pids    map[string]int
	mu      sync.Mutex
	has     map[string]int
	stopped map[string]string // why a store stopped last
	last    int               // confirmed
	leader  string            // who confirmed that
	at      time.Time
}

func newTrio(t *testing.T) *trio {
	t.Helper()
	c := &trio{t: t, dirs: map[string]string{}, pids: map[string]int{}, has: map[string]int{}, stopped: map[string]string{}}
	all := realCluster(t, 3)
	for _, m := range all {
		must(t, m.Close())
	}
	for _, m := range all {
		id := m.cfg.NodeID
		c.dirs[id] = smallDisk(t)
		must(t, os.CopyFS(filepath.Join(c.dirs[id], "raft"), os.DirFS(m.cfg.Dir)))
		cmd := process(t, "member", c.dirs[id])
		cmd.Env = append(cmd.Env, "SHOAL_MEMBER="+id+" "+m.cfg.Addr)
		cmd.Stderr = os.Stderr
		out, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		c.pids[id] = cmd.Process.Pid
		var wg sync.WaitGroup
		t.Cleanup(wg.Wait) // runs before the unmount of the disk, which the process keeps busy
		wg.Go(func() {
			for lines := bufio.NewScanner(out); lines.Scan(); {
				c.heard(id, lines.Text())
			}
			if err := cmd.Wait(); t.Context().Err() == nil {
				t.Errorf("the process of %s has ended: %v", id, err)
			}
		})
	}
	return c
}

func (c *trio) heard(id, line string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	what, rest, _ := strings.Cut(line, " ")
	n := 0
	_, _ = fmt.Sscan(rest, &n)
	switch what {
	case "stopped":
		c.stopped[id] = rest
	case "confirmed":
		if n <= c.last {
			c.t.Errorf("%s has confirmed %d after %s had confirmed %d", id, n, c.leader, c.last)
		}
		c.last, c.leader, c.at = n, id, time.Now()
		fallthrough
	case "has":
		c.has[id] = n
	}
}

// until waits for a condition for two minutes and returns how long it took.
func (c *trio) until(what string, cond func() bool) time.Duration {
	c.t.Helper()
	began := time.Now()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for time.Since(began) < 2*time.Minute {
		c.mu.Lock()
		ok := cond()
		c.mu.Unlock()
		if ok {
			return time.Since(began)
		}
		<-tick.C
	}
	c.t.Fatalf("never: %s; has %v, stopped %q", what, c.has, c.stopped)
	return 0
}

// well waits until all managers go on, and returns who leads them and what that has
// confirmed.
func (c *trio) well() (leader string, confirmed int) {
	c.t.Helper()
	c.mu.Lock()
	from := c.last
	c.mu.Unlock()
	c.until("all are well", func() bool {
		leader, confirmed = c.leader, c.last
		return c.has["n1"] > from && c.has["n2"] > from && c.has["n3"] > from
	})
	return leader, confirmed
}

// smallDisk mounts a file system of its own.
func smallDisk(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	image, mount := filepath.Join(dir, "image"), filepath.Join(dir, "disk")
	must(t, os.Mkdir(mount, 0o700))
	run := func(command ...string) {
		t.Helper()
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil { //nolint:gosec // of this test
			t.Fatalf("%q: %v %s", command, err, out)
		}
	}
	run("truncate", "-s", "48M", image)
	run("mkfs.ext4", "-q", "-m", "0", image)
	run("mount", "-o", "loop", image, mount)
	t.Cleanup(func() { run("umount", mount) })
	return mount
}

// diskFault is something that disks do. It is undone by what it returns.
type diskFault struct {
	name string
	do   func(t *testing.T, random *rand.Rand, dir string, pid int) (undo func())
}

func diskFaults() []diskFault {
	return []diskFault{{"full", fill}, {"failing", failSync}, {"hung", freeze}}
}

// fill leaves a disk so little room that it is full after some writes.
func fill(t *testing.T, random *rand.Rand, dir string, _ int) func() {
	t.Helper()
	path := filepath.Join(dir, "filler")
	file, err := os.Create(path)
	must(t, err)
	defer file.Close()
	var free syscall.Statfs_t
	must(t, syscall.Statfs(dir, &free))
	size := int64(free.Bavail) * free.Bsize //nolint:gosec // small
	for size -= random.Int64N(64 << 10); size > 0; size -= 4096 {
		if syscall.Fallocate(int(file.Fd()), 0, 0, size) == nil {
			break
		}
	}
	return func() { must(t, os.Remove(path)) }
}

// failSync has every fsync of a process fail.
func failSync(t *testing.T, _ *rand.Rand, _ string, pid int) func() {
	t.Helper()
	cmd := exec.Command("strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:error=EIO", "-p", fmt.Sprint(pid)) //nolint:gosec // of this test
	must(t, cmd.Start())
	return func() {
		must(t, cmd.Process.Signal(syscall.SIGINT)) // it lets the process go
		_ = cmd.Wait()
	}
}

// freeze has a disk answer nobody. Who thaws it is a process of its own, since this
// one may come to hang, too.
func freeze(t *testing.T, random *rand.Rand, dir string, _ int) func() {
	t.Helper()
	thaw := exec.Command("sh", "-c", fmt.Sprintf("sleep %d; fsfreeze -u %s", 8+random.IntN(8), dir)) //nolint:gosec // of this test
	must(t, thaw.Start())
	if out, err := exec.Command("fsfreeze", "-f", dir).CombinedOutput(); err != nil {
		t.Fatalf("freeze: %v %s", err, out)
	}
	return func() { must(t, thaw.Wait()) }
}

// Whatever happens to the leader's disk, another manager leads soon, nothing is
// confirmed that is lost later, and the first is back by itself once its disk is.
func TestDisks(t *testing.T) {
	tiertest.FullOnly(t)
	c := newTrio(t)
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	longest := map[string]time.Duration{}
	for round := range rounds(t, len(diskFaults()), 30) {
		hurt, from := c.well()
		fault := diskFaults()[round%len(diskFaults())]
		undo := fault.do(t, random, c.dirs[hurt], c.pids[hurt])
		took := c.until("another leader after a disk was "+fault.name, func() bool { return c.leader != hurt && c.last > from })
		longest[fault.name] = max(longest[fault.name], took)
		undo()
		c.mu.Lock()
		from = c.last
		c.mu.Unlock()
		back := c.until(hurt+" is back", func() bool { return c.has[hurt] > from })
		t.Logf("round %d: %s disk of %s: another leads after %v; back %v after it was well; %d confirmed", round, fault.name, hurt, took, back, c.last)
	}
	t.Logf("longest without a leader: %v", longest)
}
