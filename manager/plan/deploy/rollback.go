package deploy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/core/converge"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/manager/task/allocator"
	"shoal/manager/task/orchestrator/update"
	"shoal/raftstore/state"
)

// Rollback is a request to restore a revision of a stack.
type Rollback struct {
	To        uint64 // 0: see query.RollbackTarget
	RerunJobs bool
	// WithData also restores the snapshots that were taken after that revision. To then defaults to query.DataRollback.
	WithData bool
	Hosts    []allocator.HostNetwork

	automatic bool
	restore   *state.DataRestore
}

// Target returns the revision of a stack that the request restores, or 0.
func (o Rollback) Target(v *state.View, name string) uint64 {
	switch {
	case o.To != 0:
		return o.To
	case o.WithData:
		return query.DataRollback(v, name)
	}
	return query.DefaultRollback(v, name)
}

// PlanStackRollback is PlanRollback without further options.
func PlanStackRollback(v *state.View, name string, to uint64, hosts []allocator.HostNetwork, now time.Time, newID func() string) (*StackPlan, error) {
	return PlanRollback(v, name, Rollback{To: to, Hosts: hosts}, now, newID)
}

// PlanRollback restores a revision of a stack as its next one.
func PlanRollback(v *state.View, name string, o Rollback, now time.Time, newID func() string) (*StackPlan, error) {
	s := v.Stack(name)
	if s == nil {
		if len(current(v, name).Spec.Services) > 0 {
			if o.WithData {
				return nil, noRevisionsForData(v, name)
			}
			return nil, apierr.RPCPrecondition(`stack %s has no revisions: history starts with the first "shoal stack deploy"`, name)
		}
		return nil, apierr.NotFound("stack", name)
	}
	if o.To == 0 && !o.WithData {
		if err := checkNotAnOverride(v, s); err != nil {
			return nil, err
		}
	}
	o.To = o.Target(v, name)
	if o.WithData {
		return planDataRollback(v, name, o, now, newID)
	}
	if o.To == 0 && query.Deref(v.Release(name)).OwnsStack {
		return nil, apierr.Precondition(`stack %s belongs to a release, and has no previous revision that worked: see "shoal app history %[1]s" and "shoal app rollback"`, name)
	}
	if o.To == 0 {
		return nil, apierr.Precondition(`stack %s has no previous revision that worked: choose one from "shoal stack history %[1]s" with --to`, name)
	}
	return restoreStack(v, name, o, fmt.Sprintf("manually requested rollback to revision %d of the stack", o.To), now, newID)
}

// RestoreStack returns the changes that bring revision to of a stack back as its
// next one. why is told with it. Plans call it.
func RestoreStack(v *state.View, name string, to uint64, why string, now time.Time) ([]state.Change, error) {
	p, err := restoreStack(v, name, Rollback{To: to, automatic: true}, why, now, id.New)
	if err != nil {
		return nil, err
	}
	p.Attribute(stackspec.Automatic, fmt.Sprintf("revision %d failed", query.Deref(v.Stack(name)).Revision))
	return p.Changes, nil
}

// restoreStack gives a stack what it had in a revision of services, networks,
// secrets and configs, and takes what came later.
func restoreStack(v *state.View, name string, o Rollback, why string, now time.Time, newID func() string) (*StackPlan, error) {
	to := o.To
	r := v.StackRevision(name, to)
	if r == nil {
		return nil, apierr.NotFound("revision "+strconv.FormatUint(to, 10)+" of stack", name)
	}
	r = withRotatedSecrets(v, withLaterOverrides(v, r), o.automatic)
	p := &StackPlan{stack: name, spec: r.Spec, now: now.Round(0).UTC(), newID: newID, hosts: o.Hosts, prune: true, back: r, why: why}
	p.spec.Secrets, p.spec.Configs = slices.Clone(r.Spec.Secrets), slices.Clone(r.Spec.Configs)
	p.spec.CloneJobs = cloneJobsOf(r)
	p.automatic = o.automatic
	p.commit = r.Commit
	p.ranBefore = r.Outcome == stackspec.Deployed
	p.skipJobs, p.rerunJobs = p.ranBefore && !o.RerunJobs, o.RerunJobs
	var f apierr.List
	data := func(k query.ValueKind, id, name string) []byte {
		if x := k.Get(v, id); x != nil {
			return x.Spec.Data
		}
		f.Add(string(k), name, apierr.RPCPrecondition("the version used by revision %d has been removed: redeploy from the original files", to))
		return nil
	}
	for i, id := range r.Secrets {
		p.spec.Secrets[i].Data = data(query.SecretValue, id, r.Spec.Secrets[i].Name)
	}
	for i, id := range r.Configs {
		p.spec.Configs[i].Data = data(query.ConfigValue, id, r.Spec.Configs[i].Name)
	}
	if err := f.Err(); err != nil {
		return nil, err
	}
	var warnings []string
	p.inputs, warnings = restoredInputs(r, confirmedInputs(v, name))
	if _, err := p.deploy(v, &state.Stack{Name: name, Phase: stackspec.RollingBack, Message: why, Restore: o.restore}); err != nil {
		return nil, err
	}
	p.Out.Warnings = append(p.Out.Warnings, warnings...)
	return p, nil
}

// alreadyRestored reports whether the stack has converged on the content that the rollback restores.
func (p *StackPlan) alreadyRestored(s *state.Stack) bool {
	r := p.base.StackRevision(s.Name, s.Revision)
	converged := s.Phase == stackspec.Deployed || s.Phase == stackspec.RolledBack
	return converged && r != nil && query.SameContent(p.base, r, p.back)
}

// retryFailed gives new tasks to a service that has the spec to restore, but has failed with it.
func (p *StackPlan) retryFailed(n *next) {
	if p.automatic && n.old != nil && slices.Contains(query.Deref(p.base.Stack(p.stack)).DownBefore, n.old.ID) {
		return
	}
	if p.back != nil && n.old != nil && n.action != stackspec.Recreate && !converge.IsJob(&n.old.Spec) &&
		query.UpdateFailed(n.old) == "" && p.failed(n.old) {
		n.to.Spec.TaskTemplate.ForceUpdate++
		n.action = stackspec.Recreate
		n.cause = "failed tasks"
	}
}

func (p *StackPlan) failed(s *state.Service) bool {
	progress, _ := query.Judge(p.base, s, p.now)
	return progress.Failed
}

// markRollback makes the proposal of a service part of the stack's rollback.
func (p *StackPlan) markRollback(n *next) {
	n.to.Restored = true
	if n.old != nil && n.old.Spec.Mode.Replicated != nil && n.to.Replicas() < n.old.Replicas() {
		p.Out.Warnings = append(p.Out.Warnings, fmt.Sprintf("service %s is scaled from %d to %d replicas, as in revision %d",
			n.old.Spec.Name, n.old.Replicas(), n.to.Replicas(), p.back.Number))
	}
	p.warnOfOtherVolumes(n)
	switch n.action {
	case stackspec.Create:
		n.to.RegistryAuth = cmp.Or(n.to.RegistryAuth, p.back.RegistryAuth[n.to.Spec.Name])
	case stackspec.Recreate:
		number := uint64(0)
		original := stackspec.WithOriginalSources(n.to.Spec)
		for r := range p.view().Revisions(n.old.ID) {
			if state.SameJSON(stackspec.WithOriginalSources(r.Spec), original) && state.SameJSON(r.Run, n.to.Run) {
				number = r.Number
			}
		}
		n.to.To(n.to.Spec, n.to.RegistryAuth, number, p.why)
	}
}

// restoreFiles gives the resolved spec of a rollback the copies of the files that have changed. The next
// deploy returns to the nodes' paths, but does not run a job again only for that.
func (p *StackPlan) restoreFiles(n *next, spec swarm.ServiceSpec) swarm.ServiceSpec {
	old := cmp.Or(n.old, &state.Service{})
	if p.isRollback() {
		return p.base.RestoredSpec(old, &state.Revision{Spec: spec, Run: n.wanted.Run})
	}
	runsOnDeploy := converge.IsJob(&old.Spec) && !p.base.JobPolicy(old).Scheduled()
	if runsOnDeploy && state.SameJSON(stackspec.WithOriginalSources(old.Spec), spec) {
		return old.Spec
	}
	return spec
}

// RollbackWarnings names the files that a rollback mounts as copies, the routes and ports that it skips,
// and the protections that it removes from routes.
func (p *StackPlan) RollbackWarnings() (warnings []string) {
	if !p.isRollback() {
		return nil
	}
	for s := range p.view().ServicesOfStack(p.stack) {
		warnings = append(warnings, control.RollbackWarnings(p.base, p.view(), s)...)
		if old := p.base.Service(s.ID); p.followsAbortOf(old) {
			warnings = append(warnings, update.WarningsIn(old.UpdateStatus.Message)...)
		}
	}
	warnings = append(warnings, p.automaticWarnings...)
	slices.Sort(warnings)
	return slices.Compact(warnings)
}

// followsAbortOf reports whether an abort has rolled s back already, during the deploy that this plan undoes.
func (p *StackPlan) followsAbortOf(s *state.Service) bool {
	isAborted := s != nil && update.Aborted(s)
	deployedAt := query.Deref(p.base.Stack(p.stack)).Since
	return p.automatic && isAborted && !s.Rollout.StartedAt.Before(deployedAt)
}

// isRollback includes the rollback of a release.
func (p *StackPlan) isRollback() bool { return p.back != nil || p.ranBefore }

// inheritedFrom lets a rollback match the old set of tasks exactly, so that it only switches the traffic.
func (p *StackPlan) inheritedFrom(s *state.Service) *swarm.ServiceSpec {
	if p.isRollback() && s.Rollout.TwoSets() {
		return s.PreviousSpec
	}
	return &s.Spec
}
