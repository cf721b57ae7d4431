package problem

import (
	"fmt"
	"time"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// noticeTime is how long a failed deploy that has left nothing is offered to destinations. They remember it for longer.
const noticeTime = 30 * time.Minute

// failedDeploys reads the failure history, because a rollback may remove all other traces.
func failedDeploys(f facts) (found []condition) {
	for counts := range f.view.FailureCounts() {
		failure := counts.Deploy
		c := condition{key: "deploy/" + counts.Subject, cause: failure.Message, at: failure.At}
		s := f.view.Service(failure.ServiceID)
		switch {
		case failure.At.IsZero():
			continue
		case failure.ServiceID == "" && deploysLaterCommit(f.view, failure.Stack, failure.Revision):
			c = unknown(c.key) // the problem keeps its text, which may be that of a commit in between
		case failure.ServiceID == "":
			c.object = api.ProblemObject{Type: api.ObjectStack, Name: failure.Stack}
			c.stack = failure.Stack
			c.summary = "the deploy of stack " + failure.Stack + " failed"
			if commit := failedCommit(f.view, failure.Stack, failure.Revision); commit != "" {
				c.summary = "the deploy of commit " + commit + " to stack " + failure.Stack + " failed"
			}
			c.fix = "shoal service failures --logs --stack " + failure.Stack
			if failedCommit(f.view, failure.Stack, failure.Revision) != "" {
				c.fix += " # then " + commitAdvice(f.view, failure.Stack)
			} else if f.view.Stack(failure.Stack) != nil && isEmpty(f.view, failure.Stack) {
				c.fix += ` # then deploy again, or run "shoal stack rm ` + failure.Stack + `"`
			}
			c.fix += restoreAdvice(dataOfLastChange(f.view, failure.Stack))
			c.notice = f.view.Stack(failure.Stack) == nil && !isInstalled(f.view, failure.Stack) // nothing is left that could recover
			if c.notice && f.now.Sub(failure.At) > noticeTime {
				continue
			}
		case s == nil:
			continue
		default:
			c.object = serviceObject(s)
			c.stack = stackOf(s)
			c.summary = "the update of service " + s.Spec.Name + " failed"
			c.fix = "shoal service failures --logs " + s.Spec.Name
			if f.view.VerdictOf(s).Is(api.VerdictFailed) {
				c.fix += ` # to undo the update, run "` + query.RollbackCommand(f.view, s) + `"`
			}
			c.fix += restoreAdvice(query.DataOfService(f.view, s))
		}
		found = append(found, c)
	}
	return found
}

// isInstalled is false for a release that is stored only for its volumes or its history.
func isInstalled(v *state.View, name string) bool {
	r := v.Release(name)
	return r != nil && r.Latest().Status != appspec.Uninstalled
}

func isEmpty(v *state.View, stack string) bool {
	for range v.ServicesOfStack(stack) {
		return false
	}
	return true
}

func regressedUpdates(f facts) (found []condition) {
	for s := range activeServices(f.view) {
		if verdict := f.view.VerdictOf(s); verdict.Is(api.VerdictRegressed) {
			found = append(found, condition{
				key: "regressed/" + s.ID, object: serviceObject(s), stack: stackOf(s), variant: variantOf(s, string(verdict.Reason)),
				summary: fmt.Sprintf("revision %d of service %s has gone bad since its update", verdict.Revision, s.Spec.Name),
				cause:   verdict.Message, fix: query.RollbackCommand(f.view, s),
			})
		}
	}
	return found
}

// variantOf combines a reason with the version of a service.
func variantOf(s *state.Service, reason string) string {
	return fmt.Sprint(reason, "/", query.Deref(s.Trial).Revision)
}
