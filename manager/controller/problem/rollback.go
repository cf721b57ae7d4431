package problem

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// blameTime is for how long after a rollback a failure counts as its result.
const blameTime = 15 * time.Minute

// failedRollbacks finds the restored versions that do not work, after a change that may have converted their data.
func failedRollbacks(f facts) (found []condition) {
	for stack := range f.view.Stacks() {
		if stack.Rollback == nil || stack.Phase == stackspec.RollingBack || stack.Phase == stackspec.Deploying {
			continue
		}
		data := query.DataOfStack(f.view, stack.Name, stack.Rollback.ChangedAt)
		cause := rollbackFault(f.view, stack)
		isOnChangedData := len(data.Kept) > 0 || len(stack.Rollback.Jobs) > 0 && len(data.Restored) == 0
		if cause == "" || !isOnChangedData && stack.Rollback.RouteFault == "" {
			continue
		}
		c := condition{
			key: "rollback/" + stack.Name, object: api.ProblemObject{Type: api.ObjectStack, Name: stack.Name}, stack: stack.Name,
			summary: "stack " + stack.Name + " does not work after its rollback", cause: cause + query.JobsNote(stack),
			fix: "shoal logs " + stack.Name + " # then deploy a version that works with the current data",
		}
		if len(data.Kept) > 0 {
			c.fix = restoreFix(data)
		}
		found = append(found, c)
	}
	return append(found, failedServiceRollbacks(f, found)...)
}

// failedServiceRollbacks is failedRollbacks for single services, unless their stack is among the reported ones.
func failedServiceRollbacks(f facts, reported []condition) (found []condition) {
	for s := range activeServices(f.view) {
		r := f.view.Revision(s.ID, s.Revision)
		isReported := slices.ContainsFunc(reported, func(c condition) bool { return c.stack == stackOf(s) })
		if r == nil || r.RollbackTo == 0 || isReported {
			continue
		}
		data := query.DataOfService(f.view, s)
		if len(data.Kept) == 0 {
			continue
		}
		isOwn := func(p *state.Problem) bool { return p.Problem.Object.Name == s.Spec.Name && p.CreatedAt.After(data.At) }
		if cause := outageAfter(f.view, r.CreatedAt, r.CreatedAt.Add(blameTime), isOwn); cause != "" {
			found = append(found, condition{
				key: "rollback/" + s.ID, object: serviceObject(s), stack: stackOf(s),
				summary: "service " + s.Spec.Name + " does not work after its rollback", cause: cause, fix: restoreFix(data),
			})
		}
	}
	return found
}

func restoreFix(data query.FailedData) string {
	return data.Command + " # discards the writes since " + strings.Join(data.Kept, ", ")
}

// outageAfter returns the summary of a matching outage that has begun before end, and that a rollback at a time has not ended.
func outageAfter(v *state.View, rolledBackAt, end time.Time, matches func(*state.Problem) bool) string {
	outages := []notify.Kind{notify.ServiceCrashing, notify.ServiceDown, notify.RouteFailing}
	for p := range v.Problems() {
		isOutage := p.Problem.Severity == notify.Critical && slices.Contains(outages, p.Problem.Kind)
		if isOutage && p.CreatedAt.Before(end) && matches(p) && !hasStoppedCrashing(v, p, rolledBackAt) {
			return p.Problem.Summary
		}
	}
	return ""
}

// hasStoppedCrashing reports whether a problem only remembers the crashes of tasks from before a time.
func hasStoppedCrashing(v *state.View, p *state.Problem, since time.Time) bool {
	s := v.ServiceByName(p.Problem.Object.Name)
	if p.Problem.Kind != notify.ServiceCrashing || s == nil {
		return false
	}
	for t := range v.TasksOfService(s.ID) {
		if t.Status.State == taskstate.Failed && !t.CreatedAt.Before(since) {
			return false
		}
	}
	return true
}

// rollbackFault returns what shows that the restored version of a stack does not work, or "".
func rollbackFault(v *state.View, stack *state.Stack) string {
	if stack.Rollback.RouteFault != "" {
		return stack.Rollback.RouteFault
	}
	isOwn := func(p *state.Problem) bool {
		return p.Problem.Stack == stack.Name && p.CreatedAt.After(stack.Rollback.ChangedAt)
	}
	if cause := outageAfter(v, stack.Since, stack.UpdatedAt.Add(blameTime), isOwn); cause != "" {
		return cause
	}
	if stack.Phase == stackspec.Failed && (stack.Rollback.RestoreFailed || !v.StackStopped(stack.Name)) {
		return "its services have not converged"
	}
	return ""
}

// restoreAdvice continues the fix of a failed deploy.
func restoreAdvice(data query.FailedData) string {
	if len(data.Kept) == 0 {
		return ""
	}
	return fmt.Sprintf(" # to return to %s, run %q", strings.Join(data.Kept, ", "), data.Command)
}

func dataOfLastChange(v *state.View, name string) query.FailedData {
	stack := v.Stack(name)
	if stack == nil {
		return query.FailedData{}
	}
	return query.DataOfStack(v, name, query.LastChangeAt(v, stack))
}
