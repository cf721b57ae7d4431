// Package image hands images that are in no registry from node to node: a node
// asks any manager, which finds one that has the image and passes on what that
// one's engine says.
//
// Nothing is written down of who has a copy. Nodes that run the image have it, and
// the others are asked, so that one which was built, loaded or kept anywhere is
// found, after any loss.
package image

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"
	"github.com/opencontainers/go-digest"

	"shoal/core/assignment"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	// behindTime is how long a node's task may be unknown here: it has heard of it
	// from a manager that is ahead. 2s: as long as a session waits for a replica.
	behindTime = 2 * time.Second
	// askTime is what a node gets to say whether it has an image. 5s: an engine that
	// is starting hundreds of containers takes a second or two.
	askTime = 5 * time.Second
	// atOnce is how many nodes are asked at a time.
	atOnce = 32
	// maxInspectBytes limits the description of an image.
	maxInspectBytes = 4 << 20
)

// Store is what is needed of the replicated state.
type Store interface {
	View() *state.View
	Changed() <-chan struct{}
}

// Config is what Images needs. Zero values take the default named.
type Config struct {
	Store Store // required
	// Open asks the engine of a node for GET path. Required.
	Open func(ctx context.Context, nodeID, path string) (io.ReadCloser, error)
	// Export asks a node for an image without its lowest layers. If it is nil or fails, the engine is asked for all.
	Export func(ctx context.Context, nodeID, imageID string, without int) (io.ReadCloser, error)
	Log    *slog.Logger // slog.Default()
}

// Images hands images on.
type Images struct{ Config }

// New returns Images. It holds nothing between requests.
func New(c Config) *Images {
	if c.Log == nil {
		c.Log = slog.Default()
	}
	return &Images{c}
}

// Serve sends an image to a node, if a task there is to run it.
func (i *Images) Serve(w http.ResponseWriter, r *http.Request, nodeID, imageID string) {
	query := r.URL.Query()
	without, _ := strconv.Atoi(query.Get(assignment.ParamWithout)) // 0 is always safe
	holder, archive, err := i.open(r.Context(), nodeID, imageID, query.Get(assignment.ParamSource),
		func(holder string) (io.ReadCloser, error) { return i.export(r.Context(), holder, imageID, without) })
	if err != nil {
		httperr.Write(w, err)
		return
	}
	defer archive.Close()
	begun := time.Now()
	size, err := io.Copy(w, archive)
	if err != nil {
		i.Log.Warn("image transfer failed", "image", imageID, "from", holder, "to", nodeID, "bytes", size, "error", err)
		panic(http.ErrAbortHandler) // resets the stream: any other end would look like the image's
	}
	i.Log.Info("image transferred", "image", imageID, "from", holder, "to", nodeID, "bytes", size, "took", time.Since(begun))
}

// export falls back to the engine for a node that is too old, or has no space for a shared export.
func (i *Images) export(ctx context.Context, holder, imageID string, without int) (io.ReadCloser, error) {
	if i.Export != nil {
		archive, err := i.Export(ctx, holder, imageID, without)
		if err == nil {
			return archive, nil
		}
		i.Log.Info("requesting all layers of an image", "image", imageID, "node", holder, "reason", err)
	}
	return i.Open(ctx, holder, "/images/"+imageID+"/get")
}

// Source finds a node that has an image, if a task on the given node is to run it.
func (i *Images) Source(ctx context.Context, nodeID, imageID string) (assignment.ImageSource, error) {
	holder, body, err := i.open(ctx, nodeID, imageID, "", func(holder string) (io.ReadCloser, error) {
		return i.Open(ctx, holder, "/images/"+imageID+"/json")
	})
	if err != nil {
		return assignment.ImageSource{}, err
	}
	defer body.Close()
	var inspected struct{ RootFS struct{ Layers []string } }
	if err := json.NewDecoder(io.LimitReader(body, maxInspectBytes)).Decode(&inspected); err != nil {
		return assignment.ImageSource{}, fmt.Errorf("inspect image %s: %w: %w", imageID, errdefs.ErrUnavailable, err)
	}
	return assignment.ImageSource{NodeID: holder, Layers: inspected.RootFS.Layers}, nil
}

// Platform returns that of a built image, if any node that responds has it.
func (i *Images) Platform(ctx context.Context, imageID string) (swarm.Platform, error) {
	if _, err := digest.Parse(imageID); err != nil {
		return swarm.Platform{}, apierr.Invalid("invalid image id %.80q", imageID)
	}
	for _, group := range candidates(i.Store.View(), "", imageID).groups {
		holder, _ := i.search(ctx, group, imageID)
		if holder == "" {
			continue
		}
		body, err := i.Open(ctx, holder, "/images/"+imageID+"/json")
		if err != nil {
			return swarm.Platform{}, err
		}
		var platform swarm.Platform
		err = json.NewDecoder(io.LimitReader(body, maxInspectBytes)).Decode(&platform)
		return platform, errors.Join(err, body.Close())
	}
	return swarm.Platform{}, i.nowhere(nil)
}

// awaitNeed returns nil once a task of the node is to run the image.
func (i *Images) awaitNeed(ctx context.Context, nodeID, imageID string) error {
	deadline := time.NewTimer(behindTime)
	defer deadline.Stop()
	for {
		changed := i.Store.Changed()
		if needs(i.Store.View(), nodeID, imageID) {
			return nil
		}
		select {
		case <-changed:
		case <-deadline.C:
			return errdefs.ErrUnavailable.WithMessage(fmt.Sprintf("this manager knows no task on node %s that needs image %s", nodeID, imageID))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// open finds a node that has the image and begins to read it there. Nodes that
// run it are asked first, then managers, for images are built there, then all.
// A preferred node comes before them. errdefs.ErrConflict means that a restore may yet bring the image.
func (i *Images) open(
	ctx context.Context, nodeID, imageID, preferred string, read func(holder string) (io.ReadCloser, error),
) (holder string, archive io.ReadCloser, err error) {
	if _, err := digest.Parse(imageID); err != nil {
		return "", nil, errdefs.ErrInvalidArgument.WithMessage(fmt.Sprintf("invalid image id %q", imageID))
	}
	if err := i.awaitNeed(ctx, nodeID, imageID); err != nil {
		return "", nil, err
	}
	view := i.Store.View()
	found := candidates(view, nodeID, imageID).preferring(preferred)
	silent := found.down
	for _, group := range found.groups {
		rand.Shuffle(len(group), func(a, b int) { group[a], group[b] = group[b], group[a] })
		for len(group) > 0 {
			holder, lost := i.search(ctx, group, imageID)
			silent = append(silent, lost...)
			if holder == "" {
				break
			}
			archive, err := read(holder)
			if err == nil {
				return holder, archive, nil
			}
			i.Log.Warn("failed to export an image from a node", "image", imageID, "node", holder, "error", err)
			silent = append(silent, holder)
			group = slices.DeleteFunc(group, func(id string) bool { return id == holder })
		}
	}
	if ctx.Err() != nil {
		return "", nil, ctx.Err()
	}
	if isRestoringImages(view) {
		return "", nil, apierr.Conflict("the built images are being restored from a backup")
	}
	return "", nil, i.nowhere(silent)
}

func isRestoringImages(v *state.View) bool {
	for op := range v.ActiveVolumeOperations() {
		if op.Type == state.OperationImageRestore {
			return true
		}
	}
	return false
}

// search asks nodes whether they have the image, and returns the first that says
// so; if there is none, those that did not answer.
func (i *Images) search(ctx context.Context, nodes []string, imageID string) (holder string, lost []string) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	all := noderpc.Fanout[string]{Nodes: nodes, Timeout: askTime, AtOnce: atOnce}
	replies := noderpc.Each(ctx, all, func(ctx context.Context, nodeID string) (bool, error) {
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		body, err := i.Open(ctx, nodeID, "/images/"+imageID+"/json")
		if err != nil {
			return false, err
		}
		defer stop()
		return true, body.Close()
	})
	for n, r := range replies {
		if r.Value {
			return nodes[n], nil
		}
		if !errdefs.IsNotFound(r.Err) {
			lost = append(lost, nodes[n])
		}
	}
	return "", lost
}

// nowhere says that the image was not found. While a node does not answer, that
// may change.
func (i *Images) nowhere(silent []string) error {
	if len(silent) == 0 {
		return errdefs.ErrNotFound.WithMessage("no node has the image")
	}
	view, names := i.Store.View(), []string{}
	for _, id := range silent {
		names = append(names, query.NodeName(view, id))
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if more := len(names) - 5; more > 0 {
		names = append(names[:5], fmt.Sprintf("%d more", more))
	}
	return errdefs.ErrUnavailable.WithMessage("no reachable node has the image; unreachable nodes: " + strings.Join(names, ", "))
}
