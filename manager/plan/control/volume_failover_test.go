package control_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/schedspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/control"
	"shoal/manager/plan/validate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func withManagers(count int) *statetest.Store {
	cluster := &state.Cluster{FeatureLevel: state.Level}
	cluster.ID = "cluster"
	store := statetest.New(cluster)
	for i := range count {
		store.Put(statetest.Node(fmt.Sprint("m", i), func(n *state.Node) { n.Spec.Role = swarm.NodeRoleManager }))
	}
	return store
}

func failoverClaim() volumespec.Claim {
	return volumespec.Claim{
		Name: "data", Access: volumespec.SingleWriter,
		Standby: &volumespec.Standby{Every: time.Minute}, Failover: &volumespec.Failover{MaxLoss: 150 * time.Second},
	}
}

func TestFailoverSettings(t *testing.T) {
	for want, edit := range map[string]func(*volumespec.Claim){
		"<nil>":                      func(*volumespec.Claim) {},
		"requires a standby":         func(c *volumespec.Claim) { c.Standby = nil },
		"on_node_loss":               func(c *volumespec.Claim) { c.OnNodeLoss = volumespec.Empty },
		"failover.after 14s":         func(c *volumespec.Claim) { c.Failover.After = 14 * time.Second },
		"failover.after 1h":          func(c *volumespec.Claim) { c.Failover.After = time.Hour },
		"max_loss to at least 2m30s": func(c *volumespec.Claim) { c.Failover.MaxLoss = 0 },
		"max_loss to at least 2m31s": func(c *volumespec.Claim) { c.Failover.After = 31 * time.Second },
	} {
		claim := failoverClaim()
		edit(&claim)
		if err := validate.Claim(&claim); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestOnlyNewFailoverNeedsThreeManagers(t *testing.T) {
	for managers, want := range map[int]bool{1: false, 2: false, 3: true} {
		store := withManagers(managers)
		if _, err := control.PlanClaimCreate(store.View(), "id", failoverClaim()); (err == nil) != want {
			t.Errorf("create with %d managers: %v", managers, err)
		}
		old := &state.VolumeClaim{ID: "id", Spec: failoverClaim()}
		store.Put(old)
		if _, err := control.PlanClaimUpdate(store.View(), old, failoverClaim()); err != nil {
			t.Errorf("update with %d managers: %v", managers, err)
		}
	}
}

func TestServiceMustBeAbleToFollowAFailover(t *testing.T) {
	store := withManagers(3)
	store.Put(&state.VolumeClaim{ID: "id", Spec: failoverClaim()})
	for want, second := range map[string]string{"<nil>": "scratch-{{.Task.ID}}", "without volume wal": "wal", "is global": "data"} {
		service, _ := statetest.Service("db", 1, func(s *swarm.ServiceSpec) {
			s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{
				{Type: mount.TypeVolume, Source: "data", Target: "/a"}, {Type: mount.TypeVolume, Source: second, Target: "/b"},
			}
			if second == "data" {
				s.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
			}
		})
		proposal := control.Proposal{Service: *service}
		if _, err := proposal.Accept(store.View(), nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestReplaceAfterExcludesFailover(t *testing.T) {
	service, revision := statetest.Service("db", 1, func(s *swarm.ServiceSpec) {
		s.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "data", Target: "/a"}}
	})
	service.Scheduling = &schedspec.Policy{ReplaceAfter: time.Minute}

	store := withManagers(3)
	store.Put(&state.VolumeClaim{ID: "id", Spec: failoverClaim()})
	proposal := control.Proposal{Service: *service}
	if _, err := proposal.Accept(store.View(), nil); !strings.Contains(fmt.Sprint(err), "volume data has failover") {
		t.Errorf("the service after the volume: %v", err)
	}

	store = withManagers(3)
	store.Put(service, revision)
	if _, err := control.PlanClaimCreate(store.View(), "id", failoverClaim()); !strings.Contains(fmt.Sprint(err), "--replace-after 0s db") {
		t.Errorf("the volume after the service: %v", err)
	}
}

func TestFenceSettings(t *testing.T) {
	type settings struct {
		class volumespec.Class
		claim volumespec.Claim
	}
	for want, edit := range map[string]func(*settings){
		"<nil>":                         func(*settings) {},
		"class nas has none":            func(s *settings) { s.class.Fence = "" },
		"use run:SERVICE":               func(s *settings) { s.class.Fence = "power" },
		"service gone of the fence":     func(s *settings) { s.class.Fence = "run:gone" },
		"a fence is for shared storage": func(s *settings) { s.class.Driver = volumespec.Directory },
		"requires a standby copy":       func(s *settings) { s.claim.Class = volumespec.DefaultClass },
		"remove max_loss":               func(s *settings) { s.claim.Failover.MaxLoss = time.Hour },
		"single-writer or node":         func(s *settings) { s.claim.Access = volumespec.OneWriter },
	} {
		s := settings{fencedClass(), volumespec.Claim{Name: "data", Class: "nas", Failover: &volumespec.Failover{}}}
		edit(&s)
		if _, err := withFence(s.class, s.claim); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func fencedClass() volumespec.Class {
	return volumespec.Class{Name: "nas", Driver: volumespec.Shared, Path: "/nas", Fence: "run:power"}
}

// withFence returns a cluster with the service power, a class and claims.
func withFence(class volumespec.Class, claims ...volumespec.Claim) (*statetest.Store, error) {
	store := withManagers(3)
	store.Put(statetest.Service("power", 0))
	if err := validate.VolumeClass(&class); err != nil {
		return nil, err
	}
	err := store.Update(context.Background(), func(v *state.View) ([]state.Change, error) { return control.PlanClassPut(v, class, false) })
	for _, claim := range claims {
		err = cmp.Or(err, validate.Claim(&claim), store.Update(context.Background(), func(v *state.View) ([]state.Change, error) {
			return control.PlanClaimCreate(v, claim.Name, claim)
		}))
	}
	return store, err
}

func TestFenceInUse(t *testing.T) {
	store, err := withFence(fencedClass(),
		volumespec.Claim{Name: "data", Class: "nas", Failover: &volumespec.Failover{}},
		volumespec.Claim{Name: "wal", Class: "nas"},
		volumespec.Claim{Name: "media", Class: "nas", Access: volumespec.Many})
	if err != nil {
		t.Fatal(err)
	}
	class := fencedClass()
	class.Fence = ""
	if _, err := control.PlanClassPut(store.View(), class, true); !strings.Contains(fmt.Sprint(err), "--failover none data") {
		t.Errorf("removing the fence: %v", err)
	}
	for other, want := range map[string]string{"wal": "without volume wal", "media": "<nil>"} {
		s, _ := statetest.Service("db", 1)
		s.Spec.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{
			{Type: mount.TypeVolume, Source: "data", Target: "/a"}, {Type: mount.TypeVolume, Source: other, Target: "/b"},
		}
		if err := control.CheckFailoverMounts(store.View(), &s.Spec); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("with volume %s: got %v, want %s", other, err, want)
		}
	}
}
