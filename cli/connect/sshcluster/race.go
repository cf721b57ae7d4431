package sshcluster

import (
	"context"
	"sync"
	"time"
)

// defaultHeadStart is how long a host has before the next one is tried too. A login takes about ten round trips.
const defaultHeadStart = 2500 * time.Millisecond

// attempt tries one host. It calls responds if the host is better than none, and returns nil if it is healthy.
type attempt func(ctx context.Context, host int, responds func()) error

// race tries hosts in order, and returns the first that is healthy. Without one, it returns the first
// that responds, or else -1. The errors of the hosts are meaningful only for that host, or after -1.
func race(ctx context.Context, hosts int, headStart time.Duration, try attempt) (winner int, errs []error) {
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	errs = make([]error, hosts)
	responded := make(chan int)
	finished := make(chan int, hosts)
	timer := time.NewTimer(headStart)
	defer timer.Stop()
	var started, failed int
	startNext := func() {
		timer.Reset(headStart)
		if started == hosts {
			return
		}
		host := started
		started++
		attempts.Go(func() {
			errs[host] = try(ctx, host, func() { send(ctx, responded, host) })
			finished <- host
		})
	}

	startNext()
	fallback := -1
	for failed < hosts {
		select {
		case host := <-responded:
			if fallback < 0 {
				fallback = host
				timer.Reset(headStart)
			}
		case host := <-finished:
			if errs[host] == nil {
				return host, errs
			}
			failed++
			startNext()
		case <-timer.C:
			if started == hosts && fallback >= 0 {
				return fallback, errs
			}
			startNext()
		}
	}
	return fallback, errs
}

func send(ctx context.Context, to chan<- int, host int) {
	select {
	case to <- host:
	case <-ctx.Done():
	}
}
