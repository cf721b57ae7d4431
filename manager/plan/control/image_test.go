package control

import (
	"slices"
	"testing"
	"time"

	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestTwoStacksCanOwnAnImage(t *testing.T) {
	store := statetest.New(&state.Cluster{FeatureLevel: state.Level})
	for _, stack := range []string{"shop", "blog"} {
		store.Apply(PlanImageOwner(store.View(), ImageOwner{ID: "used", Stack: stack}, time.Now())...)
	}
	if got := store.View().BuiltImage("used").Stacks; !slices.Equal(got, []string{"blog", "shop"}) {
		t.Errorf("the owners are %q", got)
	}
}
