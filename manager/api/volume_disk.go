package api

import (
	"context"
	"errors"
	"maps"
	"net/http"

	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// Disks calls the CSI driver of a class.
type Disks interface {
	FindDisk(ctx context.Context, class volumespec.Class, wanted volumespec.Disk) error
	ListDisks(ctx context.Context, class volumespec.Class, all bool) ([]volumespec.DiskStatus, error)
	// AwaitDriver waits until the nodes report a driver that has only just started.
	AwaitDriver(ctx context.Context, plugin string)
}

func (a *API) hasDisks(class volumespec.Class) bool {
	return class.Traits().Attachable && a.config.Disks != nil
}

func (a *API) listDisks(v *state.View, r *http.Request) ([]volumespec.DiskStatus, error) {
	class, exists := v.VolumeClass(r.PathValue("id"))
	all, err := boolParam(r, "all")
	switch {
	case err != nil:
		return nil, err
	case !exists:
		return nil, apierr.NotFound("class", r.PathValue("id"))
	case !a.hasDisks(class):
		return nil, apierr.Invalid(`class %s has the driver %s, and only csi has disks; use "shoal volume ls"`, class.Name, class.Driver)
	}
	return a.config.Disks.ListDisks(r.Context(), class, all)
}

// writeClass waits for the capabilities of a driver, so that a script can create a class right after the deploy.
func (a *API) writeClass(w http.ResponseWriter, r *http.Request) error {
	check := func(class *volumespec.Class) error {
		err := validate.VolumeClass(class)
		if err == nil && a.hasDisks(*class) && class.Fence == volumespec.FenceDetach {
			a.config.Disks.AwaitDriver(r.Context(), class.Plugin)
		}
		return err
	}
	return writer(a, check, putClass)(w, r)
}

func (a *API) registerDisk(w http.ResponseWriter, r *http.Request, in volumespec.Register, class volumespec.Class, body []byte) error {
	if err := errors.Join(validate.RegisteredDisk(in), validate.VolumeName("volume name", in.Name), validate.VolumeSize(in.Size)); err != nil {
		return err
	}
	given := query.Deref(in.Disk)
	wanted := volumespec.Disk{Handle: in.Path, Topology: given.Topology, Context: maps.Collect(maps.All(class.Options))}
	maps.Copy(wanted.Context, given.Context)
	if err := a.config.Disks.FindDisk(r.Context(), class, wanted); err != nil {
		return err
	}
	volumeID := id.New()
	return a.commit(w, r, body, func(v *state.View) ([]state.Change, outcome, error) {
		p, d, err := control.PlanDiskRegister(v, volumeID, in, wanted)
		if err != nil {
			return nil, outcome{}, err
		}
		answer, err := a.registered(v, p)
		return []state.Change{state.Put(p), state.Put(d)}, answer, err
	})
}

func (a *API) registered(v *state.View, p *state.PersistentVolume) (outcome, error) {
	out := query.PresentVolume(v, p, a.config.VolumeUsage)
	out.Ref = p.Name
	answer, err := encode(out)
	return outcome{http.StatusOK, answer}, err
}
