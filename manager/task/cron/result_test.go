package cron

import (
	"testing"
	"time"

	"shoal/raftstore/state"

	"github.com/docker/docker/api/types/swarm"
)

func TestSharedRetriesCountAllTasks(t *testing.T) {
	for options, want := range map[string]string{
		"retries=2": "running", "retries=2; shared_retries=true": "failed", "retries=3; shared_retries=true": "running",
	} {
		c := newCluster(t, state.Level)
		c.apply(c.create("@hourly; "+options, func(s *swarm.ServiceSpec) {
			s.Mode.ReplicatedJob = &swarm.ReplicatedJob{MaxConcurrent: new(uint64(3)), TotalCompletions: new(uint64(3))}
		}))
		c.settle()
		c.pass(time.Hour)
		c.exit(1)
		c.want(want, 0)
	}
}
