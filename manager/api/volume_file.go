package api

import (
	"cmp"
	"context"
	"net/http"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/manager/authz"
	"shoal/manager/controller/volume/operation"
	"shoal/manager/plan/query"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
)

func (a *API) addVolumeFileRoutes(add func(method, pattern string, h handler)) {
	const path = "/shoal/v1/volumes/{id}/files"
	add("POST", path, withBody(a.listVolumeFiles))
	add("POST", path+"/download", withBody(a.downloadVolumeFiles))
	add("POST", path+"/restore", withBody(a.restoreVolumeFiles))
}

// checkRepositoryUse must precede the call to a node that reads the repository. It may be nil.
func checkRepositoryUse(ctx context.Context, repository *volumespec.Repository) error {
	if repository != nil && authz.CallerOf(ctx).Rights != nil {
		return apierr.Denied("permission denied: only an admin of the whole cluster may use backup repositories")
	}
	return nil
}

// checkFileAccess lets only those read a snapshot who could restore it. Others may see a volume that is shared with them.
func (a *API) checkFileAccess(r *http.Request, request volumespec.Files) error {
	rights := authz.CallerOf(r.Context()).Rights
	if err := checkRepositoryUse(r.Context(), request.Repository); err != nil || rights == nil {
		return err
	}
	v, err := a.config.Linearizable(r.Context())
	if err != nil {
		return err
	}
	p, err := query.FindVolume(v, pathRef(r))
	if err != nil {
		return err
	}
	return rbac.CheckOwner(v.Whole(), *rights, p)
}

func (a *API) findFiles(r *http.Request, request volumespec.Files) (none operation.FileSource, _ error) {
	if err := a.checkFileAccess(r, request); err != nil {
		return none, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), repositoryTimeout)
	defer cancel()
	pl, err := a.readingPlanner(ctx)
	if err != nil {
		return none, err
	}
	return a.config.VolumeOperations.FindFiles(ctx, pl, pathRef(r), request)
}

func (a *API) listVolumeFiles(w http.ResponseWriter, r *http.Request, request volumespec.Files, _ []byte) error {
	request.Path = cmp.Or(request.Path, "/")
	source, err := a.findFiles(r, request)
	if err != nil {
		return err
	}
	list, err := a.config.VolumeOperations.ListFiles(r.Context(), source)
	if err != nil {
		return err
	}
	return writeJSON(w, list)
}

func (a *API) downloadVolumeFiles(w http.ResponseWriter, r *http.Request, request volumespec.Files, _ []byte) error {
	source, err := a.findFiles(r, request)
	if err != nil {
		return err
	}
	if err := a.record(r.Context(), "download "+source.String()+" of volume "+pathRef(r)); err != nil {
		return err
	}
	out := &archiveResponse{w: w}
	err = a.config.VolumeOperations.ReadFiles(r.Context(), source, out)
	if err == nil || !out.hasBegun {
		return err
	}
	if r.Context().Err() == nil { // the client sees only that the archive lacks its end
		a.log.Warn("download of files failed", "volume", pathRef(r), "error", err)
	}
	return nil
}

// archiveResponse knows whether it is too late to respond with an error.
type archiveResponse struct {
	w        http.ResponseWriter
	hasBegun bool
}

func (a *archiveResponse) Write(p []byte) (int, error) {
	if !a.hasBegun {
		a.w.Header().Set("Content-Type", "application/octet-stream")
		a.hasBegun = true
	}
	return a.w.Write(p)
}

func (a *API) restoreVolumeFiles(w http.ResponseWriter, r *http.Request, request volumespec.Files, body []byte) error {
	if err := a.checkFileAccess(r, request); err != nil {
		return err
	}
	var source operation.FileSource
	return a.afterReading(w, r, body, func(ctx context.Context, pl *operation.Planner) (err error) {
		source, err = a.config.VolumeOperations.FindFilesToRestore(ctx, pl, pathRef(r), request)
		return err
	}, func(v *state.View, pl *operation.Planner) ([]byte, error) {
		op, err := pl.RestoreFiles(pathRef(r), source)
		if err != nil {
			return nil, err
		}
		return encode(operation.Describe(v, op))
	})
}
