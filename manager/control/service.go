package control

import (
	"cmp"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/pkg/namesgenerator"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/internal/apierr"
	"shoal/manager/query"
	"shoal/manager/validate"
	"shoal/raftstore/state"
)

// applySettings gives s the settings that are not nil, unless they conflict with
// those of other services.
func applySettings(v *state.View, s *state.Service, given api.Settings) error {
	s.SetSettings(given)
	if err := CheckAutoscale(v, s, v.Service(s.ID)); err != nil {
		return err
	}
	if given.DependsOn == nil {
		return nil
	}
	return validate.CheckCycle(s.Spec.Name, func(name string) []api.Dependency {
		if strings.EqualFold(name, s.Spec.Name) {
			return s.DependsOn
		}
		if o := v.ServiceByName(name); o != nil {
			return o.DependsOn
		}
		return nil
	})
}

// PlanServiceCreate puts the service under the first of the names that is free. What
// is wrong is told in Swarm's order: networks, ports, values, the name.
func PlanServiceCreate(v *state.View, serviceID string, spec api.ServiceSpec, names []string, now time.Time) ([]state.Change, error) {
	s := state.Service{Service: swarm.Service{ID: serviceID, Spec: spec.ServiceSpec}, RegistryAuth: spec.RegistryAuth}
	if err := ResolveNetworks(v, &s.Spec); err != nil {
		return nil, err
	}
	if err := CheckVolumes(v, &s.Spec); err != nil {
		return nil, err
	}
	if err := Allocate(v, &s, spec.Run); err != nil {
		return nil, err
	}
	if err := resolveValues(v, &s.Spec, nil); err != nil {
		return nil, err
	}
	for _, name := range names {
		if v.ServiceByName(name) == nil {
			s.Spec.Name = name
			if err := applySettings(v, &s, spec.Settings); err != nil {
				return nil, err
			}
			StartInRange(v, &s)
			if err := cmp.Or(CheckJob(v, nil, &s), CheckScheduling(v, &s, spec.Run)); err != nil {
				return nil, err
			}
			return FirstRevision(s, spec.Run, now), nil
		}
	}
	return nil, apierr.RPCExists("name conflicts with an existing object: service %s already exists", names[0])
}

// FirstRevision stores a new service with its revision 1.
func FirstRevision(s state.Service, run *runspec.Spec, now time.Time) []state.Change {
	s.Revision = 1
	if query.IsJob(s.Spec.Mode) {
		s.JobStatus = &swarm.JobStatus{LastExecution: now}
	}
	revision := &state.Revision{ServiceID: s.ID, Number: s.Revision, Spec: s.Spec, RegistryAuth: s.RegistryAuth, Run: run}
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
	return []state.Change{state.Delete(state.KindService, s.ID)}, nil
}
