package stack

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/manager/plan/deploy"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// mounting mounts volumes as the compose file of a stack does. Those whose names start with "external" have no label.
func mounting(stack string, names ...string) func(*swarm.ServiceSpec) {
	return func(s *swarm.ServiceSpec) {
		statetest.InStack(stack)(s)
		for _, name := range names {
			m := mount.Mount{Type: mount.TypeVolume, Source: name, Target: "/" + name}
			if !strings.HasPrefix(name, "external") {
				m.VolumeOptions = &mount.VolumeOptions{Labels: map[string]string{stackspec.Label: stack}}
			}
			s.TaskTemplate.ContainerSpec.Mounts = append(s.TaskTemplate.ContainerSpec.Mounts, m)
		}
	}
}

func storeWithVolumes() *statetest.Store {
	cluster := &state.Cluster{FeatureLevel: state.Level}
	cluster.ID = "cluster"
	store := statetest.New(cluster, statetest.Node("n1"), &state.Stack{Name: "app", Revision: 1, Phase: stackspec.Deployed})
	store.Put(statetest.Service("app_web", 1,
		mounting("app", "plain", "claimed", "slot-{{.Task.Slot}}", "shared", "forbidden", "foreign", "external", "external-claim", "unused")))
	store.Put(statetest.Service("other_web", 1, mounting("other", "shared")))
	earlier, _ := statetest.Service("app_old", 1, mounting("app", "dropped"))
	store.Put(&state.StackRevision{Stack: "app", Number: 1, Spec: stackspec.Spec{Services: []stackspec.Service{{ServiceSpec: earlier.Spec}}}})
	claims := map[string]string{"claimed": "app", "external-claim": "app", "foreign": "other"}
	for name := range strings.FieldsSeq("plain claimed slot-1 shared forbidden foreign external external-claim dropped app_lookalike") {
		p := &state.PersistentVolume{ID: "id-" + name, Name: name, Phase: volumespec.Ready, Location: volumespec.Location{ID: name, NodeID: "n1"}}
		if name == "slot-1" {
			p.Slots = []string{"app_web.1"}
		}
		if owner := claims[name]; owner != "" {
			p.Claimed = true
			store.Put(&state.VolumeClaim{ID: name, Spec: volumespec.Claim{Name: name, Labels: map[string]string{stackspec.Label: owner}}})
		}
		store.Put(p)
	}
	return store
}

func trashed(v *state.View) (names []string) {
	for p := range v.PersistentVolumes("") {
		if p.Phase == volumespec.Trashed {
			names = append(names, p.Name)
		}
	}
	return slices.Sorted(slices.Values(names))
}

func TestRemovalTrashesOnlyTheStacksOwnVolumes(t *testing.T) {
	store := storeWithVolumes()
	mayRemove := func(o state.Object) bool { return o.Key() != "id-forbidden" }
	want := []stackspec.Volume{
		{Name: "claimed"},
		{Name: "dropped"},
		{Name: "forbidden", Kept: "this credential may not remove it"},
		{Name: "plain"},
		{Name: "shared", Kept: "a service outside the stack uses it"},
		{Name: "slot-1"},
	}
	if diff := cmp.Diff(want, deploy.Volumes(store.View(), "app", mayRemove)); diff != "" {
		t.Errorf("volumes (-want +got):\n%s", diff)
	}
	changes, err := deploy.PlanStackRemovalWithVolumes(store.View(), "app", mayRemove, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	store.Apply(changes...)
	reconcile := func() {
		for range 5 {
			store.Apply(plan(store.View(), "app", time.Now(), noRestore(t)).changes...)
		}
	}
	setOperation := func(id string) {
		p := *store.View().PersistentVolume("id-plain")
		p.Operation = id
		store.Put(&p)
	}
	setOperation("backup")
	reconcile()
	if s := store.View().Stack("app"); s == nil || !strings.Contains(s.Waits, "operation in progress") || trashed(store.View()) != nil {
		t.Fatalf("during an operation, the stack is %+v and the trash has %v", s, trashed(store.View()))
	}
	setOperation("")
	store.Put(statetest.Service("late", 1, mounting("other", "dropped")))
	reconcile()
	if got := trashed(store.View()); !slices.Equal(got, []string{"claimed", "plain", "slot-1"}) || store.View().Stack("app") != nil {
		t.Errorf("the trash has %v, and the stack is %+v", got, store.View().Stack("app"))
	}
}

func TestVolumeThatAnotherStackMountsByTemplateIsKept(t *testing.T) {
	store := storeWithVolumes()
	store.Put(statetest.Service("other_db", 1, mounting("other", "slot-{{.Task.Slot}}")))
	p := *store.View().PersistentVolume("id-slot-1")
	p.Slots = []string{"app_web.1", "other_db.1"}
	store.Put(&p)
	volumes := deploy.Volumes(store.View(), "app", func(state.Object) bool { return true })
	if !slices.Contains(volumes, stackspec.Volume{Name: "slot-1", Kept: "a service outside the stack uses it"}) {
		t.Errorf("the volumes are %+v", volumes)
	}
}
