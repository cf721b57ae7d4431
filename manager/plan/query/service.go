package query

import (
	"iter"
	"reflect"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/jobspec"
	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// ServicesFiltered yields the services that match the filters of a service list.
func ServicesFiltered(v *state.View, f Filter) iter.Seq[*state.Service] {
	names, labels, modes := f.values("name"), f.values("label"), f.values("mode")
	return func(yield func(*state.Service) bool) {
		if !f.Exact("runtime", string(swarm.RuntimeContainer)) {
			return
		}
		for s := range serviceCandidates(v, f.values("id"), names) {
			if !matchesPrefix(names, s.Spec.Name) || !matchesLabels(labels, s.Spec.Labels) ||
				len(modes) > 0 && !slices.Contains(modes, ModeName(s.Spec.Mode)) {
				continue
			}
			if !yield(s) {
				return
			}
		}
	}
}

// serviceCandidates yields, by ID, at least the services that have one of the prefixes of each kind.
func serviceCandidates(v *state.View, ids, names []string) iter.Seq[*state.Service] {
	if len(ids) > 0 || len(names) == 0 {
		return byPrefixes(ids, v.ServicesByPrefix)
	}
	named := slices.Collect(byPrefixes(names, v.ServicesByNamePrefix))
	slices.SortFunc(named, func(a, b *state.Service) int { return strings.Compare(a.ID, b.ID) })
	return slices.Values(slices.Compact(named)) // prefixes may differ only in case
}

// PresentService is what clients see of a service. One that publishes nothing
// has no endpoint.
func PresentService(s *state.Service) swarm.Service {
	out := s.Service
	if spec := s.Spec.EndpointSpec; spec != nil && len(spec.Ports) > 0 && out.Endpoint.Spec.Mode == "" {
		out.Endpoint.Spec = *spec
		out.Endpoint.Ports = spec.Ports
	}
	return out
}

// EffectiveSpec returns the spec of a service with the default resources that its tasks have.
func EffectiveSpec(v *state.View, s *state.Service) *swarm.ServiceSpec {
	spec := s.Spec
	if r := v.Revision(s.ID, s.Revision); r != nil {
		spec.TaskTemplate.Resources = r.Effective().Spec.TaskTemplate.Resources
	}
	return &spec
}

// ServiceStatus counts the running, desired and completed tasks of a service. A replica
// that is not ready does not count as running, like one that is not healthy yet.
func ServiceStatus(v *state.View, s *state.Service) *swarm.ServiceStatus {
	if v.JobPolicy(s).Scheduled() {
		return scheduledStatus(v, s)
	}
	if IsJob(s.Spec.Mode) {
		return jobStatus(v, s)
	}
	status := &swarm.ServiceStatus{}
	for t := range v.TasksOfService(s.ID) {
		if t.Status.Available() && !isDown(v, t.NodeID) && s.RoleOf(t) == rollout.Active {
			status.RunningTasks++
		}
		if t.Desired == taskstate.Running && !isDown(v, t.NodeID) {
			status.DesiredTasks++
		}
	}
	if m := s.Spec.Mode.Replicated; m != nil && m.Replicas != nil {
		status.DesiredTasks = *m.Replicas
	}
	return status
}

// jobStatus counts the tasks of a job's current run. A replicated job's desired
// tasks are those that may run at once, also when it is complete.
func jobStatus(v *state.View, s *state.Service) *swarm.ServiceStatus {
	status := &swarm.ServiceStatus{}
	for t := range v.TasksOfService(s.ID) {
		switch {
		case !ThisRun(s, t):
		case t.Status.State == taskstate.Complete:
			status.CompletedTasks++
		case t.Desired == taskstate.Complete && !t.Status.State.Terminal():
			status.DesiredTasks++
			if t.Status.State == taskstate.Running && !isDown(v, t.NodeID) {
				status.RunningTasks++
			}
		}
	}
	if m := s.Spec.Mode.ReplicatedJob; m != nil && m.MaxConcurrent != nil {
		status.DesiredTasks = *m.MaxConcurrent
		if result, final := v.JobResult(s); final && result.State == jobspec.Succeeded { // also without tasks, as after a rollback
			status.CompletedTasks = max(status.CompletedTasks, Deref(m.TotalCompletions))
		}
	}
	return status
}

// ThisRun reports whether a task belongs to the current run of a job.
func ThisRun(s *state.Service, t *state.Task) bool {
	return s.JobStatus != nil && t.JobIteration != nil && t.JobIteration.Index == s.JobStatus.JobIteration.Index
}

// isDown reports whether a node is down, so that what it last said of its
// tasks is no news: their replacements are counted.
func isDown(v *state.View, nodeID string) bool {
	n := v.Node(nodeID)
	return n != nil && n.Status.State == swarm.NodeStateDown
}

// WithRun adds to a service what its specs in Docker's form cannot say.
func WithRun(v *state.View, s *state.Service, out swarm.Service) any { return extend(v, s, out, nil) }

// WithVerdict is WithRun for a single service. Lists are cached by the versions of their services, which a verdict does not change.
func WithVerdict(v *state.View, s *state.Service, out swarm.Service) any {
	return extend(v, s, out, v.VerdictOf(s))
}

func extend(v *state.View, s *state.Service, out swarm.Service, verdict *api.Verdict) any {
	run, previous, settings := v.RunOf(s), v.PreviousRunOf(s), s.Settings()
	if run == nil && previous == nil && s.Rollout == nil && verdict == nil && reflect.ValueOf(settings).IsZero() {
		return &out
	}
	w := api.Service{Service: out, Spec: api.ServiceSpec{ServiceSpec: out.Spec, Run: run, Settings: settings}, Rollout: s.Rollout, Verdict: verdict}
	if out.PreviousSpec != nil {
		w.PreviousSpec = &api.ServiceSpec{ServiceSpec: *out.PreviousSpec, Run: previous}
	}
	return &w
}

// RevisionsOf returns the history of a service.
func RevisionsOf(v *state.View, s *state.Service) *api.Revisions {
	tasks := map[uint64]int{}
	for t := range v.TasksOfService(s.ID) {
		if t.Desired <= taskstate.Complete && !t.Status.State.Terminal() {
			tasks[t.Revision]++
		}
	}
	out := &api.Revisions{ServiceID: s.ID, Name: s.Spec.Name, Revisions: []api.Revision{}}
	for r := range v.Revisions(s.ID) {
		out.Revisions = append(out.Revisions, api.Revision{
			Number: r.Number, CreatedAt: r.CreatedAt, Current: r.Number == s.Revision,
			Previous: s.PreviousSpec != nil && r.Number == s.PreviousRevision, RollbackTo: r.RollbackTo, Tasks: tasks[r.Number], Spec: r.Spec, Run: r.Run,
			Routes: recordedRoutes(s, r), StackRevision: stackRevisionOf(v, r),
		})
	}
	slices.Reverse(out.Revisions)
	return out
}

// stackRevisionOf returns the stack's revision that was committed with that of a service, or 0. A deploy
// that also saves earlier changes by hand commits two, of which the last is its own.
func stackRevisionOf(v *state.View, r *state.Revision) (number uint64) {
	stack := r.Spec.Labels[stackspec.Label]
	if stack == "" {
		return 0
	}
	for deploy := range v.StackRevisions(stack) {
		if deploy.CreatedAt.Equal(r.CreatedAt) {
			number = deploy.Number
		}
	}
	return number
}

// RevisionInStack returns the revision of s that a revision of its stack contains: an earlier one if that deploy
// did not change s. It returns number if that is unknown.
func RevisionInStack(v *state.View, s *state.Service, number uint64) uint64 {
	deploy := v.StackRevision(s.Spec.Labels[stackspec.Label], number)
	if deploy == nil {
		return number
	}
	var last *state.Revision
	for r := range v.Revisions(s.ID) {
		if r.Number <= number {
			last = r
		}
	}
	// The revision that was deployed may no longer be stored.
	isLast := func(deployed stackspec.Service) bool {
		return deployed.Name == s.Spec.Name && state.SameJSON(deployed.TaskTemplate.ContainerSpec, last.Spec.TaskTemplate.ContainerSpec)
	}
	if last == nil || !slices.ContainsFunc(deploy.Spec.Services, isLast) {
		return number
	}
	return last.Number
}

// recordedRoutes returns the routes of a revision, which are nil only if they are unknown.
func recordedRoutes(s *state.Service, r *state.Revision) []ingress.Route {
	switch {
	case r.Number == s.Revision:
		return append([]ingress.Route{}, s.Routes...)
	case r.Routing != nil:
		return append([]ingress.Route{}, r.Routing.Routes...)
	}
	return nil
}

// IsJob reports whether tasks of the mode run to their end.
func IsJob(m swarm.ServiceMode) bool { return converge.IsJob(&swarm.ServiceSpec{Mode: m}) }

// ModeName is how filters and messages name a service's mode.
func ModeName(m swarm.ServiceMode) string {
	switch {
	case m.Global != nil:
		return "global"
	case m.ReplicatedJob != nil:
		return "replicated-job"
	case m.GlobalJob != nil:
		return "global-job"
	}
	return "replicated"
}
