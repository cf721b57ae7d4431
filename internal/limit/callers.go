package limit

import (
	"context"
	"fmt"
	"sync"

	"github.com/containerd/errdefs"
	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"shoal/internal/backoff"
)

// Callers bounds what each caller asks for. Who asks faster waits a little, so
// that a client which sends one request after the other never sees a refusal.
type Callers struct {
	refusals *Refusals

	mu sync.Mutex
	by map[string]*caller
}

type caller struct {
	requests, writes *rate.Limiter
	bodies           *semaphore.Weighted
	active           int // requests; guarded by Callers.mu
}

// NewCallers returns the accounts of callers that have asked for nothing yet.
func NewCallers(r *Refusals) *Callers { return &Callers{refusals: r, by: map[string]*caller{}} }

// Request is what counts of one.
type Request struct {
	Caller string
	Writes bool // it changes something
	Body   bool // it has one, that is kept in memory
}

// Admit waits until a request is due. Done must be called at its end. The error is
// of kind ResourceExhausted, unless ctx has ended.
func (c *Callers) Admit(ctx context.Context, r Request) (done func(), err error) {
	its := c.enter(r.Caller)
	done = func() { c.leave(its) }
	refuse := func(reason Reason, text string, args ...any) (func(), error) {
		done()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		c.refusals.Count(reason, r.Caller)
		return nil, errdefs.ErrResourceExhausted.WithMessage(r.Caller + " " + fmt.Sprintf(text, args...) + ": retry after one second")
	}
	if !wait(ctx, its.requests) {
		return refuse(ReasonRate, "exceeded the limit of %d requests per second", Requests)
	}
	if r.Writes && !wait(ctx, its.writes) {
		return refuse(ReasonRate, "exceeded the limit of %d writes per second", Writes)
	}
	if !r.Body {
		return done, nil
	}
	patience, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	if its.bodies.Acquire(patience, 1) != nil {
		return refuse(ReasonBodies, "exceeded the limit of %d concurrent requests with a body", Bodies)
	}
	return func() { its.bodies.Release(1); c.leave(its) }, nil
}

// wait takes a turn and waits until it comes. It returns false if that is too far
// away, or ctx ends. A turn that was taken counts, even if its request is given up:
// else it would cost nothing to ask and hang up.
func wait(ctx context.Context, turns *rate.Limiter) bool {
	turn := turns.Reserve()
	if turn.Delay() > Patience {
		turn.Cancel()
		return false
	}
	return backoff.Pause(ctx, turn.Delay()) == nil
}

func (c *Callers) enter(name string) *caller {
	c.mu.Lock()
	defer c.mu.Unlock()
	its := c.by[name]
	if its == nil {
		for other, idle := range c.by { // else each certificate that there ever was stays
			if idle.active == 0 && idle.requests.Tokens() >= RequestsBurst && idle.writes.Tokens() >= WritesBurst {
				delete(c.by, other)
			}
		}
		its = &caller{
			requests: rate.NewLimiter(Requests, RequestsBurst), writes: rate.NewLimiter(Writes, WritesBurst),
			bodies: semaphore.NewWeighted(Bodies),
		}
		c.by[name] = its
	}
	its.active++
	return its
}

func (c *Callers) leave(its *caller) {
	c.mu.Lock()
	defer c.mu.Unlock()
	its.active--
}
