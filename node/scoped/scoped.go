// Package scoped serves the routes that involve a Docker Engine to callers who have no
// access to engines. They see only the cluster's objects and tasks within their scope.
package scoped

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"

	"shoal/api/access"
	"shoal/api/route"
	"shoal/api/stackspec"
	"shoal/core/sensitive"
	"shoal/internal/apierr"
	"shoal/internal/net/httperr"
	"shoal/internal/net/wire"
	"shoal/manager"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/node/engineproxy"
	"shoal/node/volumeapi"
	"shoal/raftstore/state"
)

// Server serves one caller on a manager.
type Server struct {
	Manager *manager.Manager
	Engine  *engineproxy.Proxy
	Rights  access.Rights
}

// Serves reports whether a route needs a Server instead of its usual handler.
func Serves(rt route.Route) bool {
	return rt.Servers&route.Engine != 0 ||
		rt.Servers&route.Node != 0 && slices.Contains([]route.Resource{route.Containers, route.Networks, route.Volumes}, rt.Resource)
}

// Serve handles a route for which Serves is true.
func (s Server) Serve(rt route.Route, w http.ResponseWriter, r *http.Request) {
	var err error
	switch {
	case rt.Resource == route.Networks:
		err = s.network(w, r)
	case rt.Resource == route.Volumes:
		membership := &engineproxy.Membership{Cluster: s.Manager.API(), View: s.view}
		volumeapi.Handlers(noVolumes{}, func() *engineproxy.Membership { return membership })[rt.Pattern](w, r)
	case rt.Verb == route.List:
		err = s.listContainers(w, r)
	default:
		err = s.container(rt, w, r)
	}
	if err != nil {
		httperr.Write(w, err)
	}
}

func (s Server) view() *state.View { return rbac.View(s.Manager.View(), &s.Rights) }

func (s Server) network(w http.ResponseWriter, r *http.Request) error {
	if name := r.PathValue("id"); r.Method == http.MethodGet && state.Predefined(name) {
		wire.WriteJSON(w, engineproxy.PredefinedNetwork(name))
		return nil
	}
	if r.Method == http.MethodPost {
		request, err := peek[network.CreateRequest](w, r)
		if err != nil {
			return err
		}
		if request.ConfigOnly || request.Driver != "overlay" && request.Scope != "swarm" {
			return needsEngine("a network of one node", `use "--driver overlay" or "--scope swarm"`)
		}
		if stack := request.Labels[stackspec.Label]; stack != "" { // the first write of docker stack deploy
			if err := rbac.CheckStack(s.Rights, stack); err != nil {
				return err
			}
		}
	}
	s.Manager.API().ServeHTTP(w, r)
	return nil
}

func needsEngine(what, instead string) error {
	return apierr.Denied("permission denied: %s requires the grant %s; %s", what, access.Engine, instead)
}

// listContainers lists the tasks in scope that run on this node.
func (s Server) listContainers(w http.ResponseWriter, r *http.Request) error {
	var all []json.RawMessage
	if err := engineproxy.Call(http.HandlerFunc(s.Engine.Original), r, http.MethodGet, r.URL.Path, r.URL.RawQuery, nil, &all); err != nil {
		return err
	}
	v := s.view()
	shown := []any{}
	for _, raw := range all {
		var c container.Summary
		if json.Unmarshal(raw, &c) != nil || len(c.Names) == 0 {
			continue
		}
		place, err := query.Locate(v, c.Names[0])
		if err != nil || place.Task == nil {
			continue
		}
		if stack, _ := rbac.StackOf(v.Whole(), place.Task); s.Rights.CanDeploy(stack) {
			shown = append(shown, raw)
		} else {
			shown = append(shown, sensitive.Hide(c))
		}
	}
	wire.WriteJSON(w, shown)
	return nil
}

// noVolumes stands in for the engine, so that only claims remain.
type noVolumes struct{}

func (e noVolumes) ServeHTTP(w http.ResponseWriter, r *http.Request) { e.Original(w, r) }

func (noVolumes) Original(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/volumes":
		wire.WriteJSON(w, volume.ListResponse{Volumes: []*volume.Volume{}})
	case r.Method != http.MethodPost:
		httperr.Write(w, apierr.NotFound("volume", r.PathValue("name")))
	default:
		_, err := peek[volume.CreateOptions](w, r)
		httperr.Write(w, cmp.Or(err, needsEngine("a volume of one engine", `use "shoal volume create"`)))
	}
}
