package clone

import (
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/plan/quota"
	"shoal/raftstore/state"
)

// TemporaryName returns STACK-PURPOSE-ID, or as much of the ID as the longest name of an object leaves room for.
// next is a spec that the clone will get.
func TemporaryName(v *state.View, stack, purpose, ownerID string, next stackspec.Spec) string {
	const maxName, idLength = 63, 5
	longest := 0
	for _, spec := range []stackspec.Spec{next, deploy.Running(v, stack).Spec} {
		var names []string
		for _, s := range spec.AllServices() {
			names = append(names, s.Name)
		}
		for _, secret := range spec.Secrets {
			names = append(names, secret.Name)
		}
		for _, config := range spec.Configs {
			names = append(names, config.Name)
		}
		for _, name := range names {
			longest = max(longest, len(strings.TrimPrefix(name, stack+"_")))
		}
	}
	name := stack + "-" + purpose + "-" + ownerID[:min(idLength, len(ownerID))]
	if len(name)+len("_")+longest > maxName {
		return ownerID[:min(max(len(stack), idLength), len(ownerID))]
	}
	return name
}

// isNeeded reports whether the owner of a temporary clone still tests on it.
func isNeeded(v *state.View, c *state.Clone) bool {
	if op := v.VolumeOperation(c.Owner); op != nil {
		return !op.Done
	}
	r := v.Rehearsal(c.Source, c.Owner)
	return r != nil && r.Status.Result == ""
}

// PlanDrill clones the services that parent depends on, as of the backup that a drill tests. It plans nothing if there are none.
func PlanDrill(v *state.View, op *state.VolumeOperation, parent *state.Service, volumes VolumePlanner, now time.Time) ([]state.Change, error) {
	stack := parent.Spec.Labels[stackspec.Label]
	if stack == "" {
		return nil, nil
	}
	r := Request{Source: stack, Backup: op.BackupID, Author: stackspec.Automatic, Owner: op.ID}
	for _, s := range withDependencies([]stackspec.Service{query.StackService(v, parent)}, deploy.Running(v, stack).Spec.Services)[1:] {
		r.Only = append(r.Only, s.Name)
	}
	if len(r.Only) == 0 {
		return nil, nil
	}
	r.Name = TemporaryName(v, stack, "verify", op.ID, stackspec.Spec{})
	p, err := PlanRequest(v, r, volumes, now)
	if err != nil {
		return nil, err
	}
	return p.Changes, quota.Admit(v, p.Eventual)
}

// reduceTo leaves only the named services in a spec.
func reduceTo(spec *stackspec.Spec, names []string) {
	spec.Services = slices.DeleteFunc(spec.Services, func(s stackspec.Service) bool { return !slices.Contains(names, s.Name) })
	spec.CloneJobs = nil
}
