package imageowner

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/errdefs"

	"shoal/api/access"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/manager/plan/control"
	"shoal/manager/plan/rbac"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestTheImageOfARemovedStackKeepsItsOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := statetest.New(&state.Cluster{FeatureLevel: state.Level}, statetest.Node("n1"))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() { _ = Owners{Store: store}.Run(ctx) }() // it ends with the context
		synctest.Wait()
		service, revision := statetest.Service("bank_web", 1)
		revision.Spec.Labels = map[string]string{stackspec.Label: "bank"}
		revision.Spec.TaskTemplate.ContainerSpec.Image = "bank-web"
		revision.Run = &runspec.Spec{ImageID: "sha256:1"}
		store.Put(service, revision)
		store.Apply(state.Delete(state.KindRevision, revision.Key()), state.Delete(state.KindService, service.ID))
		synctest.Sleep(time.Minute)
		for stack, isAllowed := range map[string]bool{"bank": true, "shop": false} {
			rights := access.Rights{Role: access.Deployer, Stacks: []string{stack}}
			if err := rbac.CheckBases(store.View(), rights, []string{"bank-web"}, false); (err == nil) != isAllowed {
				t.Errorf("stack %s: %v", stack, err)
			}
		}
	})
}

func TestOwnersLastWhileARevisionOrANodeHasTheImage(t *testing.T) {
	service, revision := statetest.Service("web", 1)
	revision.Run = &runspec.Spec{ImageID: "used"}
	store := statetest.New(&state.Cluster{FeatureLevel: state.Level}, service, revision, statetest.Node("n1"))
	for _, id := range []string{"copied", "gone", "held", "used"} {
		store.Apply(control.PlanImageOwner(store.View(), control.ImageOwner{ID: id, Stack: "shop"}, time.Now())...)
	}
	all := []string{"copied", "gone", "held", "used"}
	for _, step := range []struct {
		name  string
		after time.Duration
		err   error
		want  []string
	}{
		{"before a deploy", time.Hour, nil, all},
		{"a node does not respond", 2 * control.ImageRetention, errdefs.ErrUnavailable, all},
		{"later", 2 * control.ImageRetention, nil, []string{"copied", "held", "used"}},
	} {
		o := Owners{Store: store, Inventory: func(context.Context, string) (assignment.ImageInventory, error) {
			return assignment.ImageInventory{Permanent: []string{"held"}, Aliases: []string{"copied"}, Complete: true}, step.err
		}}
		err := o.sweep(t.Context(), store.View(), time.Now().Add(step.after))
		var got []string
		for image := range store.View().BuiltImages() {
			got = append(got, image.ID)
		}
		if err != nil || !slices.Equal(got, step.want) {
			t.Errorf("%s: %q, %v", step.name, got, err)
		}
	}
}
