package api

import (
	"context"
	"net/http"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/volumespec"
	"shoal/core/noderpc"
	"shoal/internal/apierr"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/remote/image"
	"shoal/raftstore/state"
)

func (a *API) listNodes(w http.ResponseWriter, r *http.Request, v *state.View) error {
	f, err := parseFilters(r, "id", "label", "membership", "name", "node.label", "role")
	if err != nil {
		return err
	}
	roles, err := query.EnumFilter(f, "role", "worker", "manager")
	if err != nil {
		return err
	}
	memberships, err := query.EnumFilter(f, "membership", "accepted", "pending")
	if err != nil {
		return err
	}
	e := a.explainer()
	return writeList(w, func(yield func(*api.Node) bool) {
		for n := range query.NodesFiltered(v, f, roles, memberships) {
			out := e.NodeSummary(n)
			if !yield(&out) {
				return
			}
		}
	})
}

func (a *API) nodeDetail(v *state.View, n *state.Node) api.Node {
	return a.explainer().NodeDetail(v, n)
}

func (a *API) updateNode(w http.ResponseWriter, r *http.Request, spec swarm.NodeSpec, body []byte) error {
	version, err := versionParam(r, "node")
	if err != nil {
		return err
	}
	if err := validate.Node(spec); err != nil {
		return err
	}
	if spec.Labels == nil {
		spec.Labels = map[string]string{}
	}
	gentle, err := startFirstParam(r, spec)
	if err != nil {
		return err
	}
	ref := r.PathValue("id")
	a.awaitPeersForDemotion(r.Context(), ref, spec)
	peers := a.config.Peers()
	if err := a.checkPromotion(r.Context(), ref, spec); err != nil {
		return err
	}
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		changes, err := control.PlanNodeUpdate(v, ref, version, spec, gentle, peers)
		return changes, outcome{status: http.StatusOK}, err
	})
}

// awaitPeersForDemotion keeps a new leader from refusing a demotion because it has not heard from the other managers yet.
func (a *API) awaitPeersForDemotion(ctx context.Context, ref string, spec swarm.NodeSpec) {
	n, _ := query.FindNode(a.config.Store.View(), ref) // the plan reports the error
	isDemotion := n != nil && n.Spec.Role == swarm.NodeRoleManager && spec.Role == swarm.NodeRoleWorker
	if isDemotion && a.config.AwaitPeers != nil {
		a.config.AwaitPeers(ctx)
	}
}

// checkPromotion rejects the promotion of a node whose version is known to be too
// old. A node that does not respond is checked when it returns.
func (a *API) checkPromotion(ctx context.Context, ref string, spec swarm.NodeSpec) error {
	n, _ := query.FindNode(a.config.Store.View(), ref) // the plan reports the error
	if a.config.CheckLevel == nil || n == nil || spec.Role != swarm.NodeRoleManager || n.Spec.Role == spec.Role || n.Status.State != swarm.NodeStateReady {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, noderpc.CallTime)
	defer cancel()
	if err := a.config.CheckLevel(ctx, n.ID); errdefs.IsFailedPrecondition(err) {
		return err
	}
	return nil
}

// startFirstParam says how a node is to be drained; nil: as it is, or as each
// service says.
func startFirstParam(r *http.Request, spec swarm.NodeSpec) (*bool, error) {
	if !r.URL.Query().Has("startFirst") {
		return nil, nil
	}
	first, err := boolParam(r, "startFirst")
	if err == nil && first && spec.Availability != swarm.NodeAvailabilityDrain {
		err = apierr.Invalid("startFirst requires Availability drain, not %q", spec.Availability)
	}
	return &first, err
}

// demotionWait is how long a node's removal waits until the others go on without
// the manager that it was: usually well below a second.
const demotionWait = 30 * time.Second

// removeNode waits for a demotion that has just been asked for: who gives up a
// lost manager types one command after the other.
func (a *API) removeNode(w http.ResponseWriter, r *http.Request) error {
	ref, force := r.PathValue("id"), looseBool(r, "force")
	return a.writeOnceFree(w, r, nil, demotionWait, func(v *state.View) (changes []state.Change, o outcome, leaving bool, err error) {
		changes, leaving, err = control.PlanNodeRemoval(v, ref, force, a.config.Peers())
		if cluster := v.Cluster(); err == nil && cluster != nil && a.config.NodeRemoved != nil {
			changes = append(changes, state.Put(a.config.NodeRemoved(cluster)))
		}
		return changes, outcome{status: http.StatusOK}, leaving, err
	})
}

func (a *API) maintenance(v *state.View, n *state.Node) api.Maintenance {
	return query.Maintenance(v, n, a.config.Peers())
}

func (a *API) lastImageCopies(r *http.Request, v *state.View, n *state.Node) ([]api.BuiltImage, error) {
	images := []api.BuiltImage{}
	if a.config.Images != nil {
		images = append(images, image.LastCopies(r.Context(), v, n.ID, a.config.Images)...)
	}
	return images, r.Context().Err()
}

func (a *API) anonymousData(r *http.Request, _ *state.View, n *state.Node) ([]volumespec.AnonymousData, error) {
	return a.config.VolumeOperations.AnonymousData(r.Context(), n.ID, r.PathValue("container"))
}

func (a *API) addNodeRoutes(add func(method, pattern string, h handler)) {
	add("GET", "/nodes", a.withView(a.listNodes))
	add("GET", "/nodes/{id}", inspector(a, query.FindNode, a.nodeDetail))
	add("DELETE", "/nodes/{id}", a.removeNode)
	add("POST", "/nodes/{id}/update", withBody(a.updateNode))
	add("POST", "/shoal/v1/nodes/{id}/down-after", withBody(a.setDownAfter))
	add("POST", "/shoal/v1/nodes/{id}/taints", withBody(a.taintNode))
	add("GET", "/shoal/v1/nodes/{id}/maintenance", inspector(a, query.FindNode, a.maintenance))
	add("POST", "/shoal/v1/nodes/{id}/maintenance", a.changer(control.PlanMaintenance))
	add("GET", "/shoal/v1/nodes/{id}/last-image-copies", objectReader(a, query.FindNode, a.lastImageCopies))
	add("GET", "/shoal/v1/nodes/{id}/containers/{container}/anonymous-data", objectReader(a, query.FindNode, a.anonymousData))
}
