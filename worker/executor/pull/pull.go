// Package pull provides the images of tasks, from registries or from other nodes.
package pull

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/semaphore"

	"shoal/api/runspec"
	"shoal/internal/docker/platform"
	"shoal/worker/engine"
)

const (
	// AnswerTime is how long a registry has to answer when the image is here
	// already: a healthy one across an ocean takes about a second.
	AnswerTime = 2 * time.Second
	// DeafTime is how long a registry that did not answer is left alone.
	DeafTime = time.Minute
	// freshTime is how long one pull serves for all tasks of the same image,
	// so that a hundred tasks that start together ask the registry once.
	freshTime = 5 * time.Second
	// TurnTime is how long a node waits for its turn to pull. 5m: longer than a
	// large image takes, so that it is only for managers that say nothing.
	TurnTime = 5 * time.Minute
)

// Engine is what a Puller needs of a Docker Engine.
type Engine interface {
	Image(ctx context.Context, ref string) (engine.Image, error)
	Pull(ctx context.Context, ref, auth, platform string, answered func()) error
	Load(ctx context.Context, archive io.Reader) error
	Tag(ctx context.Context, id, ref string) error
}

// Puller brings images onto the engine, at most a few at a time.
type Puller struct {
	engine  Engine
	peers   Peers
	log     *slog.Logger
	offline bool // never pull
	slots   *semaphore.Weighted
	flying  sync.WaitGroup

	mu      sync.Mutex
	flights map[flightKey]*flight
	deaf    map[string]time.Time    // registry host or unverified reference: not before
	rests   map[string]*rest        // by registry host
	failing map[flightKey]time.Time // since when the registry is too busy for it
}

// Request is the image that a task needs, and what it says of the pull.
type Request struct {
	Image, Auth, Platform, Policy string
	ID                            string          // of an image that is in no registry
	Service                       string          // its name
	Turn                          <-chan struct{} // closed once this node may pull; nil: it may
}

// flightKey has the credentials in it: what one may pull another may not. A
// pull that must succeed is not one that may be given up.
type flightKey struct {
	image, auth, platform string
	must                  bool
	verify                string // only ask whether the registry has this reference; see pin.Origin
	carried               bool   // from another node; image is an id, auth nobody's
}

type flight struct {
	done    chan struct{} // closed when err is set
	err     error
	at      time.Time
	waiters int
	cancel  context.CancelFunc
}

// New returns a Puller.
func New(e Engine, peers Peers, log *slog.Logger, offline bool, slots int64) *Puller {
	return &Puller{
		engine: e, peers: peers, log: log, offline: offline, slots: semaphore.NewWeighted(slots),
		flights: map[flightKey]*flight{}, deaf: map[string]time.Time{}, rests: map[string]*rest{}, failing: map[flightKey]time.Time{},
	}
}

// Wait returns once no pull is in progress.
func (p *Puller) Wait() { p.flying.Wait() }

// ensure makes an image present. Unless the task says otherwise, the registry
// is always asked, so that a moved tag is followed, except that the image is
// named by its id, by a digest that is here, or its registry is out of reach;
// and a pull that fails is an error only if the image is not here.
func (p *Puller) ensure(ctx context.Context, r Request) error {
	if r.ID != "" {
		return p.ensureCarried(ctx, r)
	}
	if _, err := digest.Parse(r.Image); err == nil || p.offline {
		return nil
	}
	named, err := reference.ParseNormalizedNamed(r.Image)
	if err != nil {
		return fmt.Errorf("image %q: %w: %w", r.Image, errdefs.ErrInvalidArgument, err)
	}
	named = reference.TagNameOnly(named)
	local, err := p.engine.Image(ctx, reference.FamiliarString(named))
	if err != nil && !errdefs.IsNotFound(err) {
		return fmt.Errorf("look for image %s: %w", r.Image, err)
	}
	here := err == nil && platform.Satisfies(local.Platform, r.Platform)
	switch {
	case r.Policy == runspec.PullNever && !here:
		return notHere(r, local)
	case here && (r.Policy == runspec.PullNever || r.Policy == runspec.PullMissing):
		return nil
	}
	if isLoaded, err := p.ensureLoaded(ctx, r, named, local, here); isLoaded || err != nil {
		return err
	}
	if here && r.Policy == "" && p.settled(named) {
		return nil
	}
	return p.ensurePulled(ctx, r, named, here)
}

func (p *Puller) ensurePulled(ctx context.Context, r Request, named reference.Named, here bool) error {
	may := here && r.Policy == "" // it may fail
	host := reference.Domain(named)
	if !here {
		if err := awaitTurn(ctx, r.Turn); err != nil {
			return err
		}
		if err := p.resting(host); err != nil {
			return fmt.Errorf("pull image %s: %w", r.Image, err)
		}
	}
	key := flightKey{image: reference.FamiliarString(named), auth: r.Auth, platform: r.Platform, must: !may}
	err := p.join(ctx, key, host, may)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case may:
		p.log.Warn("pull failed; using the local image", "image", r.Image, "error", err)
		return nil
	}
	return fmt.Errorf("pull image %s: %w", r.Image, explain(err, r, host))
}

// awaitTurn waits until the managers let this node pull: they keep many nodes
// from asking a registry for an image at once. Without their word it pulls in
// the end, at a moment of its own.
func awaitTurn(ctx context.Context, turn <-chan struct{}) error {
	if turn == nil {
		return nil
	}
	timer := time.NewTimer(TurnTime + rand.N(TurnTime/5))
	defer timer.Stop()
	select {
	case <-turn:
	case <-timer.C:
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

// notHere says what is wrong for a task that must not pull.
func notHere(r Request, local engine.Image) error {
	if local.ID != "" {
		return errdefs.ErrNotFound.WithMessage(fmt.Sprintf("image with reference %s was found but does not match the specified platform: wanted %s, actual: %s; and Pull is never", r.Image, r.Platform, local.Platform))
	}
	return errdefs.ErrNotFound.WithMessage(fmt.Sprintf("No such image: %s, and Pull is never", r.Image))
}

// settled reports whether the local image needs no pull.
func (p *Puller) settled(named reference.Named) bool {
	if _, ok := named.(reference.Canonical); ok {
		return true // a digest is the same everywhere
	}
	return p.isDeaf(reference.Domain(named))
}

// isDeaf reports whether a registry or a reference is left alone.
func (p *Puller) isDeaf(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Now().Before(p.deaf[name])
}

// join waits for the pull of this image, starting it if none is under way.
// The pull ends when nobody waits for it any more.
func (p *Puller) join(ctx context.Context, key flightKey, host string, here bool) error {
	p.mu.Lock()
	p.forgetLocked()
	f := p.flights[key]
	if f == nil {
		f = &flight{done: make(chan struct{})}
		p.flights[key] = f
		pullCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		f.cancel = cancel
		p.flying.Go(func() { p.fly(pullCtx, f, key, host, here) })
	}
	f.waiters++
	p.mu.Unlock()
	var err error
	select {
	case <-f.done:
		err = f.err
	case <-ctx.Done():
		err = ctx.Err()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	f.waiters--
	if f.waiters == 0 && f.at.IsZero() {
		f.cancel()
		if p.flights[key] == f {
			delete(p.flights, key)
		}
	}
	return err
}

// forgetLocked drops pulls that are no longer fresh, and failures.
func (p *Puller) forgetLocked() {
	maps.DeleteFunc(p.deaf, func(_ string, until time.Time) bool { return time.Now().After(until) })
	for key, f := range p.flights {
		if !f.at.IsZero() && time.Since(f.at) > freshTime {
			delete(p.flights, key)
		}
	}
	for key, since := range p.failing {
		if time.Since(since) > 2*Patience { // nobody asks for it any more
			delete(p.failing, key)
		}
	}
}

func (p *Puller) fly(ctx context.Context, f *flight, key flightKey, host string, here bool) {
	err := p.pull(ctx, key, host, here)
	f.cancel()
	p.mu.Lock()
	f.err, f.at = err, time.Now()
	if err != nil && !here && p.flights[key] == f {
		delete(p.flights, key) // each task that cannot run without it asks again
	}
	p.mu.Unlock()
	close(f.done)
}

func (p *Puller) pull(ctx context.Context, key flightKey, host string, here bool) error {
	if err := p.slots.Acquire(ctx, 1); err != nil {
		return err
	}
	defer p.slots.Release(1)
	if key.carried {
		return p.carry(ctx, key.image)
	}
	if key.verify != "" {
		return p.verify(ctx, key, host)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	answered := func() {}
	if here {
		deaf := fmt.Errorf("registry %s %w within %s", host, errNoAnswer, AnswerTime)
		timer := time.AfterFunc(AnswerTime, func() { cancel(deaf) })
		defer timer.Stop()
		answered = func() { timer.Stop() }
	}
	err := p.engine.Pull(ctx, key.image, key.auth, key.platform, answered)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	return p.answer(key, host, err)
}
