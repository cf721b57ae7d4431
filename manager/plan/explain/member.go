package explain

import (
	"slices"
	"time"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// explainMember reports whether a starting task waits for an init container or a sidecar,
// and explains that.
func explainMember(v *state.View, t *state.Task, now time.Time, why *finding) bool {
	s := t.Status
	if s.Container == "" || s.State != taskstate.Starting {
		return false
	}
	on := "node " + query.HostnameOf(v, t.NodeID)
	why.Cause, why.about = "the main container is running on "+on+" but the task waits for "+s.Message, t
	if query.StatusContainer(v, t).Init {
		why.Cause = "init container " + s.Container + " has not finished on " + on
		if !s.At.IsZero() {
			why.Cause += "; the task has been starting for " + now.Sub(s.At).Round(time.Second).String()
		}
	}
	if s.Err != "" {
		why.Evidence = append(why.Evidence, "error: "+s.Err)
	}
	why.fix("check its logs: " + logsCommand(t))
	lateNode(v, t, why)
	return true
}

// logsCommand shows the logs of the container that a task's status is about.
func logsCommand(t *state.Task) string {
	if t.Status.Container == "" || t.Status.Container[0] == '_' { // the pause container has no log
		return "shoal logs " + t.ID
	}
	return "shoal logs --container " + t.Status.Container + " " + t.ID
}

// statusContainer returns the container that a task's status is about. The main container has no role.
func statusContainer(v *state.View, t *state.Task) (_ runspec.Container, role string) {
	r := query.Deref(v.Revision(t.ServiceID, t.Revision).Effective())
	run, main := query.Deref(r.Run), r.Spec.TaskTemplate
	named := func(c runspec.Container) bool { return c.Name == t.Status.Container }
	if i := slices.IndexFunc(run.InitContainers, named); i >= 0 {
		return run.InitContainers[i], "init container"
	}
	if i := slices.IndexFunc(run.Sidecars, named); i >= 0 {
		return run.Sidecars[i], "sidecar"
	}
	return runspec.Container{Spec: query.Deref(main.ContainerSpec), Limits: query.Deref(main.Resources).Limits}, ""
}
