package pull

import (
	"context"
	"fmt"

	"github.com/distribution/reference"

	"shoal/api/runspec"
	"shoal/internal/docker/pin"
	"shoal/worker/engine"
)

// ensureLoaded copies the image that a user has loaded on a manager under the name of a request, and reports
// whether there is one. local is the image that has the name on this node, if any.
func (p *Puller) ensureLoaded(ctx context.Context, r Request, named reference.Named, local engine.Image) (isLoaded bool, _ error) {
	name := pin.HubTag(r.Image)
	if name == "" || r.Policy == runspec.PullAlways || p.peers.FindLoaded == nil || mayBeOwn(named, local) {
		return false, nil
	}
	id, err := p.findLoaded(ctx, name, local.ID != "")
	if id == "" || err != nil {
		return false, err
	}
	r.ID = id
	if err := p.ensureCarried(ctx, r); err != nil {
		return true, fmt.Errorf("copy an image that was loaded on a manager: %w", err)
	}
	copied, err := p.builtImage(ctx, id)
	if err != nil {
		return true, err
	}
	if err := p.engine.Tag(ctx, copied.ID, engine.Alias(id)); err != nil { // so that it follows the next version
		return true, err
	}
	return true, p.engine.Tag(ctx, copied.ID, name)
}

// mayBeOwn reports whether a user may have loaded or built an image on this node. Then it stays.
func mayBeOwn(named reference.Named, local engine.Image) bool {
	isLocal, verify := pin.Origin(named, local.ID, local.Digests)
	return local.ID != "" && !local.IsCopy && (isLocal || verify != "")
}

// findLoaded does not depend on the managers if the node has an image of that name.
func (p *Puller) findLoaded(ctx context.Context, name string, isHere bool) (id string, err error) {
	if isHere {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, AnswerTime)
		defer cancel()
	}
	id, err = p.peers.FindLoaded(ctx, name)
	switch {
	case err == nil:
		return id, nil
	case isHere:
		p.log.Debug("cannot ask the managers about an image", "image", name, "error", err)
		return "", nil
	}
	return "", fmt.Errorf("ask whether image %s was loaded on a manager: %w", name, err)
}
