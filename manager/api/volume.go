package api

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// volumeReleaseWait is how long a request waits for the tasks of a removed service to stop, or for a removed volume to be set aside.
const volumeReleaseWait = 20 * time.Second

func (a *API) addVolumeRoutes(add func(method, pattern string, h handler)) {
	const volumes, claims, classes = "/shoal/v1/volumes", "/shoal/v1/volume-claims", "/shoal/v1/volume-classes"
	add("GET", volumes, a.withView(a.listVolumes))
	add("POST", volumes, withBody(a.registerVolume))
	add("GET", volumes+"/{id}", reader(a, a.inspectVolume))
	add("DELETE", volumes+"/{id}", a.removeVolume)
	add("POST", volumes+"/{id}/resize", writer(a, func(s *volumespec.Resize) error { return validate.VolumeSize(s.Size) }, resizeVolume))
	add("POST", volumes+"/{id}/rebind", writer(a, func(*volumespec.Rebind) error { return nil }, rebindVolume))
	add("POST", volumes+"/{id}/undelete", withBody(a.undeleteVolume))
	add("GET", claims, reader(a, a.listClaims))
	add("POST", claims, a.createClaim)
	add("GET", claims+"/{id}", inspector(a, query.FindClaim, a.presentClaim))
	add("POST", claims+"/{id}", writer(a, validate.Claim, updateClaim))
	add("DELETE", claims+"/{id}", a.removeClaim)
	add("GET", classes, reader(a, func(v *state.View, _ *http.Request) ([]volumespec.Class, error) { return v.VolumeClasses(), nil }))
	add("POST", classes, a.writeClass)
	add("POST", classes+"/{id}", a.writeClass)
	add("GET", classes+"/{id}/disks", reader(a, a.listDisks))
	add("DELETE", classes+"/{id}", a.changer(control.PlanClassRemoval))
	add("GET", "/shoal/v1/volume-settings", reader(a, volumeSettings))
	add("POST", "/shoal/v1/volume-settings", writer(a, func(s *volumespec.Settings) error { return validate.OnNodeLoss(s.OnNodeLoss) }, setVolumeSettings))
}

// removeWhenStopped commits a removal, and waits for tasks that are stopping.
func (a *API) removeWhenStopped(w http.ResponseWriter, r *http.Request, plan func(*state.View) ([]state.Change, error)) error {
	return a.writeOnceFree(w, r, nil, volumeReleaseWait, func(v *state.View) ([]state.Change, outcome, bool, error) {
		changes, err := plan(v)
		return changes, outcome{status: http.StatusOK}, errors.Is(err, control.ErrStopping), err
	})
}

func (a *API) listVolumes(w http.ResponseWriter, r *http.Request, v *state.View) error {
	trash, err := boolParam(r, "trash")
	if err != nil {
		return err
	}
	list := []volumespec.Volume{}
	for p := range v.PersistentVolumes("") {
		if trash && p.Phase == volumespec.Trashed || !trash && p.Live() {
			list = append(list, query.PresentVolume(v, p, a.config.VolumeUsage))
		}
	}
	problems := a.problems(r.Context())
	addVolumeProblems(list, problems)
	slices.SortStableFunc(list, func(x, y volumespec.Volume) int { return strings.Compare(x.Name+" "+x.Ref, y.Name+" "+y.Ref) })
	return writeJSON(w, list)
}

func (a *API) inspectVolume(v *state.View, r *http.Request) (volumespec.Volume, error) {
	p, err := query.FindVolume(v, r.PathValue("id"))
	if trashed := v.PersistentVolume(r.PathValue("id")); trashed != nil {
		p, err = trashed, nil
	}
	if err != nil {
		return volumespec.Volume{}, err
	}
	return query.PresentVolume(v, p, a.config.VolumeUsage), nil
}

func (a *API) registerVolume(w http.ResponseWriter, r *http.Request, in volumespec.Register, body []byte) error {
	class, exists := a.config.Store.View().VolumeClass(in.Class)
	if !exists {
		return apierr.Invalid(`unknown class %q; "shoal volume class ls" lists the classes`, in.Class)
	}
	if in.Class != "" && a.hasDisks(class) {
		return a.registerDisk(w, r, in, class, body)
	}
	var err error
	in.Path, err = validate.VolumePath(in.Path)
	if err := errors.Join(err, validate.VolumeName("volume name", in.Name), validate.VolumeSize(in.Size)); err != nil {
		return err
	}
	volumeID := id.New()
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		p, err := control.PlanVolumeRegister(v, volumeID, in)
		if err != nil {
			return nil, outcome{}, err
		}
		answer, err := a.registered(v, p)
		return []state.Change{state.Put(p)}, answer, err
	})
}

func (a *API) removeVolume(w http.ResponseWriter, r *http.Request) error {
	purge, err := boolParam(r, "purge")
	if err != nil {
		return err
	}
	return a.removeWhenStopped(w, r, func(v *state.View) ([]state.Change, error) {
		return control.PlanVolumeRemoval(v, r.PathValue("id"), purge, time.Now())
	})
}

func resizeVolume(v *state.View, r *http.Request, in volumespec.Resize) ([]state.Change, error) {
	return control.PlanVolumeResize(v, r.PathValue("id"), in.Size)
}

func rebindVolume(v *state.View, r *http.Request, in volumespec.Rebind) ([]state.Change, error) {
	return control.PlanVolumeRebind(v, r.PathValue("id"), in, id.New(), time.Now())
}

func (a *API) undeleteVolume(w http.ResponseWriter, r *http.Request, in volumespec.Undelete, body []byte) error {
	if in.As != "" {
		if err := validate.VolumeName("volume name", in.As); err != nil {
			return err
		}
	}
	return a.writeOnceFree(w, r, body, volumeReleaseWait, func(v *state.View) ([]state.Change, outcome, bool, error) {
		changes, err := control.PlanVolumeUndelete(v, r.PathValue("id"), in.As, id.New())
		return changes, outcome{status: http.StatusOK}, errors.Is(err, control.ErrSettingAside), err
	})
}
