package update

import (
	"testing"
	"time"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestADriverWaitsOnlyForTheTasksOfItsOwnDisks(t *testing.T) {
	for name, c := range map[string]struct {
		volumes []state.TaskVolume
		want    bool
	}{
		"on this disk":    {[]state.TaskVolume{{VolumeID: "logs"}, {VolumeID: "data.1"}}, true},
		"not placed yet":  {nil, true},
		"another replica": {[]state.TaskVolume{{VolumeID: "data.2"}}, false},
	} {
		s, revision := statetest.Service("db", 2)
		task := statetest.Task("t1", "db", 1, "n1", statetest.Observed(taskstate.Preparing))
		task.Volumes = c.volumes
		if got := hasUnreadyTask(statetest.New(s, revision, task).View(), s, "data.1", time.Time{}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
