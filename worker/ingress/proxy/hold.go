package proxy

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"shoal/internal/backoff"
)

const (
	maxHeld     = 1024
	maxHoldTime = time.Minute // for a sleeping service
	// lossHoldTime outlasts the time until a lost node is declared down, and its tasks get replacements.
	lossHoldTime = 15 * time.Second
	holdPoll     = 100 * time.Millisecond
)

// send sends the request to a task, and holds it while the service wakes or is updated, or its node may be lost.
func (x *exchange) send(out *http.Request) (*http.Response, error) {
	mayHaveLostNode := false
	for held := false; ; held = true {
		res, isFinal, err := x.tryTasks(out)
		if isFinal {
			return res, err
		}
		mayHaveLostNode = mayHaveLostNode || slices.ContainsFunc(x.failed, failedAttempt.suggestsLostNode)
		x.followRoute()
		tasks := x.route.pool
		if time.Since(x.startedAt) >= tasks.holdLimit(x.route.Timeout) {
			return nil, err
		}
		awaitsReplacement := mayHaveLostNode && time.Since(x.startedAt) < lossHoldTime
		ok, wake := tasks.hold(held, awaitsReplacement, time.Now())
		if !ok {
			if errors.Is(err, errNoTask) { // one may have been added since
				res, _, err = x.tryTasks(out)
			}
			return res, err
		}
		if wake && x.proxy.wake != nil {
			x.proxy.wake(tasks.id)
		}
		x.wasHeld = true
		x.failed = nil // the tasks are starting
		err = backoff.Pause(out.Context(), holdPoll)
		tasks.release()
		if err != nil {
			return nil, err
		}
	}
}

// followRoute moves a waiting request to the service and port that its route has now, as after a rename or
// a rollback. A route with other changes may have restrictions that the request has not passed.
func (x *exchange) followRoute() {
	now := exchange{index: x.proxy.currentIndex(), in: x.in, host: x.host}
	if now.findRoute() != http.StatusOK || now.route == x.route {
		return
	}
	if now.route.EqualExceptPort(*x.route.Route) {
		now.route.pool.addInFlight(1)
		x.route.pool.addInFlight(-1)
		x.route = now.route
	}
}

// currentIndex waits for a Set in progress, which changes the pools before it replaces the index.
func (p *Proxy) currentIndex() *index {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.index.Load()
}

// holdLimit returns how long a request may wait for a task. The timeout of its route may be 0.
func (p *pool) holdLimit(timeout time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	limit := max(maxHoldTime, p.holdTime)
	return min(cmp.Or(timeout, limit), limit)
}

// hold reports whether a request that found no task may wait, and whether to ask for a task. With ok, call release.
func (p *pool) hold(heldBefore, awaitsReplacement bool, now time.Time) (ok, wake bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	// Without a port check, a task is serving before it listens.
	starting := slices.ContainsFunc(p.serving, func(b *backend) bool { return !b.responded && now.Sub(b.addedAt) < maxHoldTime })
	waking := starting && (p.wake || heldBefore)
	asleep := p.wake && len(p.serving) == 0
	updating := p.holdTime > 0
	expectsTask := asleep || waking || updating || awaitsReplacement
	if !expectsTask || p.held >= maxHeld {
		return false, false
	}
	p.held++
	wake = asleep && now.Sub(p.wokenAt) >= time.Second
	if wake {
		p.wokenAt = now
	}
	return true, wake
}

func (p *pool) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held--
}
