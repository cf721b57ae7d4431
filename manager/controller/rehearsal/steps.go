package rehearsal

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/stackspec"
	"shoal/core/sensitive"
	"shoal/internal/id"
	"shoal/internal/text/plain"
	"shoal/internal/text/redact"
	"shoal/manager/controller/clone"
	"shoal/manager/plan/deploy"
	"shoal/manager/plan/query"
	"shoal/manager/plan/quota"
	"shoal/manager/remote/failurelog"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
)

const maxLogBytes = 8 << 10

// finding is a result other than a pass. Any other error of a step says nothing about the release.
type finding struct {
	result  stackspec.RehearsalResult
	message string
	logs    *stackspec.TaskLogs
}

func (f *finding) Error() string { return f.message }

func inconclusive(format string, args ...any) *finding {
	return &finding{result: stackspec.RehearsalInconclusive, message: plain.Line(fmt.Sprintf(format, args...), maxMessageBytes)}
}

// fault is what keeps the clone from working. Its service may be nil.
type fault struct {
	message string
	service *state.Service
}

// conclude adds the output of the task at fault, and names services as their user knows them.
func (r *run) conclude(ctx context.Context, result stackspec.RehearsalResult, summary string, f *fault) error {
	v := r.Store.View()
	if cause := r.interruption(v); cause != nil {
		return cause
	}
	if result == stackspec.RehearsalInconclusive && len(r.leftOut) > 0 { // one of them may be the cause
		if err := r.report(ctx, "", plain.Line("Left out of the clone: "+r.inSourceTerms(strings.Join(r.leftOut, "; ")), maxMessageBytes)); err != nil {
			return err
		}
	}
	found := &finding{result: result, message: plain.Line(r.inSourceTerms(summary+": "+f.message), maxMessageBytes)}
	if t := query.LastTask(v, query.Deref(f.service).ID, time.Time{}); t != nil {
		hidden := redact.ReplacerOf(sensitive.InOutput(f.service.Spec)) // the timeline shows it to viewers
		text := failurelog.Trim(hidden.Replace(failurelog.Read(ctx, r.Tail, v, t)), maxLogBytes)
		found.logs = &stackspec.TaskLogs{TaskID: t.ID, Service: r.inSourceTerms(f.service.Spec.Name), Text: text}
	}
	return found
}

func (r *run) inSourceTerms(text string) string {
	return strings.ReplaceAll(text, r.clone+"_", r.stack+"_")
}

// interruption returns why the test cannot continue, or nil.
func (r *run) interruption(v *state.View) error {
	if !r.isTesting(v) {
		return &finding{result: stackspec.RehearsalCancelled}
	}
	c := v.Clone(r.clone)
	if stack := v.Stack(r.clone); c != nil && (stack == nil || stack.Going()) {
		return inconclusive("its clone was removed")
	}
	if c == nil || c.Phase == stackspec.CloneClearing {
		return nil
	}
	var nodes []string
	for _, part := range query.Deref(v.VolumeOperation(c.Operation)).Parts {
		nodes = append(nodes, part.To.NodeID)
	}
	for s := range v.ServicesOfStack(r.clone) {
		for t := range v.TasksOfService(s.ID) {
			if t.NodeID != "" && !t.Status.State.Terminal() {
				nodes = append(nodes, t.NodeID)
			}
		}
	}
	if i := slices.IndexFunc(nodes, func(nodeID string) bool { return binding.Down(v.Node(nodeID)) }); i >= 0 {
		return inconclusive("node %s of the clone is down", query.HostnameOf(v, nodes[i]))
	}
	return nil
}

// report records the steps that are complete, and what follows.
func (r *run) report(ctx context.Context, activity string, completed ...string) error {
	return r.update(ctx, func(status *stackspec.Rehearsal) {
		status.Steps = slices.Concat(status.Steps, completed)
		status.Activity = activity
	})
}

// test returns nil if the rehearsal passes.
func (r *run) test(ctx context.Context) error {
	if err := r.createClone(ctx); err != nil {
		return err
	}
	baseline := r.askSource(ctx)
	if f := r.awaitResponses(ctx, baseline); f != nil {
		return r.conclude(ctx, stackspec.RehearsalInconclusive, "the clone does not respond as "+r.stack+" does"+needsOutside, f)
	}
	if err := r.report(ctx, "Deploying the new version to the clone", "The clone "+baseline.verb()+" like production"); err != nil {
		return err
	}
	old := r.Store.View().Stack(r.clone).Revision
	if err := r.testNewVersion(ctx, baseline); err != nil {
		return err
	}
	if err := r.runTests(ctx); err != nil {
		return err
	}
	return r.testOldVersion(ctx, old, baseline)
}

const needsOutside = ", perhaps because it needs something outside the stack, which no clone can reach"

func (r *run) createClone(ctx context.Context) error {
	err := r.update(ctx, func(status *stackspec.Rehearsal) {
		status.Steps = nil
		status.Outage = 0
		status.Activity = "Cloning " + r.stack
	})
	if err != nil {
		return err
	}
	if err := clone.CheckMemory(ctx, r.Store.View(), r.Usage, r.stack, r.clone); err != nil {
		return inconclusive("%v", err)
	}
	err = r.commit(ctx, "cannot clone stack "+r.stack, func(v *state.View) ([]state.Change, error) {
		request := clone.Request{Source: r.stack, Name: r.clone, Author: r.record(v).Status.Author, Owner: r.id}
		p, err := clone.PlanRequest(v, request, r.Volumes, time.Now())
		if err != nil {
			return nil, err
		}
		r.leftOut = p.Out.LeftOut
		return p.Changes, quota.Admit(v, p.Eventual)
	})
	if err != nil {
		return err
	}
	var c state.Clone
	reaches := func(condition func() bool) error {
		return r.await(ctx, func(v *state.View) bool {
			c = query.Deref(v.Clone(r.clone))
			return condition()
		})
	}
	if err := reaches(func() bool { return c.IsPrepared || c.Phase.IsFinal() }); err != nil {
		return err
	}
	if !c.IsPrepared {
		return inconclusive("cannot clone stack %s: %s", r.stack, c.Message)
	}
	cloned := fmt.Sprintf("Cloned %s as of %s (%s)", r.stack, c.DataAt.Format("15:04:05 MST"), stackspec.DescribeData(len(c.Volumes), c.Bytes))
	if err := cmp.Or(r.report(ctx, "Starting the clone", cloned), reaches(func() bool { return c.Phase.IsFinal() })); err != nil {
		return err
	}
	if c.Phase == stackspec.CloneFailed {
		return r.conclude(ctx, stackspec.RehearsalInconclusive, "the running version does not start in the clone"+needsOutside, r.faultOfStack(c.Message))
	}
	return nil
}

// commit applies a plan. If that is refused, the rehearsal is inconclusive.
func (r *run) commit(ctx context.Context, failure string, plan func(*state.View) ([]state.Change, error)) error {
	return r.Store.Update(ctx, func(v *state.View) ([]state.Change, error) {
		if !r.isTesting(v) {
			return nil, r.interruption(v)
		}
		changes, err := plan(v)
		if err != nil {
			return nil, inconclusive("%s: %s", failure, r.inSourceTerms(err.Error()))
		}
		return changes, nil
	})
}

// deploy applies a plan to the clone, and waits for its verdict. It returns a sentence for each job that has completed.
func (r *run) deploy(ctx context.Context, plan func(*state.View) (*deploy.StackPlan, error)) (jobs []string, _ *fault, _ error) {
	began := time.Now()
	err := r.commit(ctx, "the clone refuses the change", func(v *state.View) ([]state.Change, error) {
		p, err := plan(v)
		if err != nil {
			return nil, err
		}
		if len(p.Changes) > 0 {
			p.Attribute(r.record(v).Status.Author, "rehearsal")
		}
		return p.Changes, nil
	})
	if err != nil {
		return nil, nil, err
	}
	timer := jobTimer{since: began, startedAt: map[string]time.Time{}, seen: map[string]bool{}}
	var stack state.Stack
	err = r.await(ctx, func(v *state.View) bool {
		timer.observe(v, r.clone)
		stack = query.Deref(v.Stack(r.clone))
		return slices.Contains([]stackspec.Phase{stackspec.Deployed, stackspec.RolledBack, stackspec.Failed}, stack.Phase)
	})
	if stack.Phase == stackspec.Failed {
		return timer.sentences, r.faultOfStack(stack.Message), err
	}
	return timer.sentences, nil, err
}

// faultOfStack finds the service that a message of the clone is about.
func (r *run) faultOfStack(message string) *fault {
	v := r.Store.View()
	all := query.JudgeAll(v, slices.Collect(v.ServicesOfStack(r.clone)), query.Deref(v.Stack(r.clone)).Since, time.Now())
	if all.Failed { // without the advice on the clone's data
		message = all.Message
	}
	return &fault{message: message, service: all.Pending}
}

func (r *run) testNewVersion(ctx context.Context, baseline baseline) error {
	stopWatching := r.watchRoutes(ctx, baseline)
	jobs, f, err := r.deploy(ctx, func(v *state.View) (*deploy.StackPlan, error) {
		request := *r.record(v).Request
		request.Atomic = false // a rollback would remove the logs
		request.BaseRevision = nil
		return deploy.PlanDeploy(v, r.clone, &request, nil, time.Now(), id.New)
	})
	outage := stopWatching()
	if err != nil {
		return err
	}
	if f == nil {
		f = r.awaitResponses(ctx, baseline)
	}
	steps := jobs
	if outage > 0 {
		steps = append(steps, "The routes did not respond for "+seconds(outage)+" during the update")
	}
	err = r.update(ctx, func(status *stackspec.Rehearsal) {
		status.Steps = slices.Concat(status.Steps, steps)
		status.Outage = outage
	})
	if err != nil {
		return err
	}
	if f != nil {
		return r.conclude(ctx, stackspec.RehearsalFailed, "the new version fails on the data of "+r.stack, f)
	}
	return r.report(ctx, "Running the tests", "The new version "+baseline.verb())
}

// runTests runs the jobs of stackspec.ProfileRehearsal, as the new version has them.
func (r *run) runTests(ctx context.Context) error {
	if len(deploy.JobsOf(deploy.Running(r.Store.View(), r.clone).Spec, stackspec.ProfileRehearsal)) == 0 {
		return nil
	}
	jobs, f, err := r.deploy(ctx, func(v *state.View) (*deploy.StackPlan, error) {
		request := deploy.Running(v, r.clone)
		request.Spec.Services = append(request.Spec.Services, deploy.JobsOf(request.Spec, stackspec.ProfileRehearsal)...)
		return deploy.PlanDeploy(v, r.clone, request, nil, time.Now(), id.New)
	})
	if err := cmp.Or(err, r.report(ctx, "Running the tests", jobs...)); err != nil || f == nil {
		return err
	}
	return r.conclude(ctx, stackspec.RehearsalFailed, "a test of the new version has failed", f)
}

// testOldVersion rolls the clone back without its data. The old version meets such data during the real update.
func (r *run) testOldVersion(ctx context.Context, revision uint64, baseline baseline) error {
	if err := r.report(ctx, "Checking the old version on the migrated data"); err != nil {
		return err
	}
	_, f, err := r.deploy(ctx, func(v *state.View) (*deploy.StackPlan, error) {
		if v.Stack(r.clone).Revision == revision { // confinement has undone the whole change
			return &deploy.StackPlan{}, nil
		}
		return deploy.PlanRollback(v, r.clone, deploy.Rollback{To: revision}, time.Now(), id.New)
	})
	if err != nil {
		return err
	}
	if f == nil || f.service == nil { // the stack's own check of the routes names no service
		f = cmp.Or(r.checkResponses(ctx, baseline), f)
	}
	if f == nil {
		if f, err = r.watchTasks(ctx); err != nil {
			return err
		}
	}
	switch {
	case f == nil:
		return r.report(ctx, "", "The old version also "+baseline.verb()+" on the migrated data, so a rollback is safe")
	case query.Deref(query.Deref(r.record(r.Store.View())).Request).AllowIncompatible:
		return r.report(ctx, "", plain.Line("The old version fails on the migrated data, which was accepted: "+r.inSourceTerms(f.message), maxMessageBytes))
	}
	f.message += "; split the migration into steps that it survives, or pass --allow-incompatible"
	return r.conclude(ctx, stackspec.RehearsalFailed, "the old version, which keeps serving during the update, fails on the migrated data", f)
}
