package explain

import (
	"strings"
	"testing"
	"time"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestWhyShowsProbes(t *testing.T) {
	for _, tc := range []struct {
		status     taskstate.Status
		cause, fix string
	}{
		{taskstate.Status{State: taskstate.Starting, Reason: taskstate.ReasonProbeRefused, Message: "waiting for readiness probe: TCP port 80: connection refused"}, "not ready yet: waiting for readiness probe: TCP port 80: connection refused", "127.0.0.1"},
		{taskstate.Status{State: taskstate.Running, Reason: taskstate.ReasonProbeTimeout, NotReady: "readiness probe failed: timed out after 1s"}, "gets no new connections: readiness probe failed: timed out after 1s", "timeout"},
		{taskstate.Status{State: taskstate.Failed, Reason: taskstate.ReasonProbe, ExitCode: 137, Err: "liveness probe failed: HTTP port 80: status 500"}, "liveness probe failed: HTTP port 80: status 500", "shoal logs t1"},
	} {
		web, revision := statetest.Service("web", 1)
		v := statetest.View(web, revision, statetest.Node("n1"), statetest.Task("t1", "web", 1, "n1", func(t *state.Task) { t.Status = tc.status }))
		why, err := Explainer{}.Why(t.Context(), v, "web", time.Now())
		if err != nil || why.State != "0 of 1 running" || !strings.HasSuffix(why.Cause, tc.cause) || !strings.Contains(why.Fix, tc.fix) {
			t.Errorf("%+v, error %v; want cause %q and fix %q", why, err, tc.cause, tc.fix)
		}
	}
}
