package taskstate

import (
	"cmp"
	"errors"
	"strings"
)

// Reason is why a task waits, is not ready or has ended. Whoever writes the text of a
// status sets it, and decisions use it instead of that text.
type Reason uint16

// The numbers are stored and sent between versions: never reuse one.
const (
	NoReason             Reason = 0
	ReasonError          Reason = 1 // an error on the worker without a more specific reason
	ReasonNoAddress      Reason = 2 // the allocator lacks an address or a port
	ReasonNoNode         Reason = 3
	ReasonVolumeAttached Reason = 4 // another node could run it once shared storage is released
	ReasonVolume         Reason = 5 // the worker cannot provide a volume
	ReasonSubpath        Reason = 6
	ReasonRunsAsRoot     Reason = 7
	ReasonStartFailed    Reason = 8 // the engine could not start the container
	ReasonPostStart      Reason = 9 // post_start commands are running
	ReasonExited         Reason = 10
	ReasonUnhealthy      Reason = 11
	ReasonOOM            Reason = 12
	ReasonProbablyOOM    Reason = 13
	ReasonProbe          Reason = 14 // a probe has not passed, without a more specific reason
	ReasonProbeRefused   Reason = 15
	ReasonProbeTimeout   Reason = 16
	ReasonProbeCommand   Reason = 17 // its command cannot be run
	ReasonPortClosed     Reason = 18 // the port of a route has not accepted a connection yet
	ReasonPortTimeout    Reason = 19 // and its time has run out
	ReasonInterrupted    Reason = 20 // the container died with its host or engine
)

// The messages of ReasonPortClosed and ReasonPortTimeout start with these. Docker's API carries only the message.
const (
	MessagePortClosed  = "waiting for route port "
	MessagePortTimeout = "no connection to route port "
)

// Port reports whether the port of a route is the reason.
func (r Reason) Port() bool { return r == ReasonPortClosed || r == ReasonPortTimeout }

// Probe reports whether a probe is the reason.
func (r Reason) Probe() bool { return r >= ReasonProbe && r <= ReasonProbeCommand }

// Wrap returns err with the reason attached. Its text stays the same.
func (r Reason) Wrap(err error) error { return reasonError{err, r} }

type reasonError struct {
	error
	reason Reason
}

func (e reasonError) Unwrap() error { return e.error }

// ReasonOf returns the reason that Wrap attached to err, or else fallback.
func ReasonOf(err error, fallback Reason) Reason {
	e, _ := errors.AsType[reasonError](err)
	return cmp.Or(e.reason, fallback)
}

// Cause returns the reason of a status, whichever version wrote it.
func (s *Status) Cause() Reason { return s.Classified().Reason }

// Classified returns the status with Reason and Stopping filled in from its text, if it comes
// from an older node or was stored below feature level 3. No other function reads that text.
func (s *Status) Classified() Status {
	out := *s
	if s.Reason != NoReason || s.Stopping {
		return out
	}
	match := func(text, phrase string, r Reason) {
		if out.Reason == NoReason && strings.Contains(text, phrase) {
			out.Reason = r
		}
	}
	probe := func(text string) {
		match(text, "connection refused", ReasonProbeRefused)
		match(text, "timed out", ReasonProbeTimeout)
		match(text, "command not found", ReasonProbeCommand)
		match(text, " probe", ReasonProbe)
	}
	out.Stopping = s.Message == "stopping the remaining containers" && !s.State.Terminal()
	switch ended := s.State.Terminal() || out.Stopping; {
	case ended && strings.Contains(s.Err, " probe failed: "):
		probe(s.Err)
	case ended:
		match(s.Err, "must not run as root", ReasonRunsAsRoot)
		match(s.Err, ": subpath ", ReasonSubpath)
		match(s.Err, "starting container failed", ReasonStartFailed)
		match(s.Err, "unhealthy", ReasonUnhealthy)
		match(s.Err, "probably out of memory", ReasonProbablyOOM)
		match(s.Err, "out of memory", ReasonOOM)
		match(s.Err, "non-zero exit", ReasonExited)
	case strings.HasPrefix(s.Message, MessagePortClosed):
		out.Reason = ReasonPortClosed
	case strings.HasPrefix(s.Message, MessagePortTimeout):
		out.Reason = ReasonPortTimeout
	case s.State == New:
		match(s.Message, "waiting for a network address", ReasonNoAddress)
	case s.State == Pending && strings.HasPrefix(s.Err, "no suitable node"): // else it is about the previous task
		match(s.Err, " is attached to node ", ReasonVolumeAttached)
		out.Reason = cmp.Or(out.Reason, ReasonNoNode)
	case s.State == Accepted, s.State == Preparing:
		match(s.Err, "volume ", ReasonVolume)
	case s.State == Starting && strings.Contains(s.Message, "waiting for "):
		probe(s.Message)
	case s.State == Starting:
		match(s.Message, "running post_start commands", ReasonPostStart)
	case s.State == Running:
		probe(s.NotReady)
		match(s.NotReady, "the health check passed", ReasonUnhealthy)
	}
	return out
}
