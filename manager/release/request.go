package release

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/internal/apierr"
	"shoal/internal/id"
	"shoal/manager/control"
	"shoal/manager/stack/deploy"
	"shoal/raftstore/state"
)

// Deploy plans an install or upgrade. The content has passed [CheckContent].
func (p *Planner) Deploy(d appspec.Deploy) (result appspec.Result, err error) {
	if err := p.checkDeploy(d); err != nil {
		return result, err
	}
	if p.release == nil || p.release.NextRevision == 1 {
		p.startHistory()
	}
	if err := p.claimStack(d.TakeOwnership); err != nil {
		return result, err
	}
	if err := p.checkRenamedVolumes(&d.Content.Spec); err != nil {
		return result, err
	}
	if result.Plan, err = p.preview(&d.Content, stackspec.Deploy{Spec: d.Content.Spec, Plan: d.Plan}); err != nil {
		return result, err
	}
	op, status, pre, post := appspec.OpUpgrade, appspec.PendingUpgrade, appspec.PreUpgrade, appspec.PostUpgrade
	if d.Install {
		op, status, pre, post = appspec.OpInstall, appspec.PendingInstall, appspec.PreInstall, appspec.PostInstall
	}
	p.begin(op, d.Revision, d.Options)
	p.release.Atomic = d.Atomic
	steps := p.withHooks(&d.Content, d.Revision, pre, post, newStep(appspec.StepDeploy, d.Revision))
	if d.Snapshot && p.release.Applied != 0 {
		snapshots, err := p.planSnapshots(p.release.Applied)
		if err != nil {
			return result, fmt.Errorf("cannot take snapshots: %w", err)
		}
		result.Volumes = snapshots.refs
		steps = slices.Insert(steps, 0, newStep(appspec.StepSnapshot, p.release.Applied))
	}
	p.release.Operation.Steps = steps
	p.placeWait(d.Wait)
	p.addRevision(&d.Content, appspec.Revision{Status: status, Description: d.Description, Commit: d.Commit})
	result.Operation = p.release.Operation
	// The request has the newest list of the hosts' networks, which new subnets must avoid.
	networks, err := deploy.PlanNetworks(p.v, p.Name, &d.Content.Spec, p.Hosts, p.now)
	p.add(networks.Changes...)
	return result, err
}

func (p *Planner) checkDeploy(d appspec.Deploy) error {
	if !p.v.HasLevel(state.LevelReleases) {
		return &state.LevelError{Kind: state.KindRelease, Name: p.Name, Required: state.LevelReleases, Current: p.v.Cluster().CurrentLevel()}
	}
	if err := CheckIdle(p.v, p.Name); err != nil {
		return err
	}
	for r := range p.v.Releases() {
		if r.Name != p.Name && strings.EqualFold(r.Name, p.Name) && r.OwnsStack {
			return apierr.Conflict("release %s already exists, and the names of services ignore case: choose another name", r.Name)
		}
	}
	next, installed, deployed := uint64(1), false, false
	if r := p.release; r != nil {
		_, deployed = r.Deployed()
		next, installed = r.NextRevision, r.Latest().Status != appspec.Uninstalled
	}
	switch {
	case d.Install && deployed:
		return apierr.Conflict(`release %s already exists: use "shoal app upgrade", or choose another name`, p.Name)
	case !d.Install && !installed:
		return apierr.NotFound("release", p.Name)
	case d.Revision != next:
		return apierr.Conflict("release %s has changed: the chart was rendered for revision %d, but the next one is %d; run the command again", p.Name, d.Revision, next)
	}
	return p.checkWait(d.Wait)
}

// claimStack makes sure that the release may deploy to the stack of its name.
func (p *Planner) claimStack(takeOwnership bool) error {
	if deploy.OnlyNetworkLeft(p.v, p.Name) {
		p.release.OwnsStack = true
		p.add(deploy.Forget(p.v, p.v.Stack(p.Name))...) // the removal would also take the first hooks
		return nil
	}
	if s := p.v.Stack(p.Name); s != nil && s.Going() {
		return apierr.Conflict(`stack %s is still being removed: try again when "shoal stack ls" no longer lists it`, p.Name)
	}
	switch {
	case deploy.Empty(p.v, p.Name):
		p.release.OwnsStack = true
	case !p.release.OwnsStack && !takeOwnership:
		return apierr.Conflict("stack %s already exists and does not belong to a release: choose another name, or adopt it with --take-ownership", p.Name)
	}
	return nil
}

// preview returns what a deploy would do, and refuses hooks that could not be created.
func (p *Planner) preview(c *appspec.Content, d stackspec.Deploy) (*stackspec.Plan, error) {
	d.Prune = true
	plan, err := deploy.PlanDeploy(p.v, p.Name, &d, p.Hosts, p.now, id.New)
	if err != nil {
		return nil, err
	}
	if len(c.Hooks) > 0 && !d.Plan && p.v.StackStopped(p.Name) {
		return nil, apierr.Conflict(`release %s is stopped, and its hooks may need its services: run "shoal stack start %[1]s" first`, p.Name)
	}
	if len(c.Hooks) > 0 {
		all := stackspec.Deploy{Spec: withHookServices(&appspec.Content{Spec: d.Spec, Hooks: c.Hooks}), Prune: true}
		if _, err := deploy.PlanDeploy(p.v, p.Name, &all, p.Hosts, p.now, id.New); err != nil {
			return nil, err
		}
	}
	if d.Plan {
		plan.Preview()
		plan.Out.Actions = append(plan.Out.Actions, p.previewHooks(c.Hooks)...)
	}
	plan.Out.Revision = p.release.NextRevision
	return &plan.Out, nil
}

// begin replaces the finished operation with a new one that has no steps yet.
func (p *Planner) begin(t appspec.OperationType, revision uint64, o appspec.Options) {
	r := p.release
	r.Operation = appspec.Operation{ID: p.ID, Type: t, Revision: revision, Timeout: cmp.Or(o.Timeout, appspec.DefaultTimeout), StartedAt: p.now}
	r.Atomic, r.NoHooks, r.Cancelled, r.RerunJobs = false, o.NoHooks, false, false
	r.HistoryMax = cmp.Or(o.HistoryMax, r.HistoryMax)
	p.dirty = true
}

// checkInstalled refuses a release that is unknown, busy, or uninstalled without its history.
func (p *Planner) checkInstalled() error {
	if p.release == nil || p.release.NextRevision == 1 {
		return apierr.NotFound("release", p.Name)
	}
	return CheckIdle(p.v, p.Name)
}

// Rollback plans to deploy the content of an earlier revision as the next one.
func (p *Planner) Rollback(r appspec.Rollback) (result appspec.Result, err error) {
	if err := p.checkInstalled(); err != nil {
		return result, err
	}
	target, err := p.rollbackTarget(r)
	if err != nil {
		return result, err
	}
	if err := cmp.Or(p.checkWait(r.Wait), p.claimStack(false)); err != nil {
		return result, err
	}
	c, number := p.content(target.Number), p.release.NextRevision
	d := stackspec.Deploy{Spec: c.Spec, Plan: r.Plan, Rollback: true, RerunJobs: r.RerunJobs}
	d.SkipJobs = !r.RerunJobs && p.jobsAreDone(target.Number)
	result.Plan, err = p.preview(c, d)
	if err != nil {
		return result, err
	}
	steps := []appspec.Step{newStep(appspec.StepDeploy, number)}
	if r.WithData {
		restores, err := p.planRestores(target.Number)
		if err != nil {
			return result, fmt.Errorf("cannot restore the data of revision %d: %w", target.Number, err)
		}
		result.Volumes = restores.refs
		steps = slices.Insert(steps, 0, newStep(appspec.StepStop, number), newStep(appspec.StepRestore, target.Number))
	}
	p.begin(appspec.OpRollback, number, r.Options)
	p.release.RerunJobs = r.RerunJobs
	p.release.Operation.Steps = p.withHooks(c, number, appspec.PreRollback, appspec.PostRollback, steps...)
	p.placeWait(r.Wait)
	p.addRevision(c, appspec.Revision{Status: appspec.PendingRollback, RollbackTo: target.Number, Description: r.Description})
	result.Operation, result.RollbackTo = p.release.Operation, target.Number
	return result, nil
}

func (p *Planner) rollbackTarget(r appspec.Rollback) (*appspec.Revision, error) {
	number := cmp.Or(r.To, appspec.RollbackTarget(p.release.History, r.WithData))
	switch target := p.revision(number); {
	case number == 0 && r.WithData:
		return nil, apierr.Precondition(`release %s has no snapshot: only "shoal app upgrade --snapshot" takes one`, p.Name)
	case number == 0:
		return nil, apierr.Precondition(`release %s has no earlier revision that succeeded and differs: see "shoal app history %[1]s"`, p.Name)
	case target == nil:
		return nil, revisionNotFound(p.Name, number)
	case r.WithData && target.Snapshot == nil:
		return nil, apierr.Precondition(`revision %d of release %s has no snapshot: see "shoal app history %[2]s", or omit --with-data`, number, p.Name)
	default:
		return target, nil
	}
}

// Uninstall plans to remove the release's stack.
func (p *Planner) Uninstall(u appspec.Uninstall) (result appspec.Result, err error) {
	if err := p.checkInstalled(); err != nil {
		return result, err
	}
	r := p.release
	if err := control.CheckStackStorage(p.v, p.Name); err != nil && r.OwnsStack {
		return result, err
	}
	p.begin(appspec.OpUninstall, r.Latest().Number, u.Options)
	r.KeepHistory = u.KeepHistory
	if r.OwnsStack {
		r.Operation.Steps = []appspec.Step{newStep(appspec.StepRemove, r.Latest().Number)}
	}
	if r.OwnsStack && r.Applied != 0 {
		number := r.Applied
		if deployed, ok := r.Deployed(); ok { // a failed revision may lack its hooks
			number = deployed.Number
		}
		c := p.content(number)
		r.Operation.Steps = p.withHooks(c, number, appspec.PreDelete, appspec.PostDelete, r.Operation.Steps...)
		if len(p.hookSteps(c, number, appspec.PostDelete)) > 0 { // they recreate networks and secrets
			r.Operation.Steps = append(r.Operation.Steps, newStep(appspec.StepRemove, number))
		}
	}
	if u.Description != "" {
		p.latest().Description = u.Description
	}
	result.Operation = r.Operation
	if !r.OwnsStack && !deploy.Empty(p.v, p.Name) {
		result.Warnings = []string{fmt.Sprintf(`stack %s does not belong to the release and keeps running: remove it with "shoal stack rm %[1]s"`, p.Name)}
		return result, nil
	}
	var trashed []string
	result.Volumes, trashed = p.volumesAfterUninstall()
	if len(trashed) > 0 {
		result.Warnings = []string{fmt.Sprintf(`volumes with on_delete: delete go to the trash: %s; to keep one, run "shoal volume undelete %s" afterwards`,
			strings.Join(trashed, ", "), trashed[0])}
	}
	return result, nil
}

// Test plans to run test hooks.
func (p *Planner) Test(t appspec.Test) (result appspec.Result, err error) {
	if err := p.checkInstalled(); err != nil {
		return result, err
	}
	deployed, ok := p.release.Deployed()
	if !ok {
		return result, apierr.Precondition(`release %s is not deployed: see "shoal app status %[1]s"`, p.Name)
	}
	p.begin(appspec.OpTest, deployed.Number, t.Options)
	steps := p.hookSteps(p.content(deployed.Number), deployed.Number, appspec.OnTest)
	for _, name := range t.Names {
		if !slices.ContainsFunc(steps, func(s appspec.Step) bool { return s.Hook == name }) {
			return result, apierr.Invalid(`release %s has no test %q: see "shoal app get hooks %[1]s"`, p.Name, name)
		}
	}
	p.release.Operation.Steps = slices.DeleteFunc(steps, func(s appspec.Step) bool { return len(t.Names) > 0 && !slices.Contains(t.Names, s.Hook) })
	return appspec.Result{Operation: p.release.Operation}, nil
}

// PlanCancel makes the operation in progress fail.
func PlanCancel(v *state.View, name string) ([]state.Change, error) {
	r, err := Find(v, name)
	if err != nil {
		return nil, err
	}
	if r.Operation.Done() {
		return nil, apierr.Conflict("release %s has no operation in progress", name)
	}
	if s := currentStep(&r.Operation); s != nil && s.State != appspec.StepPending && (s.Type == appspec.StepRestore || s.Type == appspec.StepRemove) {
		return nil, apierr.Conflict("release %s is at the step %q, which cannot be cancelled: wait for it", name, s)
	}
	next := *r
	next.Cancelled = true
	return []state.Change{state.Put(&next)}, nil
}
