package proxy

import (
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/usage"
)

func TestOnlyALongWaitCountsAsStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task, route := &backend{}, &routeOutcomes{}
		watchForStall(task, route).end()
		long := watchForStall(task, route)
		<-time.After(2 * usage.StallTime)
		equal(t, "while it waits", [2]int32{task.stalled.Load(), route.stalled.Load()}, [2]int32{1, 1})
		long.end()
		equal(t, "afterwards", [2]int32{task.stalled.Load(), route.stalled.Load()}, [2]int32{})
	})
}

func TestARequestWaitsForTheReplacementOfALostTask(t *testing.T) {
	s := service("web", application(t, echo), "h")
	s.Tasks = []Task{task("lost")}
	p := start(t, table(s))
	var attempts atomic.Int32
	beforeDial(p, s, func(*backend) error {
		if attempts.Add(1) == 3 {
			s.Tasks = []Task{task("replacement")}
			p.Set(table(s))
		}
		return os.ErrDeadlineExceeded
	})
	equal(t, "status", call(p, "POST http://h/ body").Code, http.StatusOK)
}
