package session

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/core/taskstate"
)

func TestOnlyPassingStatusesWait(t *testing.T) {
	for last, want := range map[taskstate.State]time.Duration{
		taskstate.Preparing: passing, taskstate.Ready: resting, taskstate.Starting: passing, taskstate.Running: 0,
	} {
		synctest.Test(t, func(t *testing.T) {
			q, began := newQueue(), time.Now()
			for _, s := range taskstate.All() {
				if s >= taskstate.Accepted && s <= last {
					q.put("t1", taskstate.Status{State: s})
				}
			}
			<-q.wake
			batch, _ := q.next()
			if took := time.Since(began); took != want || len(batch) != 1 || batch[0].Status.State != last {
				t.Errorf("sent %v after %s, want %s after %s", batch, took, last, want)
			}
		})
	}
}
