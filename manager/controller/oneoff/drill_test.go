package oneoff

import (
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/core/assignment"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestDrillCanAffectNothingElse(t *testing.T) {
	parent, revision := statetest.Service("db", 2, func(s *swarm.ServiceSpec) {
		s.Labels = map[string]string{"shoal.route": "db.test:80", assignment.SocketLabel: "true"}
		s.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 5432, PublishedPort: 5432}}}
		s.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "host"}}
		s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{
			{Type: mount.TypeVolume, Source: "data-{{.Task.Slot}}", Target: "/data"},
			{Type: mount.TypeVolume, Source: "cache", Target: "/cache"},
			{Type: mount.TypeVolume, Source: "settings", Target: "/settings", ReadOnly: true},
			{Type: mount.TypeBind, Source: "/srv/archive", Target: "/archive"},
			{Type: mount.TypeBind, Source: "/var/run/docker.sock", Target: "/docker.sock", ReadOnly: true},
		}
	})
	store := statetest.New(&state.Cluster{FeatureLevel: state.Level}, parent, revision)
	drill := Drill{ID: "op", ServiceID: "temporary", NodeID: "n2", Slot: 2, Scratch: map[string]string{"data-2": "verify-1"}}
	changes, err := PlanDrill(store.View(), parent, drill, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	store.Apply(changes...)

	s := store.View().Service("temporary")
	want := []mount.Mount{
		{Type: mount.TypeVolume, Source: "verify-1", Target: "/data", VolumeOptions: &mount.VolumeOptions{}},
		{Type: mount.TypeVolume, Target: "/cache"},
		{Type: mount.TypeVolume, Source: "settings", Target: "/settings", ReadOnly: true},
		{Type: mount.TypeBind, Source: "/srv/archive", Target: "/archive", ReadOnly: true},
	}
	if diff := cmp.Diff(want, s.Spec.TaskTemplate.ContainerSpec.Mounts); diff != "" {
		t.Errorf("mounts (-want +got):\n%s", diff)
	}
	networks := s.Spec.TaskTemplate.Networks
	isConnected := len(networks) != 1 || networks[0].Target != "none" || len(s.Spec.EndpointSpec.Ports) > 0 || len(s.ActiveRoutes) > 0
	if isConnected || s.Spec.Labels[assignment.SocketLabel] != "" {
		t.Errorf("it can be reached, or reach others: %+v", s.Spec)
	}
	if got := s.Spec.TaskTemplate.Placement.Constraints; !slices.Equal(got, []string{"node.id==n2"}) {
		t.Errorf("constraints: %q", got)
	}
}
