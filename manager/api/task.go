package api

import (
	"net/http"

	"shoal/manager/query"
)

func (a *API) listTasks(w http.ResponseWriter, r *http.Request) error {
	f, err := parseFilters(r, "id", "name", "label", "service", "node", "desired-state", "runtime", "_up-to-date")
	if err != nil {
		return err
	}
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	tasks, err := query.TasksFiltered(v, f)
	if err != nil {
		return err
	}
	return writeList(w, tasks)
}

func (a *API) inspectTask(w http.ResponseWriter, r *http.Request) error {
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	t, err := query.FindTask(v, r.PathValue("id"))
	if err != nil {
		return err
	}
	return writeJSON(w, query.NewTaskJoin(v).Show(t))
}
