package manager

import (
	"bytes"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/gitspec"
	"shoal/api/notify"
	"shoal/api/volumespec"
	"shoal/manager/controller/ca"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestTrialKeepsNothingThatLeadsToTheLivingCluster(t *testing.T) {
	living, err := ca.NewCluster(t.Context(), ca.Founding{}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	living.FeatureLevel = state.Level
	living.Routing.FloatingAddr = netip.MustParseAddr("192.0.2.9")
	withoutNetwork := func(s *swarm.ServiceSpec) {
		s.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "none"}}
	}
	web, webRevision := statetest.Service("web", 1, withoutNetwork)
	files, filesRevision := statetest.Service("files", 1, withoutNetwork, func(s *swarm.ServiceSpec) {
		s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "photos", Target: "/data"}}
	})
	draft := state.NewDraft(statetest.View(
		living, web, webRevision, files, filesRevision, statetest.Node("h1", func(n *state.Node) { n.Addr = "192.0.2.1:2377" }),
		&state.VolumeClass{Spec: volumespec.Class{Name: "nfs", Driver: volumespec.Shared}},
		&state.VolumeClaim{ID: "claim", Spec: volumespec.Claim{Name: "photos", Class: "nfs"}},
		&state.PersistentVolume{ID: "volume", Name: "photos", Location: volumespec.Location{ID: "location", Driver: volumespec.Shared}},
		&state.Destination{Spec: notify.Spec{Name: "ops"}}, &state.GitSource{Spec: gitspec.Spec{Stack: "shop"}},
	))
	if err := PlanTrial(t.Context(), draft, time.Now()); err != nil {
		t.Fatal(err)
	}

	v := draft.View()
	trial := v.Cluster()
	_, hasClass := v.VolumeClass("nfs")
	for what, isKept := range map[string]bool{
		"root":             bytes.Equal(trial.RootCert, living.RootCert),
		"gossip key":       bytes.Equal(trial.GossipKeys[0], living.GossipKeys[0]),
		"floating address": trial.Routing.FloatingAddr.IsValid(),
		"node's address":   v.Node("h1").Addr != "",
		"shared storage":   hasClass || v.VolumeClaim("photos") != nil || v.PersistentVolume("volume") != nil || v.Service("files") != nil,
		"destination":      len(slices.Collect(v.Destinations())) > 0,
		"Git source":       v.GitSource("shop") != nil,
	} {
		if isKept {
			t.Errorf("the trial has the %s", what)
		}
	}
	if trial.ID != living.ID || v.Service("web") == nil || len(trial.TrialRebuild.LeftOut) != 1 {
		t.Errorf("the trial has the ID %s, and leaves out %q", trial.ID, trial.TrialRebuild.LeftOut)
	}
}
