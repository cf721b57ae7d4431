package pages

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// putStack stores the stack "shop", whose last revision is the current one.
func (c *cluster) putStack(revisions ...state.StackRevision) {
	for i, rev := range revisions {
		rev.Stack, rev.Number = "shop", uint64(i+1)
		rev.Spec.Services = make([]stackspec.Service, 1)
		rev.Spec.Services[0].TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: fmt.Sprint("web:", i)}
		c.store.Put(&rev, &state.Stack{Name: "shop", Revision: rev.Number, Phase: rev.Outcome})
	}
}

func TestRollbackNamesItsTargetAndRefusesAfterAChange(t *testing.T) {
	c := newShop(t, "shop")
	deployed := state.StackRevision{Outcome: stackspec.Deployed}
	c.putStack(deployed, deployed)
	before := c.store.Updates()
	for _, path := range []string{"/services/web", "/stacks/shop", "/releases/shop"} {
		for _, page := range []string{path, path + "/history?revision=1"} {
			c.get(page).expect(http.StatusOK, ">Roll back to revision 1<", path+"/rollback?from=2&amp;to=1")
		}
		c.post(path+"/rollback?from=1&to=1", nil).expect(http.StatusConflict, "has changed from revision 1 to 2")
	}
	if c.store.Updates() != before {
		t.Error("the state has changed")
	}
	c.post("/services/web/restart", nil).expect(http.StatusOK)
	c.post("/services/web/rollback?from=2&to=1", nil).expect(http.StatusConflict, "was not rolled back")
}

func TestStackRollbackTarget(t *testing.T) {
	deployed, failed := state.StackRevision{Outcome: stackspec.Deployed}, state.StackRevision{Outcome: stackspec.Failed}
	c := newShop(t, "shop")
	c.putStack(deployed)
	c.get("/stacks/shop").expect(http.StatusOK).without("Roll back", "Choose a revision")
	c.putStack(deployed, failed, deployed)
	c.get("/stacks/shop").expect(http.StatusOK, "Roll back to revision 1")
	c.putStack(deployed, deployed, state.StackRevision{Outcome: stackspec.RollingBack, RollbackTo: 1})
	c.get("/stacks/shop").expect(http.StatusOK).without("Roll back")
	c.putStack(failed, failed, deployed)
	c.get("/stacks/shop").expect(http.StatusOK).without("Roll back")
	c.putStack(deployed, failed, state.StackRevision{Outcome: stackspec.Deployed, RollbackTo: 1})
	c.get("/stacks/shop").expect(http.StatusOK, `href="/stacks/shop/history">Choose a revision`).without("Roll back")
}
