package proxy

import (
	"sync/atomic"
	"time"

	"shoal/api/usage"
)

// stallWatch counts a request as stalled while it waits long for its response. Other counts
// miss a request whose task hangs and whose client never gives up.
type stallWatch struct {
	timer *time.Timer
	task  *backend
	route *routeOutcomes
}

func watchForStall(task *backend, route *routeOutcomes) stallWatch {
	timer := time.AfterFunc(usage.StallTime, func() {
		task.stalled.Add(1)
		route.stalled.Add(1)
	})
	return stallWatch{timer: timer, task: task, route: route}
}

func (w stallWatch) end() {
	if wasCounted := !w.timer.Stop(); wasCounted {
		w.task.stalled.Add(-1)
		w.route.stalled.Add(-1)
	}
}

// loadStalled hides that a request can end just before its timer has counted it.
func loadStalled(count *atomic.Int32) uint64 { return uint64(max(count.Load(), 0)) }
