package taskstate

import (
	"errors"
	"fmt"
	"io"
	"testing"
)

func TestCause(t *testing.T) {
	const oom = "task: non-zero exit (137): out of memory"
	for _, c := range []struct {
		status Status
		want   Reason
	}{
		{Status{State: New, Message: "waiting for a network address", Err: "network is full"}, ReasonNoAddress},
		{Status{State: Pending, Err: "no suitable node (insufficient CPU on 1 node)"}, ReasonNoNode},
		{Status{State: Pending, Err: "no suitable node (volume data is attached to node h2, which is down)"}, ReasonVolumeAttached},
		{Status{State: Preparing, Err: "volume data: not mounted"}, ReasonVolume},
		{Status{State: Starting, Message: "running post_start commands"}, ReasonPostStart},
		{Status{State: Starting, Message: "waiting for startup probe"}, ReasonProbe},
		{Status{State: Running, NotReady: "readiness probe failed: timed out after 1s"}, ReasonProbeTimeout},
		{Status{State: Running, Message: "stopping the remaining containers", Err: oom}, ReasonOOM},
		{Status{State: Failed, Err: "liveness probe failed: TCP port 80: connection refused"}, ReasonProbeRefused},
		{Status{State: Failed, Err: "starting container failed: no such file or directory"}, ReasonStartFailed},
		{Status{State: Failed, Err: oom}, ReasonOOM},
		// A replacement quotes the error of the previous task.
		{Status{State: New, Err: "restart 1 in 5s: " + oom}, NoReason},
		{Status{State: Pending, Err: "restart 1 in 5s: disk is attached to node h2"}, NoReason},
		{Status{State: Assigned, Err: "restart 1 in 5s: " + oom}, NoReason},
		// A reason that is set wins, even one from a later version.
		{Status{State: Failed, Reason: ReasonError, Err: "post_start command 1: unhealthy"}, ReasonError},
		{Status{State: Failed, Reason: 999, Err: oom}, 999},
	} {
		if got := c.status.Cause(); got != c.want {
			t.Errorf("%+v: reason %d, want %d", c.status, got, c.want)
		}
	}
}

func TestReasonOf(t *testing.T) {
	err := fmt.Errorf("mount: %w", ReasonVolume.Wrap(io.EOF))
	if ReasonOf(err, ReasonError) != ReasonVolume || !errors.Is(err, io.EOF) || err.Error() != "mount: EOF" {
		t.Errorf("%v has reason %d", err, ReasonOf(err, ReasonError))
	}
	if got := ReasonOf(io.EOF, ReasonError); got != ReasonError {
		t.Errorf("a plain error has reason %d", got)
	}
}
