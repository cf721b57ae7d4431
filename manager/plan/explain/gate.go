package explain

import (
	"cmp"
	"fmt"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator"
	"shoal/manager/task/orchestrator/depend"
	"shoal/raftstore/state"
)

// explainGate words the reason of the orchestrator's gate that holds a task back, and reports whether it did.
func explainGate(v *state.View, t *state.Task, now time.Time, why *finding) bool {
	switch wait := orchestrator.WaitOf(v, t, now); {
	case wait.Reason == orchestrator.WaitOrdinal && v.NodeGone(wait.Task.NodeID):
		explainDownOrdinal(v, t, v.Node(wait.Task.NodeID), why)
	case t.Desired != taskstate.Ready || t.Status.State != taskstate.Ready:
		return false // its node is still working on it
	case wait.Reason == orchestrator.WaitBudget:
		why.Cause = "the disruption budget keeps the previous task running: " + wait.Budget.String()
		budgetFixes(v.Service(t.ServiceID), *wait.Budget, why)
	case wait.Reason == orchestrator.WaitDependency:
		explainDependency(v, t, wait.Dependency, why)
	case wait.Reason == orchestrator.WaitRecreate:
		why.Cause = "ready, waiting for all outdated tasks to stop, such as " + query.TaskName(v, wait.Task)
	case wait.Reason == orchestrator.WaitRestore:
		why.Cause = "ready, waiting for the data of the stack to be restored"
		why.fix("shoal volume operation ls")
	case wait.Reason == orchestrator.WaitSnapshot:
		why.Cause = "ready, " + cmp.Or(query.SnapshotWait(v, v.Service(t.ServiceID)), "waiting for the snapshot before the change, whose volume is busy")
		why.fix("shoal volume operation ls")
	case wait.Reason == orchestrator.WaitBaseline:
		why.Cause = "ready, waiting for the deploy to measure the old version"
	case wait.Reason == orchestrator.WaitClient:
		why.Cause = `ready, waiting for "shoal run" to attach`
	default:
		why.Cause = "ready, waiting for the previous task to stop"
	}
	return true
}

func explainDownOrdinal(v *state.View, t *state.Task, n *state.Node, why *finding) {
	why.Cause = fmt.Sprintf("ordinal %d waits because its previous task may still be running on node %s, which is down",
		t.Slot-1, query.HostnameOf(v, n.ID))
	why.fix(reviveText(v, n))
	if rejoined(v, n) == nil {
		why.fix(query.NodeRemovalCommand(v, n) + " # only after making sure that the host is switched off")
	}
}

func explainDependency(v *state.View, t *state.Task, wait *depend.Wait, why *finding) {
	why.Cause = wait.String()
	if wait.Missing {
		why.fix("create service " + wait.Service)
		why.fix("remove the dependency: shoal service update --depends-on-rm " + wait.Service + " " + v.Service(t.ServiceID).Spec.Name)
		return
	}
	on := v.ServiceByName(wait.Service)
	if wait.Start == depend.Instead && wait.Condition != api.Completed {
		why.Cause += " after its update; the previous task keeps running until then"
	}
	status := query.ServiceStatus(v, on)
	evidence := fmt.Sprintf("service %s: %d of %d running", on.Spec.Name, status.RunningTasks, status.DesiredTasks)
	if query.IsJob(on.Spec.Mode) {
		evidence += fmt.Sprintf(", %d complete", status.CompletedTasks)
	}
	if u := on.UpdateStatus; u != nil && u.State != swarm.UpdateStateCompleted {
		evidence += "; its update " + updateText(u)
	}
	why.Evidence = append(why.Evidence, evidence)
	why.fix("check the dependency: shoal why " + on.Spec.Name)
}
