package pull

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"

	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/worker/engine"
)

var errUnverified = errors.New("the image is not known to come from its registry")

// ensureLoaded provides the image that a user has loaded under the name of a request, here or on another node, and
// reports whether there is one. It must then not be pulled, whatever the policy. local is the image that has the
// name on this node, if any, and here means that it has the right platform.
func (p *Puller) ensureLoaded(ctx context.Context, r Request, named reference.Named, local engine.Image, here bool) (isLoaded bool, _ error) {
	name := pin.HubTag(r.Image)
	if name == "" {
		return false, nil
	}
	isOwn, errOrigin := p.isOwn(ctx, r, named, local, here)
	isPublic := !isOwn && errOrigin == nil
	if isPublic || local.IsCopy {
		id, err := p.findLoaded(ctx, name, local.ID != "")
		if err != nil {
			return false, err
		}
		if id != "" {
			r.ID = id
			return true, p.copyLoaded(ctx, r, name, local)
		}
	}
	if isOwn && !here {
		return true, apierr.Precondition("image %s on this node is for %s, and is not known to come from Docker Hub; "+
			"load it for %s, or run 'docker pull %[1]s' there to replace it", name, local.Platform, r.Platform)
	}
	return isOwn, errOrigin
}

func (p *Puller) copyLoaded(ctx context.Context, r Request, name string, local engine.Image) error {
	if r.ID == local.ID { // an alias would make the original count as a copy
		return nil
	}
	if err := p.ensureCarried(ctx, r); err != nil {
		return fmt.Errorf("copy an image that was loaded on another node: %w", err)
	}
	copied, err := p.builtImage(ctx, r.ID)
	if err != nil {
		return err
	}
	if err := p.engine.Tag(ctx, copied.ID, engine.Alias(r.ID)); err != nil { // so that it follows the next version
		return err
	}
	return p.engine.Tag(ctx, copied.ID, name)
}

// isOwn reports whether this node has an image that is not known to come from Docker Hub. If Docker Hub cannot say,
// that is an error for a task that depends on a pull.
func (p *Puller) isOwn(ctx context.Context, r Request, named reference.Named, local engine.Image, here bool) (bool, error) {
	isLocal, verify := pin.Origin(named, local.ID, local.Digests)
	if local.ID == "" || verify == "" {
		return local.ID != "" && isLocal, nil
	}
	host := reference.Domain(named)
	mustPull := !here || r.Policy == runspec.PullAlways
	if !mustPull && (p.isDeaf(host) || p.isDeaf(verify)) {
		return true, nil
	}
	err := p.join(ctx, flightKey{verify: verify, auth: r.Auth, must: mustPull}, host, !mustPull)
	switch {
	case err == nil:
		return false, nil
	case errors.Is(err, errUnverified):
		return true, nil
	}
	return false, fmt.Errorf("look up image %s: %w", r.Image, err)
}

// verify returns nil if the registry confirms that the local image came from it.
// A failure is remembered for this image only: behind a mirror, an unknown image
// looks like an unreachable registry.
func (p *Puller) verify(ctx context.Context, key flightKey, host string) error {
	store, ok := p.engine.(imageStore)
	if !ok {
		return nil // the pull will find out
	}
	if !key.must {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, AnswerTime)
		defer cancel()
	}
	err := store.InRegistry(ctx, key.verify, key.auth)
	if err == nil {
		return nil
	}
	if key.must && !pin.IsAbsent(err) {
		return p.answer(key, host, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.deaf[key.verify] = time.Now().Add(DeafTime)
	p.log.Debug("image not found in its registry; using the local image", "image", key.verify, "error", err)
	return errUnverified
}

// findLoaded does not depend on the managers if the node has an image of that name. Otherwise the task waits for one.
func (p *Puller) findLoaded(ctx context.Context, name string, isHere bool) (id string, err error) {
	if p.peers.FindLoaded == nil {
		return "", nil
	}
	if isHere {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, AnswerTime)
		defer cancel()
	}
	id, err = p.peers.FindLoaded(ctx, name)
	switch {
	case err == nil, errdefs.IsFailedPrecondition(err), errors.Is(err, context.Canceled):
		return id, err
	case isHere:
		p.log.Debug("cannot ask the managers about an image", "image", name, "error", err)
		return "", nil
	}
	return "", apierr.Unavailable("waiting for a manager to say whether image %s was loaded on another node: %v", name, err)
}
