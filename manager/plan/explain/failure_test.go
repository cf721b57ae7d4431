package explain

import (
	"errors"
	"slices"
	"testing"
	"time"

	"shoal/manager/controller"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestWhyShowsControllerFailures(t *testing.T) {
	web, revision := statetest.Service("web", 1)
	v := statetest.View(web, revision, statetest.Node("n1"), statetest.Task("t1", "web", 1, "n1"))
	e := Explainer{Failures: func() []controller.Failure {
		return []controller.Failure{
			{Controller: "orchestrator", Object: controller.Object{Kind: state.KindService, ID: "other"}, Err: errors.New("unrelated")},
			{Controller: "scheduler", Object: controller.Object{Kind: state.KindTask, ID: "t1"}, Err: errors.New("rejected"), Attempts: 2},
		}
	}}
	for _, ref := range []string{"web", "t1"} {
		why, err := e.Why(t.Context(), v, ref, time.Now())
		if want := "the scheduler controller cannot reconcile task t1 (attempt 2): rejected"; err != nil || slices.Index(why.Evidence, want) != 0 {
			t.Errorf("why %s: evidence %q, error %v; want %q first", ref, why.Evidence, err, want)
		}
	}
}
