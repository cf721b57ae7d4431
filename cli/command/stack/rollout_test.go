package stack

import (
	"errors"
	"testing"
	"time"

	"shoal/api/rollout"
	"shoal/api/stackspec"
	"shoal/cli/command"
)

func TestOnlyStartingTasksCountsAgainstTheTimeout(t *testing.T) {
	for phase, timesOut := range map[rollout.Phase]bool{rollout.Holding: false, rollout.Waiting: false, rollout.Starting: true} {
		now := time.Now()
		p := stackProgress{revision: 2, timeout: time.Minute, began: now}
		s := stackspec.Stack{Revision: 2, Phase: stackspec.Deploying, Services: []stackspec.Progress{{Rollout: &rollout.Status{Phase: phase}}}}
		var err error
		for range 100 {
			now = now.Add(time.Second)
			err = p.step(stackSight{stack: s}, now).Err
		}
		if (err != nil) != timesOut {
			t.Errorf("%s: %v", phase, err)
		}
		err = p.step(stackSight{stack: stackspec.Stack{Revision: 3, Phase: stackspec.RolledBack}}, now).Err
		if _, hasCode := errors.AsType[*command.ExitError](err); err == nil || hasCode != timesOut {
			t.Errorf("rolled back while %s: %#v", phase, err)
		}
	}
}
