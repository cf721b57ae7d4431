package api

import (
	"context"
	"net/http"
	"time"

	"shoal/api/volumespec"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func (a *API) addRepositoryRoutes(add func(method, pattern string, h handler)) {
	const path = "/shoal/v1/volume-repositories"
	add("GET", path, reader(a, func(v *state.View, _ *http.Request) ([]volumespec.RepositoryStatus, error) {
		return query.Repositories(v, time.Now()), nil
	}))
	add("POST", path, withBody(a.putRepository))
	add("POST", path+"/{name}", withBody(a.putRepository))
	add("DELETE", path+"/{name}", a.changer(operation.PlanRepositoryRemoval))
	add("POST", path+"/{name}/backup", startOperation(a, withoutOptions((*operation.Planner).BackupCluster)))
	add("POST", path+"/{name}/verify", startOperation(a, withoutOptions((*operation.Planner).VerifyCluster)))
	add("GET", path+"/{name}/recovery", reader(a, func(v *state.View, r *http.Request) (volumespec.Recovery, error) {
		return operation.RecoveryOf(v, pathRef(r))
	}))
	add("POST", "/shoal/v1/backup-setup/check", withBody(a.checkBackupSetup))
	add("POST", "/shoal/v1/backup-setup", withBody(a.setUpBackups))
	add("POST", path+"/{name}/take-over", withBody(a.takeOverRepository))
	add("POST", "/shoal/v1/volumes/{id}/verify", withBody(a.verifyBackup))
	add("POST", "/shoal/v1/volume-backups/restore", withBody(a.restoreLost))
}

func withoutOptions[P, O any](start func(P, string) (O, error)) func(P, string, struct{}) (O, error) {
	return func(pl P, ref string, _ struct{}) (O, error) { return start(pl, ref) }
}

// afterReading has a node read a repository, and then commits a plan. The plan reports the
// error of the read, because a repeated request must get the first response.
func (a *API) afterReading(w http.ResponseWriter, r *http.Request, body []byte,
	read func(context.Context, *operation.Planner) error, plan func(*state.View, *operation.Planner) ([]byte, error),
) error {
	ctx, cancel := context.WithTimeout(r.Context(), repositoryTimeout)
	defer cancel()
	pl, err := a.readingPlanner(ctx)
	if err != nil {
		return err
	}
	readErr := read(ctx, pl)
	return a.commitOperation(w, r, body, func(v *state.View, pl *operation.Planner) ([]byte, error) {
		if readErr != nil {
			return nil, readErr
		}
		return plan(v, pl)
	})
}

func (a *API) putRepository(w http.ResponseWriter, r *http.Request, spec volumespec.StoredRepository, body []byte) error {
	return a.afterReading(w, r, body, func(ctx context.Context, pl *operation.Planner) error {
		return a.config.VolumeOperations.OpenRepository(ctx, pl, pathRef(r), spec)
	}, func(_ *state.View, pl *operation.Planner) ([]byte, error) {
		return nil, pl.PutRepository(pathRef(r), spec)
	})
}

func (a *API) checkBackupSetup(w http.ResponseWriter, r *http.Request, request volumespec.BackupSetup, _ []byte) error {
	ctx, cancel := context.WithTimeout(r.Context(), repositoryTimeout)
	defer cancel()
	pl, err := a.readingPlanner(ctx)
	if err != nil {
		return err
	}
	recovery, _, err := a.config.VolumeOperations.CheckSetup(ctx, pl, request)
	if err != nil {
		return err
	}
	return writeJSON(w, recovery)
}

func (a *API) setUpBackups(w http.ResponseWriter, r *http.Request, request volumespec.BackupSetup, body []byte) error {
	var tested volumespec.TestedNodes
	return a.afterReading(w, r, body, func(ctx context.Context, pl *operation.Planner) (err error) {
		_, tested, err = a.config.VolumeOperations.CheckSetup(ctx, pl, request)
		return err
	}, func(_ *state.View, pl *operation.Planner) ([]byte, error) {
		result, err := pl.SetUp(request)
		if err != nil {
			return nil, err
		}
		result.Nodes = tested
		return encode(result)
	})
}

func (a *API) takeOverRepository(w http.ResponseWriter, r *http.Request, _ struct{}, body []byte) error {
	var generation int64
	return a.afterReading(w, r, body, func(ctx context.Context, pl *operation.Planner) (err error) {
		generation, err = a.config.VolumeOperations.StartGeneration(ctx, pl, pathRef(r))
		return err
	}, func(_ *state.View, pl *operation.Planner) ([]byte, error) {
		return nil, pl.TakeOver(pathRef(r), generation)
	})
}

func (a *API) verifyBackup(w http.ResponseWriter, r *http.Request, request volumespec.Verify, body []byte) error {
	var backup operation.Located
	return a.afterReading(w, r, body, func(ctx context.Context, pl *operation.Planner) (err error) {
		backup, err = a.config.VolumeOperations.FindToVerify(ctx, pl, pathRef(r), request)
		return err
	}, func(v *state.View, pl *operation.Planner) ([]byte, error) {
		op, err := pl.Verify(pathRef(r), backup)
		if err != nil {
			return nil, err
		}
		return encode(operation.Describe(v, op))
	})
}

func (a *API) restoreLost(w http.ResponseWriter, r *http.Request, _ struct{}, body []byte) error {
	var listings []operation.Listing
	return a.afterReading(w, r, body, func(ctx context.Context, pl *operation.Planner) (err error) {
		listings, err = a.config.VolumeOperations.ReadRepositories(ctx, pl)
		return err
	}, func(v *state.View, pl *operation.Planner) ([]byte, error) {
		var list []volumespec.Operation
		for _, op := range pl.RestoreLost(listings) {
			list = append(list, operation.Describe(v, op))
		}
		return encode(list)
	})
}
