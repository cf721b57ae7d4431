package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

func (a *API) listClaims(v *state.View, _ *http.Request) ([]volumespec.ClaimStatus, error) {
	list := []volumespec.ClaimStatus{}
	for c := range v.VolumeClaims() {
		list = append(list, query.PresentClaim(v, c, a.config.VolumeUsage))
	}
	return list, nil
}

func (a *API) presentClaim(v *state.View, c *state.VolumeClaim) volumespec.ClaimStatus {
	return query.PresentClaim(v, c, a.config.VolumeUsage)
}

func (a *API) createClaim(w http.ResponseWriter, r *http.Request) error {
	check := func(c *volumespec.Claim) error {
		err := validate.Claim(c)
		if err == nil {
			a.config.RefreshVolumes(r.Context(), []string{c.Name})
		}
		return err
	}
	return writer(a, check, func(v *state.View, _ *http.Request, in volumespec.Claim) ([]state.Change, error) {
		return control.PlanClaimCreate(v, id.New(), in)
	})(w, r)
}

func updateClaim(v *state.View, r *http.Request, in volumespec.Claim) ([]state.Change, error) {
	old, err := query.FindClaim(v, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	full, errFull := boolParam(r, "full")
	if !full { // earlier clients drop the fields that they do not know
		in.Backup, in.Failover = cmp.Or(in.Backup, old.Spec.Backup), cmp.Or(in.Failover, old.Spec.Failover)
	}
	in.Topology = cmp.Or(in.Topology, old.Spec.Topology)
	if t := query.Deref(in.Topology); len(t.Requisite)+len(t.Preferred) == 0 { // an empty one removes it
		in.Topology = nil
	}
	version, errVersion := versionParam(r, "claim")
	err = cmp.Or(errFull, errVersion, validate.Claim(&in))
	switch {
	case err != nil:
		return nil, err
	case in.Name != old.Spec.Name:
		return nil, apierr.Invalid("invalid Name %q: claim %s cannot be renamed", in.Name, old.Spec.Name)
	case version != old.Version.Index:
		return nil, apierr.OutOfSequence()
	}
	return control.PlanClaimUpdate(v, old, in)
}

func (a *API) removeClaim(w http.ResponseWriter, r *http.Request) error {
	return a.removeWhenStopped(w, r, func(v *state.View) ([]state.Change, error) {
		c, err := query.FindClaim(v, r.PathValue("id"))
		if err != nil {
			return nil, err
		}
		return control.PlanClaimRemoval(v, c, "", time.Now())
	})
}

func putClass(v *state.View, r *http.Request, in volumespec.Class) ([]state.Change, error) {
	name := r.PathValue("id")
	if name != "" && name != in.Name {
		return nil, apierr.Invalid("invalid Name %q: class %s cannot be renamed", in.Name, name)
	}
	return control.PlanClassPut(v, in, name != "")
}

func volumeSettings(v *state.View, _ *http.Request) (volumespec.Settings, error) {
	if v.Cluster() == nil {
		return volumespec.Settings{}, apierr.NoCluster()
	}
	isHidden := func(stack string) bool { return v != v.Whole() && stack != volumespec.AllStacks && !v.HasStack(stack) }
	return volumespec.Settings{
		OnNodeLoss:     cmp.Or(v.Cluster().OnNodeLoss, volumespec.Wait),
		AcceptNoBackup: slices.DeleteFunc(slices.Clone(v.Cluster().AcceptNoBackup), isHidden),
	}, nil
}

func setVolumeSettings(v *state.View, _ *http.Request, in volumespec.Settings) ([]state.Change, error) {
	return control.PlanVolumeSettings(v, in)
}

func (a *API) refreshStackVolumes(ctx context.Context, spec *stackspec.Spec) {
	var names []string
	for i := range spec.Services {
		names = append(names, volumeNames(&spec.Services[i].ServiceSpec)...)
	}
	a.config.RefreshVolumes(ctx, names)
}

func volumeNames(spec *swarm.ServiceSpec) (names []string) {
	for _, m := range binding.Mounts(&spec.TaskTemplate) {
		if !m.Remote && !m.Cluster {
			names = append(names, m.Source)
		}
	}
	return names
}
