package control

import (
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/jobspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestAManualJobNeedsAFinalizedCluster(t *testing.T) {
	job := &state.Service{Job: &jobspec.Policy{Cron: []string{jobspec.Manual}}}
	job.Spec.Mode.ReplicatedJob = &swarm.ReplicatedJob{}
	for _, cluster := range []*state.Cluster{{FeatureLevel: 5}, {FeatureLevel: 6}} {
		err := CheckJob(statetest.New(cluster).View(), nil, job)
		if isAccepted := err == nil; isAccepted != (cluster.FeatureLevel == 6) {
			t.Errorf("level %d: got %v", cluster.FeatureLevel, err)
		}
	}
}
