package proxy

import (
	"context"
	"slices"
	"sync"
)

// connPool has the connections for inline requests to one port of a task.
type connPool struct {
	transport *transport
	address   string

	mu      sync.Mutex
	idle    []*inlineConn      // the newest is last
	waiters []chan *inlineConn // of the requests that wait for their dials, the oldest first
}

// acquire returns a connection, which the caller must release or close.
func (p *connPool) acquire(ctx context.Context) (*inlineConn, error) {
	if conn := p.takeIdle(); conn != nil {
		return conn, nil
	}
	released := p.addWaiter()
	defer p.removeWaiter(released)
	waiting, stopWaiting := context.WithCancel(ctx)
	defer stopWaiting()
	dialed := make(chan dialResult)
	go p.dial(waiting, dialed) // not awaited: it ends within dialTimeout, and a later request can use its connection
	select {
	case result := <-dialed:
		return result.conn, result.err
	case conn := <-released: // a task with a full accept queue still serves its open connections
		return conn, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// addWaiter returns a channel that receives a connection as soon as one is idle.
func (p *connPool) addWaiter() chan *inlineConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	released := make(chan *inlineConn, 1)
	if conn := p.popIdle(); conn != nil {
		released <- conn
	} else {
		p.waiters = append(p.waiters, released)
	}
	return released
}

// removeWaiter passes on a connection that the request has not taken.
func (p *connPool) removeWaiter(released chan *inlineConn) {
	p.mu.Lock()
	if i := slices.Index(p.waiters, released); i >= 0 {
		p.waiters = slices.Delete(p.waiters, i, i+1)
	}
	p.mu.Unlock()
	select {
	case conn := <-released:
		p.release(conn)
	default:
	}
}

type dialResult struct {
	conn *inlineConn
	err  error
}

func (p *connPool) dial(waiting context.Context, dialed chan<- dialResult) {
	conn, err := dialInline(waiting, p)
	select {
	case dialed <- dialResult{conn: conn, err: err}:
	case <-waiting.Done():
		if err == nil {
			p.release(conn)
		}
	}
}

// takeIdle returns nil if there is none.
func (p *connPool) takeIdle() *inlineConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.popIdle()
}

// popIdle is takeIdle for a caller that holds mu.
func (p *connPool) popIdle() *inlineConn {
	if len(p.idle) == 0 {
		return nil
	}
	last := len(p.idle) - 1
	conn := p.idle[last]
	p.idle = slices.Delete(p.idle, last, last+1)
	conn.expiry.Stop()
	return conn
}

// release takes a connection on which no response is outstanding.
func (p *connPool) release(conn *inlineConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isWanted := p.transport.task.serving.Load() && len(p.idle) < maxIdlePerTask
	if !isWanted {
		conn.close()
		return
	}
	conn.isReused = true
	if len(p.waiters) > 0 {
		p.waiters[0] <- conn
		p.waiters = slices.Delete(p.waiters, 0, 1)
		return
	}
	p.idle = append(p.idle, conn)
	conn.expiry.Reset(p.transport.IdleConnTimeout)
}

// expire closes a connection unless a request has just taken it.
func (p *connPool) expire(conn *inlineConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.idle, conn); i >= 0 {
		p.idle = slices.Delete(p.idle, i, i+1)
		conn.close()
	}
}

func (p *connPool) closeIdle() {
	for conn := p.takeIdle(); conn != nil; conn = p.takeIdle() {
		conn.close()
	}
}
