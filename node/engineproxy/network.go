package engineproxy

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"

	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// maxNetworkBody is far above what describes a network.
const maxNetworkBody = 1 << 20

// Membership is what the network and volume routes need from a node that is in a cluster.
type Membership struct {
	NodeID string
	// Cluster serves the cluster API, View returns the local replica, and HasNetwork
	// looks a name up in it. All are nil unless the node is a manager.
	Cluster     http.Handler
	View        func() *state.View
	HasNetwork  func(name string) bool
	NotManager  http.HandlerFunc // responds with the reason why Cluster is nil
	Attachments *Attachments
	// NetworkReady makes this node's half of a network complete, GatewayReady this node's
	// own network, and both return the engine's id of it; nil: this node cannot.
	NetworkReady func(ctx context.Context, networkID string) (engineNetworkID string, err error)
	GatewayReady func(ctx context.Context) (engineNetworkID string, err error)
}

// networkView is the networks that a client of this node sees: the engine's
// own, and the cluster's in place of the halves of them that the engine has.
type networkView struct {
	*Membership
	engine *Proxy
}

// NetworkHandlers returns, by route pattern, the handlers for networks and for
// attaching containers to them. While membership returns nil, the engine serves these routes.
func (e *Proxy) NetworkHandlers(membership func() *Membership) map[string]http.HandlerFunc {
	with := func(h func(networkView, http.ResponseWriter, *http.Request) error) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if m := membership(); m == nil {
				e.Original(w, r)
			} else if err := h(networkView{m, e}, w, r); err != nil {
				httperr.Write(w, err)
			}
		}
	}
	return map[string]http.HandlerFunc{
		"GET /networks":                  with(networkView.list),
		"GET /networks/{id}":             with(networkView.inspect),
		"POST /networks/create":          with(networkView.createNetwork),
		"POST /networks/prune":           with(networkView.prune),
		"DELETE /networks/{id}":          with(networkView.removeNetwork),
		"POST /networks/{id}/connect":    with(networkView.connectContainer),
		"POST /networks/{id}/disconnect": with(networkView.disconnectContainer),
		"POST /containers/create":        with(networkView.createContainer),
	}
}

// list merges both lists. The engine's entries are passed on as they are.
func (v networkView) list(w http.ResponseWriter, r *http.Request) error {
	filter, err := query.ParseNetworkFilter(r.URL.Query())
	if err != nil {
		return err
	}
	all, err := v.clusterList(r, filter)
	if err != nil {
		return err
	}
	var local []json.RawMessage
	if err := v.engine.Get(r.Context(), enginePath(r, "/networks")+"?"+r.URL.RawQuery, &local); err != nil {
		return apierr.Unavailable("%v", err)
	}
	for _, raw := range local {
		var n network.Summary
		if err := json.Unmarshal(raw, &n); err == nil && halfOf(n) == "" && !ofSwarm(n) {
			all = append(all, raw)
		}
	}
	wire.WriteJSON(w, all)
	return nil
}

// ofSwarm reports whether an engine's network belongs to a Docker Swarm that runs beside
// the cluster. Such networks are hidden: clients would take them for the cluster's.
func ofSwarm(n network.Summary) bool { return n.Scope == "swarm" }

func (v networkView) clusterList(r *http.Request, filter query.NetworkFilter) (all []json.RawMessage, err error) {
	all = []json.RawMessage{}
	if v.Cluster != nil {
		answer := ask(v.Cluster, r, http.MethodGet, "/networks", r.URL.RawQuery)
		if answer.status != http.StatusOK {
			return nil, answer.err()
		}
		return all, json.Unmarshal(answer.body.Bytes(), &all)
	}
	halves, err := v.halves(r.Context())
	if err != nil {
		return nil, err
	}
	for _, h := range halves {
		shown := presentHalf(h)
		if !filter.Match(shown, true) { // it would not be here without anything on it
			continue
		}
		raw, err := json.Marshal(shown)
		if err != nil {
			return nil, err
		}
		all = append(all, raw)
	}
	return all, nil
}

// inspect answers for one network. Those of every host that services may use by
// name are the cluster's as well as the engine's: the docker CLI asks for them
// with scope swarm before it creates a service.
func (v networkView) inspect(w http.ResponseWriter, r *http.Request) error {
	ref, scope := r.PathValue("id"), r.URL.Query().Get("scope")
	if state.Predefined(ref) {
		if scope == "swarm" {
			wire.WriteJSON(w, PredefinedNetwork(ref))
		} else {
			v.engine.Original(w, r)
		}
		return nil
	}
	found, err := v.find(r, ref, scope)
	switch {
	case err != nil:
		return err
	case found == nil:
		v.engine.Original(w, r)
		return nil
	}
	if found.Containers, err = v.containers(r, found.ID); err != nil {
		return err
	}
	wire.WriteJSON(w, found)
	return nil
}

// PredefinedNetwork describes bridge, host or none as a network of the cluster.
func PredefinedNetwork(name string) network.Inspect {
	return network.Inspect{
		Name: name, ID: name, Scope: "swarm", Driver: name, Created: time.Time{}, EnableIPv4: true,
		IPAM:       network.IPAM{Driver: "default", Config: []network.IPAMConfig{}},
		Containers: map[string]network.EndpointResource{}, Options: map[string]string{},
		Labels: map[string]string{"com.docker.swarm.predefined": "true"},
	}
}

// find looks for a network in both worlds; nil: the engine knows it, or says
// that there is none. A full name or id goes before the beginning of an id, and
// the cluster before the engine.
func (v networkView) find(r *http.Request, ref, scope string) (*network.Inspect, error) {
	local, err := v.local(r, ref)
	if err != nil {
		return nil, apierr.Unavailable("%v", err)
	}
	if local != nil && halfOf(*local) != "" {
		ref, local = halfOf(*local), nil
	}
	if scope == "local" {
		return nil, v.localOnly(r, ref, local)
	}
	shared, err := v.shared(r, ref)
	exact := func(n *network.Inspect) bool { return n != nil && (n.Name == ref || n.ID == ref) }
	switch {
	case scope == "swarm", local != nil && ofSwarm(*local):
		return shared, err
	case exact(local) && !exact(shared):
		return nil, nil // also when the cluster cannot answer
	case errdefs.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	case local != nil && !exact(shared):
		return nil, apierr.Invalid("network %s is ambiguous (2 matches found on ID prefix)", ref)
	}
	return shared, nil
}

// localOnly refuses a half: it is no network of its own.
func (v networkView) localOnly(r *http.Request, ref string, local *network.Inspect) error {
	if local == nil && ref != r.PathValue("id") {
		return errdefs.ErrNotFound.WithMessage(fmt.Sprintf("network %s not found", r.PathValue("id")))
	}
	return nil
}

// local is what the engine knows under a reference; nil: nothing, or more than
// one.
func (v networkView) local(r *http.Request, ref string) (*network.Inspect, error) {
	status, body, err := v.engine.call(r.Context(), http.MethodGet, enginePath(r, "/networks/"+url.PathEscape(ref)), nil)
	if err != nil || status != http.StatusOK {
		return nil, err
	}
	var n network.Inspect
	return &n, json.Unmarshal(body, &n)
}

// shared is what the cluster knows under a reference. A node that is no manager
// goes by the halves that it has.
func (v networkView) shared(r *http.Request, ref string) (*network.Inspect, error) {
	var n network.Inspect
	if v.Cluster != nil {
		params := url.Values{}
		if verbose := r.URL.Query().Get("verbose"); verbose != "" {
			params.Set("verbose", verbose)
		}
		answer := ask(v.Cluster, r, http.MethodGet, "/networks/"+ref, params.Encode())
		if answer.status != http.StatusOK {
			return nil, answer.err()
		}
		return &n, json.Unmarshal(answer.body.Bytes(), &n)
	}
	halves, err := v.halves(r.Context())
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(halves, func(h network.Summary) bool { return halfOf(h) == ref })
	if i < 0 {
		i = slices.IndexFunc(halves, func(h network.Summary) bool { return h.Name == ref || presentHalf(h).Name == ref })
	}
	if i < 0 {
		return nil, errdefs.ErrNotFound.WithMessage(fmt.Sprintf("network %s not found", ref))
	}
	n = presentHalf(halves[i])
	return &n, nil
}

// createNetwork leaves the networks of one host to the engine. A name is that
// of one network, whoever has it.
func (v networkView) createNetwork(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxNetworkBody))
	if err != nil {
		return apierr.Invalid("read the network: %v", err)
	}
	restore(r, body)
	var request network.CreateRequest
	_ = json.Unmarshal(body, &request) // what is not JSON the engine refuses
	taken := errdefs.ErrConflict.WithMessage(fmt.Sprintf("network with name %s already exists", request.Name))
	if request.ConfigOnly || request.Driver != "overlay" && request.Scope != "swarm" && !request.Ingress {
		if v.HasNetwork != nil && v.HasNetwork(request.Name) {
			return taken
		}
		v.engine.Original(w, r)
		return nil
	}
	if request.Name != "" && !state.Predefined(request.Name) && v.Cluster != nil {
		local, err := v.local(r, request.Name)
		if err != nil {
			return apierr.Unavailable("%v", err)
		}
		if local != nil && local.Name == request.Name && halfOf(*local) == "" && !ofSwarm(*local) {
			return taken
		}
	}
	v.toCluster(w, r)
	return nil
}

// toCluster has the cluster answer, or this node say why it cannot.
func (v networkView) toCluster(w http.ResponseWriter, r *http.Request) {
	if v.Cluster == nil {
		v.NotManager(w, r)
		return
	}
	v.Cluster.ServeHTTP(w, r)
}

// removeNetwork removes a network of the cluster, or one of the engine's.
func (v networkView) removeNetwork(w http.ResponseWriter, r *http.Request) error {
	ref := r.PathValue("id")
	if state.Predefined(ref) {
		v.engine.Original(w, r)
		return nil
	}
	found, err := v.find(r, ref, "")
	if err != nil {
		return err
	}
	if found == nil {
		v.engine.Original(w, r)
		return nil
	}
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath = "/networks/"+found.ID, ""
	v.toCluster(w, r)
	return nil
}

// prune removes what nothing is on: of the cluster's networks first, then of
// the engine's. Halves and the gateway network come and go by themselves, so the
// engine cannot be asked to prune.
func (v networkView) prune(w http.ResponseWriter, r *http.Request) error {
	filter, err := query.ParsePruneFilter(r.URL.Query(), time.Now())
	if err != nil {
		return err
	}
	report := network.PruneReport{}
	if v.Cluster != nil {
		answer := ask(v.Cluster, r, http.MethodPost, "/networks/prune", r.URL.RawQuery)
		if answer.status != http.StatusOK {
			return answer.err()
		}
		if err := json.Unmarshal(answer.body.Bytes(), &report); err != nil {
			return err
		}
	}
	var unused []network.Summary
	params := url.Values{"filters": {`{"dangling":["true"],"type":["custom"]}`}}
	if err := v.engine.Get(r.Context(), enginePath(r, "/networks")+"?"+params.Encode(), &unused); err != nil {
		return apierr.Unavailable("%v", err)
	}
	for _, n := range unused {
		if halfOf(n) != "" || ofSwarm(n) || n.Name == gatewayNetwork || !filter.Match(n.Created, n.Labels) {
			continue
		}
		status, _, err := v.engine.call(r.Context(), http.MethodDelete, enginePath(r, "/networks/"+n.ID), nil)
		if err != nil {
			return apierr.Unavailable("%v", err)
		}
		if status == http.StatusNoContent { // else something has just come onto it
			report.NetworksDeleted = append(report.NetworksDeleted, n.Name)
		}
	}
	wire.WriteJSON(w, report)
	return nil
}

// restore puts a body that was read back into its request.
func restore(r *http.Request, body []byte) {
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
}
