package explain

import (
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// explainProbe reports whether a probe or a closed port keeps traffic away from a task, and explains that.
func explainProbe(v *state.View, t *state.Task, why *finding) bool {
	running := "the container is running on node " + query.HostnameOf(v, t.NodeID)
	switch s := t.Status; {
	case s.State == taskstate.Running && s.NotReady != "":
		why.State, why.Cause = "running, not ready", running+" but gets no new connections: "+s.NotReady
	case s.State == taskstate.Starting && s.Reason.Probe() && !s.Stopping:
		why.Cause = running + " but is not ready yet: " + s.Message
	case s.Reason.Port() && s.State == taskstate.Starting:
		why.Cause = running + " but is not ready yet: " + s.Message
	case s.Reason.Port() && s.State == taskstate.Running:
		why.Cause = running + " but does not serve all of its routes: " + s.Message
	default:
		return false
	}
	why.about = t
	why.fix(probeRemedy(t))
	lateNode(v, t, why)
	return true
}

func probeRemedy(t *state.Task) string {
	logs := "check the logs: " + logsCommand(t)
	if t.Status.Response != 0 {
		return "if that response is intended, set the route option port_check to off; otherwise " + logs
	}
	switch t.Status.Reason {
	case taskstate.ReasonProbeRefused:
		return "check the probe's port, and that the program listens on all addresses and not only on 127.0.0.1; " +
			"if it needs longer to start, add a startup probe or raise its failure_threshold"
	case taskstate.ReasonPortClosed, taskstate.ReasonPortTimeout:
		return "check the port, that the program listens on 0.0.0.0, and that no network policy blocks the proxies; " + logs
	case taskstate.ReasonProbeTimeout:
		return "raise the probe's timeout, or " + logs
	case taskstate.ReasonProbeCommand:
		return "check the probe's command; an http, tcp or grpc probe needs no program in the image"
	default:
		return logs
	}
}
