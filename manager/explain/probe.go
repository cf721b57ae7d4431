package explain

import (
	"strings"

	"shoal/api/assignment"
	"shoal/internal/taskstate"
	"shoal/manager/query"
	"shoal/raftstore/state"
)

// explainProbe reports whether a probe keeps traffic away from a task, and explains that.
func explainProbe(v *state.View, t *state.Task, why *finding) bool {
	running := "the container is running on node " + query.HostnameOf(v, t.NodeID)
	var reason string
	switch s := t.Status; {
	case s.State == taskstate.Running && s.NotReady != "":
		reason = s.NotReady
		why.State, why.Cause = "running, not ready", running+" but gets no new connections: "+reason
	case s.State == taskstate.Starting && strings.Contains(s.Message, assignment.MessageProbe) && strings.Contains(s.Message, " probe"):
		reason = s.Message
		why.Cause = running + " but is not ready yet: " + reason
	default:
		return false
	}
	why.about = t
	why.fix(probeRemedy(t, reason))
	lateNode(v, t, why)
	return true
}

// failedProbe reports whether a task was stopped because of a probe.
func failedProbe(t *state.Task) bool { return strings.Contains(t.Status.Err, " probe failed: ") }

func probeRemedy(t *state.Task, reason string) string {
	logs := "check the logs: " + logsCommand(t)
	switch {
	case strings.Contains(reason, "connection refused"):
		return "check the probe's port, and that the program listens on all addresses and not only on 127.0.0.1; " +
			"if it needs longer to start, add a startup probe or raise its failure_threshold"
	case strings.Contains(reason, "timed out"):
		return "raise the probe's timeout, or " + logs
	case strings.Contains(reason, "command not found"):
		return "check the probe's command; an http, tcp or grpc probe needs no program in the image"
	}
	return logs
}

// explainEndpoints adds the nodes whose containers cannot use the endpoints of a service.
func explainEndpoints(v *state.View, s *state.Service, why *finding) {
	if len(s.Endpoints) == 0 {
		return
	}
	if old := strings.Join(query.NodesWithoutEndpoints(v), ", "); old != "" {
		why.Evidence = append(why.Evidence, "the service's endpoints do not work for containers on "+old)
		why.fix("upgrade shoal on " + old)
	}
}
