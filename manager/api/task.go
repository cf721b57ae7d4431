package api

import (
	"net/http"

	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func (a *API) listTasks(w http.ResponseWriter, r *http.Request, v *state.View) error {
	f, err := parseFilters(r, "id", "name", "label", "service", "node", "desired-state", "runtime", "_up-to-date")
	if err != nil {
		return err
	}
	tasks, err := query.TasksFiltered(v, f)
	if err != nil {
		return err
	}
	return writeList(w, tasks)
}

func showTask(v *state.View, t *state.Task) any { return query.NewTaskJoin(v).Show(t) }
