package control

import (
	"slices"
	"testing"
	"time"

	"shoal/api/runspec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestOwnersLastWhileARevisionHasTheImage(t *testing.T) {
	service, revision := statetest.Service("web", 1)
	revision.Run = &runspec.Spec{ImageID: "used"}
	store := statetest.New(&state.Cluster{FeatureLevel: state.Level}, service, revision)
	own := func(id, stack string, after time.Duration) {
		store.Apply(PlanImageOwner(store.View(), ImageOwner{ID: id, Stack: stack}, time.Now().Add(after))...)
	}
	own("used", "shop", 0)
	own("used", "blog", 0)
	own("unused", "shop", 0)
	own("new", "shop", time.Hour)
	if store.View().BuiltImage("unused") == nil {
		t.Error("an image has lost its owner before its deploy")
	}
	own("new", "shop", 2*imageRetention)
	if store.View().BuiltImage("unused") != nil {
		t.Error("the record of an unused image is still there")
	}
	if got := store.View().BuiltImage("used").Stacks; !slices.Equal(got, []string{"blog", "shop"}) {
		t.Errorf("the owners are %q", got)
	}
}
