package cli

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/volumespec"
	"shoal/cli/command"
)

func TestDrainWaitsUntilNothingRuns(t *testing.T) {
	f := newCluster(t)
	f.tasks = []swarm.Task{{ID: "t1", Status: swarm.TaskStatus{State: swarm.TaskStateShutdown}}}
	out, stderr, code := f.run(t, "node", "drain", "--wait", "host2")
	if code != 0 || out != "host2\n" {
		t.Fatalf("exit %d: %s%s", code, out, stderr)
	}
	if n := f.nodes["node2xxxxxxxxxxxxxxxxxxxxx"]; n.Spec.Availability != "drain" || n.Spec.Role != "worker" {
		t.Errorf("spec: %+v", n.Spec)
	}
	if got := strings.Join(f.writes(), " "); got != "POST /nodes/node2xxxxxxxxxxxxxxxxxxxxx/update" {
		t.Errorf("sent %s", got)
	}

	f.tasks = append(f.tasks, swarm.Task{ID: "t2", Status: swarm.TaskStatus{State: swarm.TaskStateRunning}})
	_, stderr, code = f.run(t, "node", "drain", "--wait", "--wait-timeout", "300ms", "host2")
	if code != command.CodeTimeout || !strings.Contains(stderr, "host2: 1 tasks left") || !strings.Contains(stderr, "1 tasks are left on node host2 after --wait-timeout 300ms") {
		t.Errorf("with a task that stays: exit %d: %s", code, stderr)
	}
}

func TestDrainWaitsForTheStandbyCopies(t *testing.T) {
	status := func(v api.MovableVolume) api.Maintenance {
		v.Ref = "data"
		return api.Maintenance{Volumes: []api.MovableVolume{v}}
	}
	f := newCluster(t)
	f.tasks = nil
	f.canned = map[string][]any{
		"GET /shoal/v1/volumes": {[]volumespec.Volume{{
			Name: "data", Ref: "data", Node: "host2", Claimed: true, Services: []string{"db"},
			Location: volumespec.Location{Storage: volumespec.Storage{Driver: volumespec.Directory}},
		}}},
		"GET /shoal/v1/volume-claims": {[]volumespec.ClaimStatus{{Name: "data", Failover: &volumespec.Failover{}}}},
		"GET /shoal/v1/nodes/node2xxxxxxxxxxxxxxxxxxxxx/maintenance": {
			status(api.MovableVolume{Refreshing: true}), status(api.MovableVolume{RefreshError: "disk error"}),
		},
	}
	_, stderr, code := f.run(t, "node", "drain", "--wait", "host2")
	for _, want := range []string{"they fail over only if", "refreshing the standby copy of volume data", "wait for node host2: disk error"} {
		if code != 0 || !strings.Contains(stderr, want) {
			t.Errorf("exit %d without %q: %s", code, want, stderr)
		}
	}
}
