package explain

import (
	"fmt"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/manager/orchestrator/depend"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// explainWait says which service a prepared task waits for; false: for none.
func explainWait(v *state.View, t *state.Task, now time.Time, why *finding) bool {
	wait, start := depend.Of(v, t, now)
	if wait == nil {
		return false
	}
	why.Cause = wait.String()
	if wait.Missing {
		why.fix("create service " + wait.Service)
		why.fix("remove the dependency: shoal service update --depends-on-rm " + wait.Service + " " + v.Service(t.ServiceID).Spec.Name)
		return true
	}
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
