package control

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/pkg/namesgenerator"

	"shoal/api"
	"shoal/api/quotaspec"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// PlanServiceCreate creates a service under the first of the names that is free.
func PlanServiceCreate(v *state.View, serviceID string, spec api.ServiceSpec, names []string, now time.Time) ([]state.Change, error) {
	if err := query.CheckStarted(v, spec.Labels[stackspec.Label]); err != nil {
		return nil, err
	}
	p := Proposal{Now: now, Run: spec.Run}
	p.ID, p.Spec, p.RegistryAuth = serviceID, spec.ServiceSpec, spec.RegistryAuth
	free := slices.IndexFunc(names, func(name string) bool { return v.ServiceByName(name) == nil })
	p.Spec.Name = names[max(free, 0)]
	p.SetSettings(spec.Settings)
	StartInRange(v, &p.Service)
	return p.Accept(v, nil)
}

// FirstRevision stores a new service with its revision 1, which has no defaults.
func FirstRevision(s state.Service, run *runspec.Spec, now time.Time) []state.Change {
	s.Revision = 1
	return firstRevision(s, run, quotaspec.Defaults{}, now)
}

func firstRevision(s state.Service, run *runspec.Spec, defaults quotaspec.Defaults, now time.Time) []state.Change {
	if query.IsJob(s.Spec.Mode) {
		s.JobStatus = &swarm.JobStatus{LastExecution: now}
	}
	revision := &state.Revision{ServiceID: s.ID, Number: s.Revision, Spec: s.Spec, RegistryAuth: s.RegistryAuth, Run: run, Defaults: defaults}
	return []state.Change{state.Put(&s), state.Put(revision)}
}

// RandomNames are what a service without a name may be called: the first of
// them that is not taken.
func RandomNames() []string {
	names := make([]string, 8)
	for i := range names {
		names[i] = namesgenerator.GetRandomName(i)
	}
	return names
}

// PlanServiceRemoval deletes a service. The orchestrator then stops its tasks.
func PlanServiceRemoval(v *state.View, ref string) ([]state.Change, error) {
	s, err := query.FindService(v, ref)
	if err != nil {
		return nil, err
	}
	changes := []state.Change{state.Delete(state.KindService, s.ID)}
	if err := checkStorageChanges(v, s.ID, changes); err != nil {
		return nil, err
	}
	return WithDependentRoutes(v, s.Spec.Labels[stackspec.Label], changes)
}
