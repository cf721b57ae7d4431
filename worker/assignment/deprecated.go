// Package assignment is the former location of the worker protocol types.
//
// Deprecated: use shoal/api/assignment.
package assignment

import (
	"time"

	"shoal/api/assignment"
	"shoal/internal/taskstate"
)

// Constants of the protocol.
const (
	MessagePostStart = assignment.MessagePostStart
	Path             = assignment.Path
	Protocol         = assignment.Protocol
	Version          = assignment.Version
)

// Types of the protocol.
//
//nolint:revive // each is documented where it is declared
type (
	Data            = assignment.Data
	Down            = assignment.Down
	Endpoint        = assignment.Endpoint
	EndpointNetwork = assignment.EndpointNetwork
	Fabric          = assignment.Fabric
	FabricConfig    = assignment.FabricConfig
	Gone            = assignment.Gone
	Hello           = assignment.Hello
	Known           = assignment.Known
	LocalOptions    = assignment.LocalOptions
	Manager         = assignment.Manager
	Network         = assignment.Network
	Peer            = assignment.Peer
	Pool            = assignment.Pool
	Port            = assignment.Port
	Refused         = assignment.Refused
	Service         = assignment.Service
	ServiceNetwork  = assignment.ServiceNetwork
	Spec            = assignment.Spec
	StatusUpdate    = assignment.StatusUpdate
	Task            = assignment.Task
	TaskNetwork     = assignment.TaskNetwork
	Trust           = assignment.Trust
	Up              = assignment.Up
	Value           = assignment.Value
	Welcome         = assignment.Welcome
)

// NeedsImage calls [assignment.NeedsImage].
func NeedsImage(desired, observed taskstate.State) bool {
	return assignment.NeedsImage(desired, observed)
}

// SumOfPeers calls [assignment.SumOfPeers].
func SumOfPeers(text []byte) string { return assignment.SumOfPeers(text) }

// UntilBeat calls [assignment.UntilBeat].
func UntilBeat(now time.Time, period time.Duration) time.Duration {
	return assignment.UntilBeat(now, period)
}
