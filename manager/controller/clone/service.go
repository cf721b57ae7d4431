package clone

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/manager/plan/confine"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
)

// pendingServices returns those that the clone runs in the end.
func (p *planner) pendingServices() []stackspec.Service {
	return slices.DeleteFunc(slices.Clone(p.clone.Pending.Spec.Services), func(s stackspec.Service) bool { return s.Labels[stackspec.ProfileLabel] != "" })
}

// preparingJobs returns none for a temporary clone: a test needs the rows as they are, and no user sees them.
func (p *planner) preparingJobs() []stackspec.Service {
	if p.clone.IsTemporary() || p.clone.SkipsJobs {
		return nil
	}
	return deploy.JobsOf(p.clone.Pending.Spec, stackspec.ProfileClone)
}

// prepare starts the jobs that precede the services, with what they depend on. One without dependencies may need any service.
func (p *planner) prepare() error {
	jobs := p.preparingJobs()
	if len(jobs) == 0 {
		return p.start()
	}
	services := slices.Concat(jobs, p.pendingServices())
	if !slices.ContainsFunc(jobs, func(job stackspec.Service) bool { return len(job.DependsOn) == 0 }) {
		services = withDependencies(jobs, p.pendingServices())
	}
	p.clone.Phase = stackspec.ClonePreparing
	_, err := p.deploy(services)
	return err
}

func withDependencies(services, others []stackspec.Service) []stackspec.Service {
	for i := 0; i < len(services); i++ {
		for _, other := range others {
			isNeeded := slices.ContainsFunc(services[i].DependsOn, func(d api.Dependency) bool { return d.Service == other.Name })
			isListed := slices.ContainsFunc(services, func(s stackspec.Service) bool { return s.Name == other.Name })
			if isNeeded && !isListed {
				services = append(services, other)
			}
		}
	}
	return services
}

func (p *planner) start() error {
	partial := p.view().Stack(p.clone.Stack).Revision
	hasPrepared := p.clone.Phase == stackspec.ClonePreparing
	p.clone.Phase = stackspec.CloneStarting
	p.clone.IsPrepared = !p.clone.SkipsJobs
	if _, err := p.deploy(p.pendingServices()); err != nil {
		return err
	}
	p.clone.Pending = nil
	if hasPrepared { // no rollback is to restore it
		return cmp.Or(p.put(state.Delete(state.KindStackRevision, state.RevisionKey(p.clone.Stack, partial))), p.save())
	}
	return p.save()
}

// deploy makes some services those of the clone. A failure leaves them in place, for the user to examine.
func (p *planner) deploy(services []stackspec.Service) (*deploy.StackPlan, error) {
	c := &p.clone
	c.Inherited = map[string]time.Time{}
	for _, variable := range query.Deref(deploy.Inputs(p.view(), c.Source)).Variables {
		c.Inherited[variable.Name] = variable.UpdatedAt
	}
	if err := p.save(); err != nil {
		return nil, err
	}
	d := *c.Pending
	d.Prune = true
	d.Spec.Services = slices.Concat(services, slices.DeleteFunc(slices.Clone(d.Spec.Services), func(s stackspec.Service) bool { return s.Labels[stackspec.ProfileLabel] == "" }))
	plan, err := deploy.PlanClone(p.view(), c.Stack, &d, p.completedJobs(), nil, p.now)
	if err != nil {
		return nil, err
	}
	plan.Attribute(c.Author, "clone of "+c.Source)
	return plan, p.put(plan.Changes...)
}

// completedJobs names all services but the jobs whose work the data lacks: those after a backup, and those that the clone's own variables change.
func (p *planner) completedJobs() (names []string) {
	for _, s := range p.pendingServices() {
		original := p.view().ServiceByName(s.Name)
		if original == nil {
			continue
		}
		isNewerThanData := p.clone.Backup != "" && query.CompletedAt(p.view(), original).After(p.clone.DataAt)
		if !isNewerThanData && runsTheSame(s.TaskTemplate.ContainerSpec, original.Spec.TaskTemplate.ContainerSpec) {
			names = append(names, p.name(s.Name))
		}
	}
	return names
}

func runsTheSame(a, b *swarm.ContainerSpec) bool {
	return a.Image == b.Image && slices.Equal(a.Command, b.Command) && slices.Equal(a.Args, b.Args) && slices.Equal(a.Env, b.Env)
}

func (p *planner) awaitServices(stack *state.Stack) error {
	switch {
	case stack.Phase == stackspec.Failed:
		return errors.New(stack.Message)
	case stack.Phase != stackspec.Deployed:
		return nil
	case p.clone.Phase == stackspec.ClonePreparing:
		return p.start()
	}
	p.clone.Phase = stackspec.CloneReady
	return p.save()
}

// PlanOpen lets the tasks of a clone connect to the outside. The plan's changes include that of the clone.
func PlanOpen(v *state.View, name string, hosts []allocator.HostNetwork, now time.Time) (*deploy.StackPlan, error) {
	c := v.Clone(name)
	switch {
	case !v.HasStack(name):
		return nil, apierr.NotFound("stack", name)
	case c == nil:
		return nil, apierr.Invalid("stack %s is not a clone, so its outbound network is not closed", name)
	case !c.IsPrepared:
		return nil, apierr.Conflict(`the data of stack %s has not been prepared: run "shoal clone %s %[1]s"`, name, c.Source)
	}
	opened := *c
	opened.Outbound = true
	draft := state.NewDraft(v)
	if err := draft.Add([]state.Change{state.Put(&opened)}); err != nil {
		return nil, err
	}
	d := deploy.Running(v, name)
	d.Spec.Claims = nil
	plan, err := deploy.PlanClone(draft.View(), name, d, nil, hosts, now)
	if err != nil {
		return nil, err
	}
	plan.Changes = append(plan.Changes, state.Put(&opened))
	return plan, nil
}

// SharedValues names the variables and the secrets in which a clone does not differ from its source.
func SharedValues(v *state.View, c *state.Clone) (variables, secrets []string) {
	theirs := query.Deref(deploy.Inputs(v, c.Source)).Variables
	for _, own := range query.Deref(deploy.Inputs(v, c.Stack)).Variables {
		isInherited := own.UpdatedAt.Equal(c.Inherited[own.Name])
		if own.Value != "" && (isInherited || query.IsShared(own, theirs)) {
			variables = append(variables, own.Name)
		}
	}
	for s := range v.ServicesOfStack(c.Stack) {
		for _, ref := range query.Deref(s.Spec.TaskTemplate.ContainerSpec).Secrets {
			if own := v.Secret(ref.SecretID); own != nil && isShared(v, c, own) {
				secrets = append(secrets, ref.SecretName)
			}
		}
	}
	return slices.Compact(variables), slices.Compact(slices.Sorted(slices.Values(secrets)))
}

// isShared is true of a secret that has never changed on the clone, or that belongs to no clone. Shipped files do not count.
func isShared(v *state.View, c *state.Clone, own *state.Secret) bool {
	if own.Spec.Labels[stackspec.BindLabel] != "" {
		return false
	}
	if own.Spec.Labels[stackspec.Label] != c.Stack || len(slices.Collect(v.SecretVersions(own.Spec.Name))) == 1 && len(own.Replaced) == 0 {
		return true
	}
	return confine.HasValueOfSource(v, c, own)
}
