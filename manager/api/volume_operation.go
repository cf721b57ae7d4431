package api

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"shoal/api/volumespec"
	"shoal/internal/id"
	"shoal/manager/controller/volume/operation"
	"shoal/raftstore/state"
)

// repositoryTimeout limits how long a request waits for a backup repository.
const repositoryTimeout = time.Minute

func (a *API) addVolumeOperationRoutes(add func(method, pattern string, h handler)) {
	add("POST", "/shoal/v1/volumes/{id}/move", startOperation(a, (*operation.Planner).Move))
	add("POST", "/shoal/v1/volumes/{id}/snapshots", startOperation(a, (*operation.Planner).Snapshot))
	add("POST", "/shoal/v1/volumes/{id}/clone", startOperation(a, (*operation.Planner).Clone))
	add("POST", "/shoal/v1/volumes/{id}/backup", startOperation(a, (*operation.Planner).Backup))
	add("POST", "/shoal/v1/volumes/{id}/promote", startOperation(a, func(pl *operation.Planner, ref string, _ struct{}) (*state.VolumeOperation, error) {
		return pl.Promote(ref)
	}))
	add("POST", "/shoal/v1/volumes/{id}/restore", withBody(a.restoreVolume))
	add("DELETE", "/shoal/v1/volumes/{id}/snapshots/{name}", a.removeSnapshot)
	add("POST", "/shoal/v1/nodes/{id}/drain", a.drainWithData)
	add("GET", "/shoal/v1/volume-snapshots", reader(a, listSnapshots))
	add("POST", "/shoal/v1/volume-backups", a.listVolumeBackups)
	add("GET", "/shoal/v1/volume-operations", a.withView(a.listVolumeOperations))
	add("GET", "/shoal/v1/volume-operations/{id}", inspector(a, operation.Find, a.config.VolumeOperations.Status))
	add("DELETE", "/shoal/v1/volume-operations/{id}", a.cancelVolumeOperation)
	a.addRepositoryRoutes(add)
	a.addVolumeFileRoutes(add)
}

// commitOperation commits what plan gives its planner, and responds with the body that it returns.
func (a *API) commitOperation(w http.ResponseWriter, r *http.Request, body []byte, plan func(*state.View, *operation.Planner) ([]byte, error)) error {
	seed, now := id.New(), time.Now().UTC()
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		pl := a.config.VolumeOperations.Planner(v, seed, now)
		response, err := plan(v, pl)
		return pl.Changes(), outcome{http.StatusOK, response}, err
	})
}

// startOperation returns the handler of a request that starts one operation on a volume.
func startOperation[T any](a *API, start func(*operation.Planner, string, T) (*state.VolumeOperation, error)) handler {
	return withBody(func(w http.ResponseWriter, r *http.Request, request T, body []byte) error {
		return a.commitOperation(w, r, body, func(v *state.View, pl *operation.Planner) ([]byte, error) {
			op, err := start(pl, pathRef(r), request)
			if err != nil {
				return nil, err
			}
			return encode(operation.Describe(v, op))
		})
	})
}

// readingPlanner returns a planner whose changes are not committed.
func (a *API) readingPlanner(ctx context.Context) (*operation.Planner, error) {
	v, err := a.config.Linearizable(ctx)
	if err != nil {
		return nil, err
	}
	return a.config.VolumeOperations.Planner(v, id.New(), time.Now()), nil
}

func (a *API) restoreVolume(w http.ResponseWriter, r *http.Request, request volumespec.Restore, body []byte) error {
	if err := checkRepositoryUse(r.Context(), request.Repository); err != nil {
		return err
	}
	var backup operation.Found
	return a.afterReading(w, r, body, func(ctx context.Context, pl *operation.Planner) (err error) {
		backup, err = a.config.VolumeOperations.FindBackup(ctx, pl, r.PathValue("id"), request)
		return err
	}, func(v *state.View, pl *operation.Planner) ([]byte, error) {
		op, err := pl.Restore(r.PathValue("id"), request, backup)
		if err != nil {
			return nil, err
		}
		described := operation.Describe(v, op)
		described.Warning = cmp.Or(operation.OriginWarning(v, op, request, backup), described.Warning)
		return encode(described)
	})
}

func (a *API) drainWithData(w http.ResponseWriter, r *http.Request) error {
	body, err := readJSON(w, r, &struct{}{})
	if err != nil {
		return err
	}
	return a.commitOperation(w, r, body, func(v *state.View, pl *operation.Planner) ([]byte, error) {
		ops, err := pl.Drain(r.PathValue("id"))
		if err != nil {
			return nil, err
		}
		list := make([]volumespec.Operation, len(ops))
		for i, op := range ops {
			list[i] = operation.Describe(v, op)
		}
		return encode(list)
	})
}

func (a *API) removeSnapshot(w http.ResponseWriter, r *http.Request) error {
	return a.commitOperation(w, r, nil, func(_ *state.View, pl *operation.Planner) ([]byte, error) {
		return nil, pl.RemoveSnapshot(r.PathValue("id"), r.PathValue("name"))
	})
}

func (a *API) cancelVolumeOperation(w http.ResponseWriter, r *http.Request) error {
	return a.commitOperation(w, r, nil, func(_ *state.View, pl *operation.Planner) ([]byte, error) {
		return nil, pl.Cancel(r.PathValue("id"))
	})
}

func listSnapshots(v *state.View, r *http.Request) ([]volumespec.Snapshot, error) {
	return operation.Snapshots(v, r.URL.Query().Get("volume"))
}

func (a *API) listVolumeBackups(w http.ResponseWriter, r *http.Request) error {
	var request volumespec.ListBackups
	if _, err := readJSON(w, r, &request); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), repositoryTimeout)
	defer cancel()
	reader, err := a.readingPlanner(ctx)
	if err != nil {
		return err
	}
	backups, err := a.config.VolumeOperations.ListBackups(ctx, reader, request)
	if err != nil {
		return err
	}
	return writeJSON(w, append([]volumespec.Backup{}, backups...))
}

func (a *API) listVolumeOperations(w http.ResponseWriter, _ *http.Request, v *state.View) error {
	return writeJSON(w, a.config.VolumeOperations.List(v))
}

// checkSnapshots refuses a request that changes services if there is no room for the snapshots that precede that.
func (a *API) checkSnapshots(v *state.View, changes []state.Change) error {
	return a.config.VolumeOperations.Planner(v, "", time.Now()).CheckChanges(changes)
}
