package explain

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/internal/taskstate"
	"shoal/manager/orchestrator/depend"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// explainWait says which service a prepared task waits for; false: for none.
func explainWait(v *state.View, t *state.Task, now time.Time, why *finding) bool {
	s := v.Service(t.ServiceID)
	if s == nil || t.Desired != taskstate.Ready || t.Status.State != taskstate.Ready {
		return false
	}
	start := depend.Anew
	if t.Revision != s.Revision {
		start = depend.Again
	}
	for o := range v.TasksOfSlot(t.ServiceID, t.Slot) {
		if o.Revision != t.Revision && o.Desired <= taskstate.Complete && o.Status.State == taskstate.Running && (t.Slot != 0 || o.NodeID == t.NodeID) {
			start = depend.Instead
		}
	}
	wait := depend.Next(v, s, start, time.Time{}, now)
	if wait == nil {
		return false
	}
	if wait.Missing {
		why.Cause = fmt.Sprintf("waiting for service %s, which does not exist", wait.Service)
		why.fix("create service " + wait.Service)
		why.fix("remove the dependency: shoal service update --depends-on-rm " + wait.Service + " " + s.Spec.Name)
		return true
	}
	why.Cause = fmt.Sprintf("waiting for service %s %s", wait.Service, goalText(wait.Condition))
	on := v.ServiceByName(wait.Service)
	if start == depend.Instead && wait.Condition != api.Completed {
		why.Cause += " after its update; the previous task keeps running until then"
	}
	status := query.ServiceStatus(v, on)
	evidence := fmt.Sprintf("service %s: %d of %d running", on.Spec.Name, status.RunningTasks, status.DesiredTasks)
	if query.IsJob(on.Spec.Mode) {
		evidence += fmt.Sprintf(", %d complete", status.CompletedTasks)
	}
	if u := on.UpdateStatus; u != nil && u.State != swarm.UpdateStateCompleted {
		evidence += fmt.Sprintf("; its update is %s: %s", strings.ReplaceAll(string(u.State), "_", " "), u.Message)
	}
	why.Evidence = append(why.Evidence, evidence)
	why.fix("check the dependency: shoal why " + on.Spec.Name)
	return true
}

// goalText is what a condition asks of a service.
func goalText(condition string) string {
	return cmp.Or(map[string]string{
		api.Started: "to start", api.Healthy: "to be healthy", api.Completed: "to complete successfully",
	}[condition], "to be "+condition)
}
