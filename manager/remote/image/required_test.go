package image

import (
	"slices"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestRequiredSendsCredentialsOnlyToTheirRegistry(t *testing.T) {
	container := func(image, pull string) runspec.Container {
		return runspec.Container{Spec: swarm.ContainerSpec{Image: image}, Pull: pull}
	}
	_, r := statetest.Service("db", 1)
	r.Spec.TaskTemplate.ContainerSpec.Image = "reg.example/db:1@" + testID
	r.RegistryAuth = "auth"
	r.Run = &runspec.Spec{
		InitContainers: []runspec.Container{container("reg.example/db:1", ""), container("reg.example/init", runspec.PullAlways)},
		Sidecars:       []runspec.Container{container("other.example/side", runspec.PullNever)},
	}
	want := []assignment.Prepull{
		{Service: "db", Image: "reg.example/db:1@" + testID, Auth: "auth", Policy: runspec.PullMissing},
		{Service: "db", Image: "reg.example/init", Auth: "auth", Policy: runspec.PullMissing},
		{Service: "db", Image: "other.example/side", Policy: runspec.PullNever},
	}
	if got := Required(r); !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestBuiltImageFollowsTheData(t *testing.T) {
	service, revision := statetest.Service("db", 1, func(s *swarm.ServiceSpec) {
		s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "data", Target: "/data"}}
	})
	revision.Run = &runspec.Spec{ImageID: testID}
	v := statetest.View(service, revision,
		&state.VolumeClaim{Spec: volumespec.Claim{Name: "data", Failover: &volumespec.Failover{}}},
		&state.PersistentVolume{ID: "v", Name: "data", Claimed: true, Operation: "move"},
		&state.VolumeSnapshot{ID: "s", VolumeID: "v", Standby: true, Location: volumespec.Location{NodeID: "standby"}},
		&state.VolumeSnapshot{ID: "t", VolumeID: "v", Location: volumespec.Location{NodeID: "snapshot"}},
		&state.VolumeOperation{ID: "move", Parts: []state.VolumePart{{VolumeID: "v", To: volumespec.Location{NodeID: "target"}}}},
	)
	for nodeID, want := range map[string]bool{"standby": true, "target": true, "snapshot": false} {
		if needs(v, nodeID, testID) != want || needs(v, nodeID, "sha256:other") {
			t.Errorf("node %s: want %t, and no other image", nodeID, want)
		}
	}
}

func TestOnlyAManagerGetsImagesThatItDoesNotRun(t *testing.T) {
	manager := statetest.Node("manager", func(n *state.Node) { n.Spec.Role = swarm.NodeRoleManager })
	worker := statetest.Node("worker", func(n *state.Node) { n.Spec.Role = swarm.NodeRoleWorker })
	during := statetest.View(manager, worker, &state.VolumeOperation{ID: "backup", Repository: &volumespec.Repository{Name: "offsite"}})
	if !needs(during, "manager", testID) || !needs(statetest.View(manager), "manager", testID) {
		t.Error("the manager was refused the image of a backup, or the second copy of a build")
	}
	if needs(during, "worker", testID) {
		t.Error("the image went to a worker")
	}
}
