package oneoff

import (
	"cmp"
	"path"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/docker/pin"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// PlanUndeployed is PlanCreate for a service that is not stored. The job stands in for it as its own parent.
// It omits no volume that is in use, because the warning about that compares the job with its parent.
func PlanUndeployed(p *deploy.UndeployedPlan, serviceID string, r api.OneOffRequest, now time.Time) ([]state.Change, error) {
	spec, err := deriveSpec(p.Preview, p.Service, &state.Task{}, serviceID, r)
	if err != nil {
		return nil, err
	}
	if err := checkCopyOfWriter(p.After, &spec.ServiceSpec); err != nil {
		return nil, err
	}
	spec.NetworkPolicy = p.Service.Settings().NetworkPolicy
	if binds := newDirectories(p); len(binds) > 0 {
		spec.Run = cmp.Or(spec.Run, &runspec.Spec{})
		spec.Run.Binds = append(spec.Run.Binds, binds...)
	}
	proposal := propose(p.Service, serviceID, spec, state.OneOff{}, now)
	proposal.OneOff.ServiceID = serviceID
	changes, err := proposal.Accept(p.After, nil)
	if err != nil {
		return nil, err
	}
	conflict, err := volumeConflict(p.After, changes, serviceID)
	if err != nil {
		return nil, err
	}
	return slices.Concat(p.Changes, changes), refusal(conflict, p.Service.Spec.Name)
}

// checkCopyOfWriter keeps the program of a service, such as a database, from starting twice on the same files.
func checkCopyOfWriter(v *state.View, spec *swarm.ServiceSpec) error {
	own := spec.TaskTemplate.ContainerSpec
	for other := range v.ServicesOfStack(spec.Labels[stackspec.Label]) {
		theirs := query.Deref(other.Spec.TaskTemplate.ContainerSpec)
		isCopy := pin.SameRepository(theirs.Image, own.Image) && slices.Equal(theirs.Command, own.Command) && slices.Equal(theirs.Args, own.Args)
		isRunning := slices.ContainsFunc(slices.Collect(v.TasksOfService(other.ID)), active)
		if common := binding.CommonWritable(v, &other.Spec, spec); isCopy && isRunning && len(common) > 0 {
			return apierr.Conflict("service %s writes to volume %s with the same image and command, which must not run twice: give another command",
				other.Spec.Name, common[0].Source)
		}
	}
	return nil
}

// newDirectories returns the binds that a node may create, because no node has had data in them.
func newDirectories(p *deploy.UndeployedPlan) (binds []runspec.Bind) {
	directories := binding.Directories(&p.Service.Spec.TaskTemplate)
	for _, b := range query.Deref(p.Preview.RunOf(p.Service)).Binds {
		isNew := func(m binding.Mount) bool {
			return path.Clean(m.Target) == b.Target && len(binding.Copies(p.After, m.Source)) == 0
		}
		if b.Archive == "" && slices.ContainsFunc(directories, isNew) {
			binds = append(binds, b)
		}
	}
	return binds
}
