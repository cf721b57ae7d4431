package worker

import (
	"shoal/worker/executor"
	"shoal/worker/network"
)

// An engine does not need Stats.
var _ Engine = (interface {
	executor.Engine
	network.Engine
})(nil)
