package api

import (
	"net/http"
	"strings"
	"time"

	"github.com/docker/docker/api/types/network"

	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

func (a *API) listNetworks(w http.ResponseWriter, r *http.Request, v *state.View) error {
	f, err := query.ParseNetworkFilter(r.URL.Query())
	if err != nil {
		return err
	}
	return writeList(w, func(yield func(*network.Summary) bool) {
		for n := range v.Networks() {
			out := query.PresentNetwork(n)
			if f.Match(out, len(query.Users(v, n, 1)) > 0) && !yield(&out) {
				return
			}
		}
	})
}

func (a *API) inspectNetwork(w http.ResponseWriter, r *http.Request, v *state.View) error {
	verbose, err := boolParam(r, "verbose")
	if err != nil {
		return err
	}
	n, err := query.FindNetwork(v, r.PathValue("id"))
	if err != nil {
		return err
	}
	out := query.PresentNetwork(n)
	out.Peers = query.PeersOf(v, n)
	if verbose {
		out.Services = query.ServicesOn(v, n)
	}
	return writeJSON(w, &out)
}

func (a *API) createNetwork(w http.ResponseWriter, r *http.Request, request network.CreateRequest, body []byte) error {
	if err := validate.CheckNetwork(&request); err != nil {
		return err
	}
	networkID := id.New()
	hosts, ignored := a.hostNetworks(r.Context()), fieldWarnings(w)
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		n, err := control.PlanNetwork(v, networkID, &request, hosts)
		if err != nil {
			return nil, outcome{}, err
		}
		warnings := append(allocator.NetworkWarnings(n, &request, hosts), ignored...)
		answer, err := encode(network.CreateResponse{ID: networkID, Warning: strings.Join(warnings, "; ")})
		return []state.Change{state.Put(n)}, outcome{http.StatusCreated, answer}, err
	})
}

func (a *API) pruneNetworks(w http.ResponseWriter, r *http.Request) error {
	f, err := query.ParsePruneFilter(r.URL.Query(), time.Now())
	if err != nil {
		return err
	}
	return a.commit(w, r, nil, func(v *state.View) ([]state.Change, outcome, error) {
		changes, report := control.PlanPrune(v, f)
		answer, err := encode(report)
		return changes, outcome{http.StatusOK, answer}, err
	})
}

// leavingWait is how long a network's removal waits for the last tasks on it:
// they lose their connections, and have ten seconds to stop if nobody gave them
// more.
const leavingWait = 30 * time.Second

// removeNetwork waits for tasks of services that are gone: docker stack rm asks
// for it right after it has removed the services.
func (a *API) removeNetwork(w http.ResponseWriter, r *http.Request) error {
	return a.writeOnceFree(w, r, nil, leavingWait, func(v *state.View) ([]state.Change, outcome, bool, error) {
		changes, leaving, err := control.PlanNetworkRemoval(v, r.PathValue("id"))
		return changes, outcome{status: http.StatusNoContent}, leaving, err
	})
}
