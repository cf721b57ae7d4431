package control

import (
	"cmp"
	"slices"
	"strings"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/confine"
	"shoal/manager/plan/query"
	"shoal/manager/plan/validate"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

// admission is one write of a service. Rules may complete its copy of the proposal.
type admission struct {
	Proposal
	view *state.View
	old  *state.Service // nil for a new service
}

// rule is a check that needs the cluster state. manager/plan/validate has the others.
type rule struct {
	check func(*admission) error
	// skipOnRollback marks a rule that must not keep a service from returning to a spec that worked.
	skipOnRollback bool
}

// rules are in the order in which Swarm reports errors: networks, ports, secrets, the name.
func rules() []rule {
	return []rule{
		{check: func(a *admission) error { return apierr.At("TaskTemplate.Networks", ResolveNetworks(a.view, &a.Spec)) }},
		{check: func(a *admission) error { return Allocate(a.view, &a.Service, a.Run, a.Avoid...) }},
		{check: func(a *admission) error { return resolveValues(a.view, &a.Spec, a.Known) }},
		{check: (*admission).checkName},
		{check: (*admission).checkOneOff},
		{check: (*admission).checkClone},
		{check: (*admission).checkTrial},
		{check: (*admission).checkSocket, skipOnRollback: true},
		{check: (*admission).checkNetworkPolicy},
		{check: (*admission).activateRoutes},
		{check: (*admission).checkAuthServices, skipOnRollback: true},
		{check: (*admission).checkProxyPorts, skipOnRollback: true},
		{check: func(a *admission) error { return CheckAutoscale(a.view, &a.Service, a.old) }, skipOnRollback: true},
		{check: (*admission).checkCycle, skipOnRollback: true},
		{check: func(a *admission) error { return apierr.At("Labels", CheckJob(a.view, a.old, &a.Service)) }, skipOnRollback: true},
		{check: func(a *admission) error { return CheckScheduling(a.view, &a.Service, a.Run) }, skipOnRollback: true},
		{check: (*admission).checkPredecessors, skipOnRollback: true},
		{check: (*admission).checkStrategy, skipOnRollback: true},
		{check: (*admission).checkTraffic, skipOnRollback: true},
		{check: (*admission).checkFailover, skipOnRollback: true},
		{check: (*admission).checkReplaceAfter, skipOnRollback: true},
	}
}

func (a *admission) applicableRules() []rule {
	return slices.DeleteFunc(rules(), func(r rule) bool { return r.skipOnRollback && a.Restored })
}

// Accept applies the admission rules, and returns the changes that make the proposal the
// successor of old, or a new service if old is nil. Every request that writes a spec ends
// here. An identical spec is no new revision, so repeating a request keeps the history.
func (p *Proposal) Accept(v *state.View, old *state.Service) ([]state.Change, error) {
	a := &admission{Proposal: *p, view: v, old: old}
	if old != nil {
		a.Known = cmp.Or(a.Known, &old.Spec)
	} else {
		a.ChecksReplicas = !a.Restored && v.HasLevel(binding.ImplicitLevel)
	}
	for _, r := range a.applicableRules() {
		if err := r.check(a); err != nil {
			return nil, err
		}
	}
	changes := a.changes()
	if a.InStack {
		return changes, nil
	}
	if err := a.checkData(); err != nil {
		return nil, err
	}
	if err := a.checkDriver(changes); err != nil {
		return nil, err
	}
	return WithDependentRoutes(v, a.Spec.Labels[stackspec.Label], changes)
}

func (a *admission) changes() []state.Change {
	if a.old == nil {
		a.Revision = max(a.Number, 1)
		a.Trial = a.firstTrial()
		return firstRevision(a.Service, a.Run, a.view.DefaultsFor(nil, &a.Spec, a.Run), a.Now)
	}
	if a.Restored {
		a.DropOrdinalSettings(a.Run)
	}
	if query.IsJob(a.Spec.Mode) {
		a.UpdateStatus, a.JobStatus = nil, nextJobStatus(a.view, a.old, &a.Service, a.Now)
	}
	return a.revise(a.view, a.old)
}

func (a *admission) checkName() error {
	if a.old == nil && a.view.ServiceByName(a.Spec.Name) != nil {
		return apierr.RPCExists("name conflicts with an existing object: service %s already exists", a.Spec.Name)
	}
	return nil
}

func (a *admission) checkOneOff() error {
	if a.old != nil && a.old.OneOff != nil {
		return apierr.Conflict(`service %s is a one-off task, which cannot be updated: stop it with "shoal service rm %[1]s"`, a.old.Spec.Name)
	}
	return nil
}

// checkClone leaves out stack plans, which confine their services themselves, and one-off tasks, which are derived from those.
func (a *admission) checkClone() error {
	if a.Spec.Labels[stackspec.ProfileLabel] != "" {
		return apierr.At("Labels", apierr.Invalid("label %s marks a job that runs only in clones: remove it", stackspec.ProfileLabel))
	}
	c := a.view.Clone(a.Spec.Labels[stackspec.Label])
	if a.old != nil {
		c = cmp.Or(a.view.Clone(a.old.Spec.Labels[stackspec.Label]), c)
	}
	if c == nil || a.InStack || a.OneOff != nil {
		return nil
	}
	proposed := query.StackService(a.view, &a.Service)
	proposed.Run = a.Run
	return confine.Check(a.view, c, proposed)
}

func (a *admission) checkTrial() error {
	if !a.view.IsTrialRebuild() {
		return nil
	}
	if reason := confine.TrialObstacle(a.view, &a.Spec, a.Run); reason != "" {
		return apierr.Conflict("this cluster is a trial rebuild, which cannot confine the service, because it %s", reason)
	}
	return nil
}

// checkSocket leaves out one-off tasks, which inherit the label.
func (a *admission) checkSocket() error {
	if a.OneOff != nil {
		return nil
	}
	return validate.SocketAccess(a.Spec.TaskTemplate.ContainerSpec, query.Deref(a.old).Spec.TaskTemplate.ContainerSpec)
}

// checkCycle refuses new dependencies that form a cycle with those of other services.
func (a *admission) checkCycle() error {
	if len(a.DependsOn) == 0 || a.old != nil && slices.Equal(a.DependsOn, a.old.DependsOn) {
		return nil
	}
	return validate.CheckCycle(a.Spec.Name, func(name string) []api.Dependency {
		if strings.EqualFold(name, a.Spec.Name) {
			return a.DependsOn
		}
		return query.Deref(a.view.ServiceByName(name)).DependsOn
	})
}

// Warnings returns all warnings for a valid spec that is about to be written.
func Warnings(v *state.View, spec *api.ServiceSpec) []string {
	return slices.Concat(VolumeWarnings(v, &spec.ServiceSpec), SpecWarnings(v, spec))
}

// SpecWarnings names the settings of a valid spec that have no effect.
func SpecWarnings(v *state.View, spec *api.ServiceSpec) []string {
	return slices.Concat(validate.ServiceWarnings(&spec.ServiceSpec), validate.NetworkWarnings(spec), validate.ClusterPortWarnings(v, spec),
		validate.EndpointWarnings(spec), jobWarnings(spec), schedulingWarnings(spec), policyWarnings(v, spec),
		strategyWarnings(v, spec), trafficWarnings(v, spec), clearPortWarnings(v, spec),
		newlineWarnings(v, &spec.ServiceSpec, spec.Run, ""), limitWarnings(v, spec))
}
