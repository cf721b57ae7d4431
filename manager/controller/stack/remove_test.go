package stack

import (
	"strings"
	"testing"
	"time"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestDriverIsRemovedAfterItsDisksAreDetached(t *testing.T) {
	driver, revision := statetest.Service("csi", 1, statetest.InStack("shop"))
	revision.Run = &runspec.Spec{CSI: &runspec.CSI{Name: "cloud", Roles: []runspec.CSIRole{runspec.CSIController}}}
	user, _ := statetest.Service("db", 1, statetest.InStack("shop"))
	disk := &state.Disk{LocationID: "l", Parameters: volumespec.DiskParameters{Plugin: "cloud"}, Attachments: []state.DiskAttachment{{NodeID: "n1"}}}
	store := statetest.New(&state.Cluster{FeatureLevel: state.Level})
	store.Put(driver, revision, user, disk, &state.Stack{Name: "shop", Phase: stackspec.Removing})
	reconcile := func() *state.View {
		for range 10 {
			changes := plan(store.View(), "shop", time.Now(), nil).changes
			if len(changes) == 0 {
				return store.View()
			}
			store.Apply(changes...)
		}
		t.Fatal("the plan keeps changing the stack")
		return nil
	}
	v := reconcile()
	if v.Service("db") != nil || v.Service("csi") == nil {
		t.Fatal("want only the driver to remain")
	}
	if waits := v.Stack("shop").Waits; !strings.Contains(waits, "attached volumes") {
		t.Errorf("the stack waits for %q", waits)
	}
	store.Put(disk.WithoutAttachment("n1"))
	if s := reconcile().Stack("shop"); s != nil {
		t.Errorf("the stack remains: %+v", s)
	}
}
