package control

import (
	"fmt"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
)

// ServiceUpdate is a decoded and checked request to update a service.
type ServiceUpdate struct {
	Ref      string
	Version  uint64
	Spec     api.ServiceSpec // extensions that are nil are kept
	AuthFrom string          // the credentials to keep if the spec has none
	Rollback bool
	Now      time.Time
	// FromScratch says that the client did not start from the stored spec, as with
	// "docker stack deploy". Its replica count then does not override the autoscaler.
	FromScratch bool
	// Warn receives warnings that depend on the state. Optional.
	Warn func(string)
}

// PlanServiceUpdate makes the new spec, or on a rollback the previous one,
// the service's next revision.
func PlanServiceUpdate(v *state.View, u ServiceUpdate) ([]state.Change, error) {
	old, err := query.FindService(v, u.Ref)
	if err != nil {
		return nil, err
	}
	switch {
	case old.Stopped:
		return nil, query.StoppedError(old)
	case u.Spec.Name != old.Spec.Name:
		return nil, apierr.RPCUnimplemented("renaming services is not supported")
	case query.ModeName(u.Spec.Mode) != query.ModeName(old.Spec.Mode):
		return nil, apierr.RPCUnimplemented("service mode change is not allowed")
	}
	next := Proposal{Service: *old, Now: u.Now, keepsSkipped: true}
	next.Spec, next.UpdateStatus = u.Spec.ServiceSpec, nil
	next.SetSettings(u.Spec.Settings)
	if next.RegistryAuth, err = u.registryAuth(v, old); err != nil {
		return nil, err
	}
	if u.Rollback {
		if err := next.toPrevious(v, u.Ref, "manually requested rollback"); err != nil {
			return nil, err
		}
	}
	if u.Version != old.Version.Index {
		return nil, apierr.OutOfSequence()
	}
	if !u.Rollback {
		if next.Run, err = u.run(v, old); err != nil {
			return nil, err
		}
		next.Run = withoutDetached(v, next.Run, v.RunOf(old), &next.Spec)
		validate.DefaultDriverNetwork(next.Run, &next.Spec)
		return u.accept(v, &next, old)
	}
	return next.acceptRollback(v, old)
}

func (u *ServiceUpdate) registryAuth(v *state.View, old *state.Service) (string, error) {
	switch {
	case u.Spec.RegistryAuth != "":
		return u.Spec.RegistryAuth, nil
	case u.AuthFrom != swarm.RegistryAuthFromPreviousSpec:
		return old.RegistryAuth, nil
	case old.PreviousSpec == nil:
		return "", apierr.Failed("service does not have a previous spec")
	}
	return v.PreviousRevision(old).RegistryAuth, nil
}

// run is the run spec that an update leaves the service with. One that the
// request does not mention is kept: Docker's clients never do.
func (u *ServiceUpdate) run(v *state.View, old *state.Service) (*runspec.Spec, error) {
	if u.Spec.Run != nil {
		run := validate.CanonicalRun(u.Spec.Run)
		return run, validate.Run(run, &u.Spec.ServiceSpec)
	}
	kept := withoutStaleImage(v.RunOf(old), old.Spec, u.Spec.ServiceSpec)
	if err := validate.Run(kept, &u.Spec.ServiceSpec); err != nil {
		return nil, fmt.Errorf(`%w; the request omits Run, so the existing settings apply: change them with "shoal service update"`, err)
	}
	return kept, nil
}

// withoutStaleImage is a run spec that is kept. The id in it is of the image that
// the service had: with another image it would hide that one.
func withoutStaleImage(kept *runspec.Spec, before, after swarm.ServiceSpec) *runspec.Spec {
	was, is := before.TaskTemplate.ContainerSpec, after.TaskTemplate.ContainerSpec
	if kept == nil || kept.ImageID == "" || was != nil && is != nil && was.Image == is.Image {
		return kept
	}
	run := *kept
	run.ImageID = ""
	return validate.CanonicalRun(&run)
}
