package taskstate

import (
	"cmp"
	"errors"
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
	ReasonPortClosed     Reason = 18 // a routed or published port has not accepted a connection yet
	ReasonPortTimeout    Reason = 19 // and its time has run out
	ReasonInterrupted    Reason = 20 // the container died with its host or engine
)

// The messages of ReasonPortClosed and ReasonPortTimeout for a route start with these. Docker's API carries only the message.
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
