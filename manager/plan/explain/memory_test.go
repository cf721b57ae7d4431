package explain

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestRemedyNamesWhatFailed(t *testing.T) {
	const oom = "non-zero exit (137): out of memory"
	const data, denied = "/var/lib/docker/volumes/files/_data", ": operation not permitted"
	service, revision := statetest.Service("web", 1)
	revision.Run = &runspec.Spec{
		InitContainers: []runspec.Container{{Name: "seed", Limits: &swarm.Limit{MemoryBytes: 8 << 20}}},
		Sidecars:       []runspec.Container{{Name: "side", Limits: &swarm.Limit{MemoryBytes: 20 << 20}}, {Name: "free"}},
	}
	for want, status := range map[string]taskstate.Status{
		"sidecar side exceeded its memory limit of 20":       {Container: "side", Err: "sidecar side: " + oom, Reason: taskstate.ReasonOOM},
		"init container seed exceeded its memory limit of 8": {Container: "seed", Err: "init container seed: " + oom, Reason: taskstate.ReasonOOM},
		"sidecar free has no limit":                          {Container: "free", Err: "sidecar free: " + oom, Reason: taskstate.ReasonOOM},
		"the task has no limit":                              {Err: "task: " + oom, Reason: taskstate.ReasonOOM},
		"if dmesg on node n1 shows the kill, sidecar side exceeded": {
			Container: "side", Err: "sidecar side: non-zero exit (137): probably out of memory", Reason: taskstate.ReasonProbablyOOM,
		},
		"no_root_squash":            {Err: "failed to copy file info for " + data + ": failed to chown " + data + ": lchown " + data + denied},
		"nocopy":                    {Err: "failed to populate volume: chmod " + data + denied},
		"check the volume's device": {Err: "failed to mount local volume: mount /srv/data: no such file or directory"},
	} {
		status.State = taskstate.Failed
		task := statetest.Task("t1", "web", 1, "n1", func(t *state.Task) { t.Status = status })
		if got := remedy(statetest.View(service, revision), task, "n1"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
