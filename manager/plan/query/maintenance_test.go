package query

import (
	"slices"
	"testing"

	"shoal/api"
	"shoal/api/schedspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestMaintenanceCountsTheOtherVoters(t *testing.T) {
	v := statetest.New(statetest.Node("n1")).View()
	self, up := Peer{NodeID: "n1", Reachable: true}, Peer{Reachable: true}
	for name, c := range map[string]struct {
		peers []Peer
		loses bool
	}{
		"worker":   {[]Peer{up}, false},
		"one":      {[]Peer{self}, true},
		"two":      {[]Peer{self, up}, true},
		"three":    {[]Peer{self, up, up}, false},
		"one down": {[]Peer{self, up, {}, {Reachable: true, Standby: true}}, true},
	} {
		if got := Maintenance(v, v.Node("n1"), c.peers); got.LosesQuorum != c.loses {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestMaintenanceFindsWhatCannotLeave(t *testing.T) {
	service, revision := statetest.Service("db", 3)
	service.Scheduling = &schedspec.Policy{Disruption: &schedspec.Budget{MaxUnavailable: "1"}}
	at := volumespec.Location{ID: "l", NodeID: "n1", Driver: volumespec.Directory}
	v := statetest.New(statetest.Node("n1"), statetest.Node("n2"), service, revision,
		&state.VolumeClaim{Spec: volumespec.Claim{Name: "data", Failover: &volumespec.Failover{}}},
		&state.PersistentVolume{ID: "v", Name: "data", Claimed: true, Location: at},
		statetest.Task("data", "db", 1, "n1", func(t *state.Task) { t.Volumes = []state.TaskVolume{{VolumeID: "v", LocationID: "l"}} }),
		statetest.Task("free", "db", 2, "n1"), statetest.Task("stuck", "db", 3, "n1"),
		statetest.Task("next", "db", 3, "", statetest.Observed(taskstate.Pending), func(t *state.Task) { t.Status.Err = "no room" }),
	).View()
	got := Maintenance(v, v.Node("n1"), nil)
	if len(got.Staying) != 2 || got.Leaving != 1 || got.Staying[0].Budget == "" {
		t.Errorf("tasks: %+v", got)
	}
	if want := []api.MovableVolume{{ID: "v", Ref: "data", Failover: true}}; !slices.Equal(got.Volumes, want) {
		t.Errorf("volumes: %+v", got.Volumes)
	}
}
