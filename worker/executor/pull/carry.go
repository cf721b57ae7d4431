package pull

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/internal/docker/enginerr"
	"shoal/worker/engine"
)

// FetchFunc opens an image that another node has, as docker save writes it.
type FetchFunc func(ctx context.Context, imageID string) (io.ReadCloser, error)

// errRestoring makes a task wait for as long as the restore takes.
var errRestoring = fmt.Errorf("the built images are being restored from a backup: %w", errdefs.ErrUnavailable)

// Peers are the ways to get an image from another node. Each may be nil.
type Peers struct {
	Whole   FetchFunc
	Missing FetchFunc // leaves out the layers that the engine has
	// FindLoaded returns the ID of the image that was loaded on another node under a name, or "".
	// With errdefs.ErrFailedPrecondition, the name may be neither copied nor pulled.
	FindLoaded func(ctx context.Context, name string) (string, error)
}

// Provide makes the image present and points config at it: a built image has a
// different ID here if the node that built it uses the other image store.
func (p *Puller) Provide(ctx context.Context, r Request, config *container.Config) error {
	if err := p.ensure(ctx, r); err != nil || r.ID == "" {
		return err
	}
	local, err := p.builtImage(ctx, r.ID)
	config.Image = local.ID
	return err
}

// builtImage finds an image by the ID that it has on the node that built it.
func (p *Puller) builtImage(ctx context.Context, id string) (engine.Image, error) {
	local, err := p.engine.Image(ctx, id)
	if errdefs.IsNotFound(err) {
		return p.engine.Image(ctx, engine.Alias(id))
	}
	return local, err
}

// ensureCarried makes an image present that is in no registry: one that was
// built on some node, and comes from whatever node has it. It is what its id
// says, so one that is here serves, whatever its name.
func (p *Puller) ensureCarried(ctx context.Context, r Request) error {
	local, err := p.builtImage(ctx, r.ID)
	switch {
	case err == nil:
		return nil
	case !errdefs.IsNotFound(err):
		return fmt.Errorf("look for image %s: %w", r.Image, err)
	case r.Policy == runspec.PullNever:
		return notHere(r, local)
	case p.peers.Whole == nil:
		return apierr.Precondition("image %s is not in a registry, and this node cannot fetch it from other nodes", r.Image)
	}
	if err := awaitTurn(ctx, r.Turn); err != nil {
		return err
	}
	key := flightKey{image: r.ID, must: true, carried: true}
	failure := p.patient(key, p.join(ctx, key, "", false))
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if local, err = p.builtImage(ctx, r.ID); err != nil { // also after a failure, because a restore may have loaded it here
		return explainCarried(cmp.Or(failure, err), r)
	}
	// Without a name an image is the first that docker image prune removes.
	if err := p.engine.Tag(ctx, local.ID, r.Image); err != nil {
		p.log.Warn("failed to tag a transferred image", "image", r.Image, "id", r.ID, "error", err)
	}
	return nil
}

// carry loads an image from another node. It goes from there into the engine
// without being held here.
func (p *Puller) carry(ctx context.Context, id string) error {
	if p.peers.Missing != nil {
		err := p.load(ctx, id, p.peers.Missing)
		if err == nil || ctx.Err() != nil {
			return err
		}
		// The source may export only whole images, or the engine may need a layer in another compression.
		p.log.Info("fetching all layers of an image", "image", id, "reason", err)
	}
	return p.load(ctx, id, p.peers.Whole)
}

func (p *Puller) load(ctx context.Context, id string, fetch FetchFunc) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	archive, err := fetch(ctx, id)
	if errdefs.IsConflict(err) {
		return errRestoring
	}
	if err != nil {
		return err
	}
	defer archive.Close()
	if store, ok := p.engine.(imageStore); ok {
		return store.LoadAs(ctx, id, archive)
	}
	return p.engine.Load(ctx, archive)
}

// patient lets what may pass be tried again, until Patience is at its end.
func (p *Puller) patient(key flightKey, err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil || !enginerr.Temporary(err) || errors.Is(err, errRestoring) {
		delete(p.failing, key)
		return err
	}
	if errors.Is(err, context.Canceled) {
		return err
	}
	since, ok := p.failing[key]
	if !ok {
		since = time.Now()
		p.failing[key] = since
	}
	if time.Since(since) < Patience {
		return err
	}
	delete(p.failing, key)
	return errdefs.ErrNotFound.WithMessage(fmt.Sprintf("for %s: %v", Patience, err))
}

// explainCarried says what to do when no node has the image any more.
func explainCarried(err error, r Request) error {
	if errdefs.IsNotFound(err) {
		return fmt.Errorf("image %s (%.19s) could not be transferred: %w: rebuild it with 'shoal stack deploy' or push it to a registry", r.Image, r.ID, err)
	}
	return fmt.Errorf("image %s (%.19s) could not be transferred: %w", r.Image, r.ID, err)
}

// imageStore is an optional extension of Engine, whose method set is fixed because
// other programs may implement it.
type imageStore interface {
	InRegistry(ctx context.Context, ref, auth string) error
	LoadAs(ctx context.Context, id string, archive io.Reader) error
}

var _ imageStore = (*engine.Engine)(nil)
