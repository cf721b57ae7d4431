package dispatcher_test

import (
	"testing"
	"time"

	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/manager/task/dispatcher"
	"shoal/raftstore/state/statetest"
)

func (w *worker) fabric() assignment.Known {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.known
}

func TestNodesLearnWhichTasksAnUnreachableNodeKnows(t *testing.T) {
	fabricScenario(t, func(t *testing.T, l *lab, ws []*worker) {
		start := func(id string) {
			l.store.Put(task(id, "n1", onNetwork("ingress"), statetest.Observed(taskstate.Starting)))
			running := dispatcher.Status{NodeID: "n1", TaskID: id, Status: taskstate.Status{State: taskstate.Running}}
			if _, err := l.leading().d.Report(t.Context(), dispatcher.Batch{Statuses: []dispatcher.Status{running}}); err != nil {
				t.Fatal(err)
			}
			settle(2 * time.Second)
		}
		start("before")
		ws[2].stop()
		start("after") // while n3 still counts as ready
		settle(dispatcher.DownAfter)
		k := ws[0].fabric()
		stale, before, after := l.store.View().Node("n3").StaleAfter, k.Endpoints["before"].Since, k.Endpoints["after"].Since
		if before == 0 || stale < before || stale >= after {
			t.Errorf("n3 is stale after %d; the tasks run since %d and %d", stale, before, after)
		}
		returned := l.start("n3", "b", ws[2], stuckAtStart)
		settle(2 * time.Second)
		if got := l.store.View().Node("n3").StaleAfter; got != stale {
			t.Errorf("n3 has applied nothing yet, but is stale after %d, not %d", got, stale)
		}
		returned.stick(false)
		settle(100 * time.Millisecond)
		if got := l.store.View().Node("n3").StaleAfter; got != 0 {
			t.Errorf("n3 has returned, but is stale after %d", got)
		}
	})
}
