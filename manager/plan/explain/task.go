package explain

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/imagespec"
	"shoal/core/taskstate"
	"shoal/internal/docker/enginerr"
	"shoal/manager/plan/query"
	"shoal/manager/task/orchestrator/restart"
	"shoal/raftstore/state"
)

func explainTask(v *state.View, t *state.Task, now time.Time) finding {
	why := finding{
		Kind: "task", ID: t.ID, Name: query.TaskName(v, t),
		State: t.Status.State.String(), DesiredState: t.Desired.String(),
	}
	on := query.HostnameOf(v, t.NodeID)
	if t.Status.Message != "" {
		why.Evidence = append(why.Evidence, "message: "+t.Status.Message)
	}
	switch {
	case t.Status.State.Terminal():
		explainEnd(v, t, now, &why)
	case t.Desired > taskstate.Complete:
		why.Cause = "stopping: the task was replaced, or the service was scaled down or removed"
		lateNode(v, t, &why)
	case t.Desired == taskstate.Ready && t.StartAfter.After(now) && !unplaceable(t):
		explainDelay(v, t, now, &why)
	case t.Status.State == taskstate.Pending:
		explainPending(v, t, now, &why)
	case t.Status.State == taskstate.New:
		explainNew(v, t, &why)
	case explainLease(v, t, &why):
	case explainStranded(v, t, now, &why):
	case explainGate(v, t, now, &why):
	case explainMember(v, t, now, &why):
	case explainProbe(v, t, &why):
	case explainDriverUpdate(v, t, &why):
	default:
		why.Cause = progress(t, on, now)
		if t.Status.Err != "" {
			why.Evidence = append(why.Evidence, "error: "+t.Status.Err)
		}
		explainDisks(v, t, &why)
		if t.Status.State == taskstate.Running {
			explainPortConflicts(v, t.ServiceID, &why)
		}
		lateNode(v, t, &why)
		if t.Status.State == taskstate.Starting {
			why.about = t
		}
	}
	return why
}

// explainEnd says how a task ended, and what follows.
func explainEnd(v *state.View, t *state.Task, now time.Time, why *finding) {
	cause, fix := ending(v, t)
	why.Cause, why.about = cause, t
	why.fix(fix)
	switch {
	case t.Desired > taskstate.Complete:
		why.Evidence = append(why.Evidence, "this is an old task: it was replaced or its slot was removed")
	case restart.Early(t) && t.StartAfter.After(now):
		why.Cause += "; " + nextTry(v, t, now, t.Restarts.Count+1, why)
	}
}

// progress says what a worker is doing with a task.
func progress(t *state.Task, on string, now time.Time) string {
	since := ""
	if !t.Status.At.IsZero() {
		since = " for " + now.Sub(t.Status.At).Round(time.Second).String()
	}
	switch t.Status.State {
	case taskstate.Assigned:
		return "node " + on + " has not accepted the task yet"
	case taskstate.Accepted, taskstate.Preparing:
		if t.Status.Reason == taskstate.ReasonVolume && len(t.Volumes) > 0 {
			return "node " + on + " cannot mount a volume yet: " + t.Status.Err
		}
		return "node " + on + " has been pulling the image or creating the container" + since
	case taskstate.Ready:
		return "the container is about to start on node " + on
	case taskstate.Starting:
		if t.Status.Reason == taskstate.ReasonPostStart {
			return "the container has been running on node " + on + since + " but its post_start commands have not finished"
		}
		if t.Status.PID == 0 {
			return "node " + on + " has been starting the container" + since
		}
		return "the container has been running on node " + on + since + " but its health check has not passed yet"
	default:
		return "running on node " + on + since
	}
}

// lateNode adds that the task's node is not heard of.
func lateNode(v *state.View, t *state.Task, why *finding) {
	n := v.Node(t.NodeID)
	switch {
	case t.NodeID == "":
	case n == nil:
		why.Evidence = append(why.Evidence, "node "+t.NodeID+" has been removed")
	case n.Status.State != swarm.NodeStateReady:
		why.Evidence = append(why.Evidence, fmt.Sprintf("node %s is %s: %s", query.HostnameOf(v, n.ID), n.Status.State, n.Status.Message))
		why.fix(reviveText(v, n))
	}
}

// explainDelay: the task waits because those before it ended too soon.
func explainDelay(v *state.View, t *state.Task, now time.Time, why *finding) {
	why.Cause = nextTry(v, t, now, t.Restarts.Count, why)
	if t.Restarts.Quick > 1 {
		why.Cause = fmt.Sprintf("crash loop: %d consecutive tasks failed shortly after starting; %s", t.Restarts.Quick, why.Cause)
	}
	if last := predecessor(v, t); last != nil {
		cause, fix := ending(v, last)
		why.Evidence = append(why.Evidence, fmt.Sprintf("previous task %s: %s", last.ID, cause))
		why.fix(fix)
		why.about = last
	}
}

// nextTry is the countdown to the start of t, or of what follows it: the given
// number of the restarts of the slot.
func nextTry(v *state.View, t *state.Task, now time.Time, number uint64, why *finding) string {
	at := t.StartAfter
	why.RetryAt = &at
	wait := max(at.Sub(now).Round(time.Second), time.Second)
	text := fmt.Sprintf("restarting in %s (restart %d", wait, number)
	var policy *swarm.RestartPolicy
	if r := v.Revision(t.ServiceID, t.Revision); r != nil {
		policy = r.Spec.TaskTemplate.RestartPolicy
	}
	if policy != nil && policy.MaxAttempts != nil && *policy.MaxAttempts > 0 {
		text += fmt.Sprintf(" of %d", *policy.MaxAttempts)
		if policy.Window != nil && *policy.Window > 0 {
			text += fmt.Sprintf(" within %s", *policy.Window)
		}
	}
	if policy == nil || policy.Delay == nil || *policy.Delay < restart.MaxDelay {
		text += fmt.Sprintf("; the delay doubles with each quick failure, up to %s", strings.TrimSuffix(restart.MaxDelay.String(), "0s"))
	}
	return text + ")"
}

// predecessor is the task that last ended in t's place.
func predecessor(v *state.View, t *state.Task) (last *state.Task) {
	for o := range v.TasksOfSlot(t.ServiceID, t.Slot) {
		if o.ID == t.ID || !o.Status.State.Terminal() || t.Slot == 0 && o.NodeID != t.NodeID {
			continue
		}
		if last == nil || o.Status.At.After(last.Status.At) {
			last = o
		}
	}
	return last
}

// ending says how a task ended, and what would help if that is known.
func ending(v *state.View, t *state.Task) (cause, fix string) {
	on := query.HostnameOf(v, t.NodeID)
	text := cmp.Or(t.Status.Err, t.Status.Message)
	switch t.Status.State {
	case taskstate.Complete:
		return "exited with code 0 on node " + on, "if the task should keep running, make sure its command stays in the foreground"
	case taskstate.Shutdown:
		return "stopped on node " + on, ""
	case taskstate.Orphaned:
		return "node " + on + " is permanently lost", ""
	case taskstate.Rejected:
		cause = "node " + on + " could not start the task"
	default:
		cause = "failed on node " + on
	}
	if text != "" {
		cause += ": " + text
	}
	// After a probe, a health check or a memory kill, the exit code only shows how the task was stopped.
	switch reason := t.Status.Reason; {
	case reason.Probe():
		return cause, probeRemedy(t)
	case reason == taskstate.ReasonUnhealthy, reason == taskstate.ReasonOOM, reason == taskstate.ReasonProbablyOOM:
		return cause, remedy(v, t, on)
	case reason == taskstate.ReasonInterrupted:
		return cause + ": probably the host or its Docker Engine has restarted", ""
	case reason != taskstate.ReasonExited && t.Status.ExitCode != 0:
		cause += fmt.Sprintf(" (exit code %d)", t.Status.ExitCode)
	}
	if means := meaning(t.Status.ExitCode); means != "" {
		cause += ": " + means
	}
	return cause, remedy(v, t, on)
}

// meaning is what an exit code says by custom: 128 and more are signals.
func meaning(code int) string {
	switch code {
	case 125:
		return "usually means that the container could not be run"
	case 126:
		return "command is not executable"
	case 127:
		return "command not found"
	case 128 + 1:
		return "terminated by SIGHUP"
	case 128 + 2:
		return "interrupted (SIGINT)"
	case 128 + 3:
		return "terminated by SIGQUIT"
	case 128 + 4:
		return "illegal instruction (SIGILL): is the image built for this processor?"
	case 128 + 6:
		return "aborted (SIGABRT)"
	case 128 + 7:
		return "bus error (SIGBUS)"
	case 128 + 8:
		return "arithmetic error (SIGFPE)"
	case 128 + 9:
		return "killed (SIGKILL)"
	case 128 + 11:
		return "segmentation fault (SIGSEGV)"
	case 128 + 13:
		return "broken pipe (SIGPIPE)"
	case 128 + 15:
		return "terminated by SIGTERM"
	}
	return ""
}

// remedy returns the fix for a task's reason, or for the engine's error.
func remedy(v *state.View, t *state.Task, on string) string {
	c, _ := statusContainer(v, t)
	service, image := serviceName(v, t.ServiceID), c.Spec.Image
	switch reason, err := t.Status.Reason, t.Status.Err; {
	case reason == taskstate.ReasonUnhealthy:
		longer := max(time.Minute, 2*query.Deref(c.Spec.Healthcheck).StartPeriod)
		return "check the health check output; if the task needs longer to start: " +
			"shoal service update --health-start-period " + longer.String() + " " + service
	case reason == taskstate.ReasonProbablyOOM:
		return "if dmesg on node " + on + " shows the kill, " + memoryRemedy(v, t, service)
	case reason == taskstate.ReasonOOM:
		return memoryRemedy(v, t, service)
	case reason == taskstate.ReasonRunsAsRoot:
		return "set a numeric user other than 0, or remove x-non-root (runAsNonRoot)"
	case reason == taskstate.ReasonSubpath, enginerr.NoSubpath.Matches(err):
		return "create the subpath in the volume, or remove it from the mount"
	case enginerr.LoginRequired.Matches(err):
		return "run docker login for the registry of " + image + ", then shoal service update --with-registry-auth " + service +
			"; or for the whole cluster, which takes precedence: shoal registry login -u USER " + imagespec.RegistryOf(image)
	case enginerr.NoImage.Matches(err):
		return "check the name and tag of image " + image + " and that node " + on + " can reach its registry"
	case enginerr.VolumeMount.Matches(err):
		return "check the volume's device and driver options on node " + on
	case enginerr.VolumeOwner.Matches(err):
		return "if the volume is on NFS, export it with no_root_squash, or mount it with nocopy (--mount volume-nocopy) " +
			"so that the engine does not copy the image's files and owner into it"
	case enginerr.NoBindSource.Matches(err):
		return "create or copy that file or directory on node " + on + ", or use a volume"
	case enginerr.PortInUse.Matches(err):
		return "free the port on node " + on + ", or publish another one"
	case enginerr.NoExecutable.Matches(err):
		return "check the command: image " + image + " has no such executable"
	}
	return remedyByCode(t, service)
}

func remedyByCode(t *state.Task, service string) string {
	switch t.Status.ExitCode {
	case 0:
		return ""
	case 126, 127:
		return "check the command: the program cannot be run (exit code 126) or is not in the image (127)"
	case 137:
		return "check dmesg on the node for an out-of-memory kill, and docker events for a manual kill; to see the memory limit: shoal service inspect --pretty " + service
	}
	return "check the logs: " + logsCommand(t)
}
