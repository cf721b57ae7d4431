package migrate

import (
	"cmp"
	"strings"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
)

// taskReasons stores the reasons that only the text of a status has.
func taskReasons(v *state.View) (changes []state.Change) {
	for t := range v.Tasks() {
		status := classified(t.Status)
		if status.Reason == t.Status.Reason && status.Stopping == t.Status.Stopping {
			continue
		}
		next := *t
		next.Status = status
		changes = append(changes, state.Put(&next))
	}
	return changes
}

// classified returns a status of version 0.2.0 or earlier with Reason and Stopping filled in from its text.
func classified(s taskstate.Status) taskstate.Status {
	out := s
	if s.Reason != taskstate.NoReason || s.Stopping {
		return out
	}
	match := func(text, phrase string, r taskstate.Reason) {
		if out.Reason == taskstate.NoReason && strings.Contains(text, phrase) {
			out.Reason = r
		}
	}
	probe := func(text string) {
		match(text, "connection refused", taskstate.ReasonProbeRefused)
		match(text, "timed out", taskstate.ReasonProbeTimeout)
		match(text, "command not found", taskstate.ReasonProbeCommand)
		match(text, " probe", taskstate.ReasonProbe)
	}
	out.Stopping = s.Message == "stopping the remaining containers" && !s.State.Terminal()
	switch ended := s.State.Terminal() || out.Stopping; {
	case ended && strings.Contains(s.Err, " probe failed: "):
		probe(s.Err)
	case ended:
		match(s.Err, "must not run as root", taskstate.ReasonRunsAsRoot)
		match(s.Err, ": subpath ", taskstate.ReasonSubpath)
		match(s.Err, "starting container failed", taskstate.ReasonStartFailed)
		match(s.Err, "unhealthy", taskstate.ReasonUnhealthy)
		match(s.Err, "probably out of memory", taskstate.ReasonProbablyOOM)
		match(s.Err, "out of memory", taskstate.ReasonOOM)
		match(s.Err, "non-zero exit", taskstate.ReasonExited)
	case strings.HasPrefix(s.Message, taskstate.MessagePortClosed):
		out.Reason = taskstate.ReasonPortClosed
	case strings.HasPrefix(s.Message, taskstate.MessagePortTimeout):
		out.Reason = taskstate.ReasonPortTimeout
	case s.State == taskstate.New:
		match(s.Message, "waiting for a network address", taskstate.ReasonNoAddress)
	case s.State == taskstate.Pending && strings.HasPrefix(s.Err, "no suitable node"): // else it is about the previous task
		match(s.Err, " is attached to node ", taskstate.ReasonVolumeAttached)
		out.Reason = cmp.Or(out.Reason, taskstate.ReasonNoNode)
	case s.State == taskstate.Accepted, s.State == taskstate.Preparing:
		match(s.Err, "volume ", taskstate.ReasonVolume)
	case s.State == taskstate.Starting && strings.Contains(s.Message, "waiting for "):
		probe(s.Message)
	case s.State == taskstate.Starting:
		match(s.Message, "running post_start commands", taskstate.ReasonPostStart)
	case s.State == taskstate.Running:
		probe(s.NotReady)
		match(s.NotReady, "the health check passed", taskstate.ReasonUnhealthy)
	}
	return out
}
