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
	"shoal/manager/plan/control"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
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
	p.release.NextRevision = d.Revision
	plan, err := p.preview(&d.Content, stackspec.Deploy{Spec: d.Content.Spec, Plan: d.Plan}, nil)
	if err != nil {
		return result, err
	}
	result.Plan = &plan.Out
	number := plan.Out.Revision
	op, status, pre, post := appspec.OpUpgrade, appspec.PendingUpgrade, appspec.PreUpgrade, appspec.PostUpgrade
	if d.Install {
		op, status, pre, post = appspec.OpInstall, appspec.PendingInstall, appspec.PreInstall, appspec.PostInstall
	}
	p.begin(op, number, d.Options)
	p.release.Atomic = d.Atomic
	p.release.Operation.Steps = p.withHooks(&d.Content, number, pre, post, newStep(appspec.StepDeploy, number))
	p.placeWait(d.Wait)
	p.addRevision(&d.Content, appspec.Revision{Status: status, Description: d.Description, Commit: d.Commit})
	result.Operation = p.release.Operation
	// The request has the newest list of the hosts' networks, which new subnets must avoid.
	networks, err := deploy.PlanNetworks(p.v, p.Name, &d.Content.Spec, p.Hosts, p.now)
	p.add(networks.Changes...)
	return result, err
}

func (p *Planner) checkDeploy(d appspec.Deploy) error {
	if err := CheckIdle(p.v, p.Name); err != nil {
		return err
	}
	for r := range p.v.Releases() {
		if r.Name != p.Name && strings.EqualFold(r.Name, p.Name) && r.OwnsStack {
			return apierr.Conflict("release %s already exists, and the names of services ignore case: choose another name", r.Name)
		}
	}
	lowest, next, installed, deployed := uint64(1), uint64(1), false, false
	if r := p.release; r != nil {
		_, deployed = r.Deployed()
		installed = r.Latest().Status != appspec.Uninstalled
		lowest = r.NextRevision
		next = nextRevision(p.v, r)
	}
	switch {
	case d.Install && deployed:
		return apierr.Conflict(`release %s already exists: use "shoal app upgrade", or choose another name`, p.Name)
	case !d.Install && !installed:
		return apierr.NotFound("release", p.Name)
	case d.Revision < lowest, d.Revision > next:
		return apierr.Conflict("release %s has changed: the chart was rendered for revision %d, but the next one is %d; run the command again", p.Name, d.Revision, next)
	}
	return nil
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

// preview returns what a deploy would do, and refuses hooks that could not be created. It reserves the revision's number.
func (p *Planner) preview(c *appspec.Content, d stackspec.Deploy, restore *state.DataRestore) (*deploy.StackPlan, error) {
	d.Prune = true
	plan, err := deploy.PlanRelease(p.v, p.Name, &d, deploy.Release{Restore: restore, Hosts: p.Hosts}, p.now, id.New)
	if err != nil {
		return nil, err
	}
	if len(c.Hooks) > 0 && !d.Plan && restore == nil && p.v.StackStopped(p.Name) {
		return nil, apierr.Conflict(`release %s is stopped, and its hooks may need its services: run "shoal stack start %[1]s" first`, p.Name)
	}
	if len(c.Hooks) > 0 {
		all := stackspec.Deploy{Spec: withHookServices(&appspec.Content{Spec: d.Spec, Hooks: c.Hooks}), Prune: true}
		if _, err := deploy.PlanDeploy(p.v, p.Name, &all, p.Hosts, p.now, id.New); err != nil {
			return nil, err
		}
	}
	if err := p.checkSnapshots(c, d); err != nil {
		return nil, err
	}
	if d.Plan {
		plan.Preview()
		plan.Out.Actions = append(plan.Out.Actions, p.previewHooks(c.Hooks)...)
	}
	p.release.NextRevision = max(p.release.NextRevision, plan.Out.Revision)
	plan.Out.Revision = p.release.NextRevision
	return plan, nil
}

// checkSnapshots refuses an upgrade if there is no room for the snapshots that precede its services and hooks.
func (p *Planner) checkSnapshots(c *appspec.Content, d stackspec.Deploy) error {
	if d.Rollback || p.release.Applied == 0 {
		return nil
	}
	hooks := slices.DeleteFunc(slices.Clone(c.Hooks), func(h appspec.Hook) bool {
		return !slices.Contains(h.Events, appspec.PreUpgrade) && !slices.Contains(h.Events, appspec.PostUpgrade)
	})
	d.Spec = withHookServices(&appspec.Content{Spec: d.Spec, Hooks: hooks})
	plan, err := deploy.PlanDeploy(p.v, p.Name, &d, p.Hosts, p.now, id.New)
	if err != nil {
		return err
	}
	return p.Volumes(p.v, p.ID, p.now).CheckChanges(plan.Changes)
}

// begin replaces the finished operation with a new one that has no steps yet.
func (p *Planner) begin(t appspec.OperationType, revision uint64, o appspec.Options) {
	r := p.release
	r.Operation = appspec.Operation{ID: p.ID, Type: t, Revision: revision, Timeout: cmp.Or(o.Timeout, appspec.DefaultTimeout), StartedAt: p.now}
	r.Atomic, r.NoHooks, r.Cancelled, r.RerunJobs = false, o.NoHooks, false, false
	r.WithData = false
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
	isRestoring := query.Deref(v.Stack(name)).Restore != nil
	if s := currentStep(&r.Operation); s != nil && s.State != appspec.StepPending && (isRestoring || s.Type == appspec.StepRemove) {
		return nil, apierr.Conflict("release %s is at the step %q, which cannot be cancelled: wait for it", name, s)
	}
	next := *r
	next.Cancelled = true
	return []state.Change{state.Put(&next)}, nil
}
