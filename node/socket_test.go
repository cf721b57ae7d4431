package node

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"
)

func TestTaskRequestsWaitForStartup(t *testing.T) {
	for state, want := range map[swarm.LocalNodeState]time.Duration{
		swarm.LocalNodeStateActive:  0,
		swarm.LocalNodeStatePending: startupWait,
		swarm.LocalNodeStateError:   startupWait,
		swarm.LocalNodeStateLocked:  time.Hour,
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			awaitStartup(t.Context(), func() swarm.LocalNodeState {
				if time.Since(start) < time.Hour {
					return state
				}
				return swarm.LocalNodeStateActive
			})
			if got := time.Since(start); got != want {
				t.Errorf("%s for an hour: waited %s, want %s", state, got, want)
			}
		})
	}
}
