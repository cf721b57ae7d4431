// Package budget limits the labs and scenarios that run at once on this machine, across all test processes.
//
// The product's timers are real in a lab, so an overloaded machine fails tests. A lab takes a slot for each host.
// It runs as many scenarios at once as it has hosts, and one more for each free slot. A slot is a locked file, which
// the kernel frees if its process dies.
package budget

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const (
	slotsPerCore = 5
	// Scenarios look for slots more often, so that running labs finish before others start.
	scenarioPoll = 100 * time.Millisecond
	labPoll      = 500 * time.Millisecond
)

type pool struct {
	dir  string
	size int
}

func machinePool() (pool, error) {
	p := pool{
		dir:  filepath.Join(os.TempDir(), fmt.Sprintf("shoal-test-slots-%d", os.Geteuid())),
		size: slotsPerCore * runtime.GOMAXPROCS(0),
	}
	if text := os.Getenv("SHOAL_LAB_SLOTS"); text != "" {
		size, err := strconv.Atoi(text)
		if err != nil || size < 1 {
			return pool{}, fmt.Errorf("invalid SHOAL_LAB_SLOTS %q: give the number of hosts that may run at once, such as %d", text, p.size)
		}
		p.size = size
	}
	return p, os.MkdirAll(p.dir, 0o700)
}

type slots []*os.File

func (s slots) release() {
	for _, file := range s {
		file.Close()
	}
}

func (p pool) lock(name string, flags int) (*os.File, error) {
	file, err := os.Create(filepath.Join(p.dir, name))
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|flags); err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

// tryTake returns count slots, or none.
func (p pool) tryTake(count int) (taken slots, _ error) {
	for i := range p.size {
		file, err := p.lock(strconv.Itoa(i), unix.LOCK_NB)
		if errors.Is(err, unix.EWOULDBLOCK) {
			continue
		}
		if err != nil {
			taken.release()
			return nil, err
		}
		taken = append(taken, file)
		if len(taken) >= count {
			return taken, nil
		}
	}
	taken.release()
	return nil, nil
}

// take waits in a queue, so that small labs do not keep a large one waiting. One that exceeds the pool runs alone.
func (p pool) take(ctx context.Context, count int) (slots, error) {
	queue, err := p.lock("queue", 0)
	if err != nil {
		return nil, err
	}
	defer queue.Close()
	for {
		taken, err := p.tryTake(min(count, p.size))
		if taken != nil || err != nil {
			return taken, err
		}
		select {
		case <-time.After(labPoll):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
