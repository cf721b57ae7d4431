package manager

import (
	"context"
	"net/http"
	"time"

	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/remote/builds"
	"shoal/raftstore"
	"shoal/raftstore/state"
)

// pathImageOwner is where a follower reports a build or an upload to the leader.
const pathImageOwner = "/rpc/image-owner"

// Build has a node build an image for a client. It returns an error only before the response has begun.
func (m *Manager) Build(w http.ResponseWriter, r *http.Request) error {
	server := builds.Server{
		NodeID: m.nodeID, View: m.store.View, Nodes: m.nodes.byID.RoundTrip, Find: m.nodes.images().Platform, Pull: m.nodes.prepull, Log: m.log,
		Own: m.OwnImage,
	}
	return server.Serve(w, r)
}

// OwnImage records that an image was built or uploaded for a stack, which may then use it even if another stack has the same.
func (m *Manager) OwnImage(ctx context.Context, imageID, stack string, names []string) error {
	if !m.View().HasLevel(state.ImagesLevel) {
		return nil
	}
	owner := control.ImageOwner{ID: imageID, Stack: stack, Names: names}
	if err := m.writeOnLeader(ctx, pathImageOwner, owner, planImageOwner(owner)); err != nil {
		return apierr.Unavailable("record the image of stack %s: %v", owner.Stack, err)
	}
	return nil
}

func (m *Manager) serveImageOwner(_ http.ResponseWriter, r *http.Request) error {
	var owner control.ImageOwner
	if err := decodeRPC(r, &owner); err != nil {
		return err
	}
	if owner.ID == "" || owner.Stack == "" {
		return apierr.Invalid("the image lacks its ID or stack")
	}
	return m.store.Update(r.Context(), planImageOwner(owner))
}

func planImageOwner(owner control.ImageOwner) raftstore.Plan {
	return func(v *state.View) ([]state.Change, error) { return control.PlanImageOwner(v, owner, time.Now()), nil }
}
