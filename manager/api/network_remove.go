package api

import (
	"net/http"
	"time"

	"shoal/raftstore/state"
)

// leavingWait is how long a network's removal waits for the last tasks on it:
// they lose their connections, and have ten seconds to stop if nobody gave them
// more.
const leavingWait = 30 * time.Second

// removeNetwork waits for tasks of services that are gone: docker stack rm asks
// for it right after it has removed the services.
func (a *API) removeNetwork(w http.ResponseWriter, r *http.Request) error {
	return a.writeOnceFree(w, r, leavingWait, func(v *state.View) ([]state.Change, outcome, bool, error) {
		changes, leaving, err := planNetworkRemoval(v, r.PathValue("id"))
		return changes, outcome{status: http.StatusNoContent}, leaving, err
	})
}

// onlyLeaving reports whether all that is on a network are tasks whose service
// has been removed.
func onlyLeaving(v *state.View, n *state.Network) bool {
	for range v.ServicesOfNetwork(n.ID) {
		return false
	}
	for range v.AttachmentsOfNetwork(n.ID) {
		return false
	}
	for t := range v.TasksOfNetwork(n.ID) {
		if v.Service(t.ServiceID) != nil {
			return false
		}
	}
	return !n.Spec.Ingress
}

// planNetworkRemoval deletes an unused network. With an error, leaving reports that
// only tasks of removed services use it.
func planNetworkRemoval(v *state.View, ref string) (changes []state.Change, leaving bool, err error) {
	n, err := findNetwork(v, ref)
	if err != nil {
		return nil, false, err
	}
	if err := checkUnused(v, n); err != nil {
		return nil, onlyLeaving(v, n), err
	}
	return []state.Change{state.Delete(state.KindNetwork, n.ID)}, false, nil
}
