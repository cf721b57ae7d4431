package worker

import (
	"shoal/worker/executor"
	"shoal/worker/network"
)

// An engine that was written for the first release has no Stats.
var _ Engine = (interface {
	executor.Engine
	network.Engine
})(nil)
