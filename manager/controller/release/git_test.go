package release_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/internal/net/pki"
	"shoal/manager/controller/gitsource"
	"shoal/raftstore/state"
)

func (c *cluster) apply(changes []state.Change, err error) {
	c.t.Helper()
	c.ok(err)
	c.store.Apply(changes...)
}

func (c *cluster) editNode(id string, change func(*state.Node)) {
	n := *c.store.View().Node(id)
	change(&n)
	c.store.Put(&n)
}

// push does what the task of a Git source does with a commit. It adds the source if necessary.
func (c *cluster) push(d stackspec.Deploy) {
	c.t.Helper()
	if c.store.View().GitSource("shop") == nil {
		c.editNode("h1", func(n *state.Node) { n.Spec.Role = swarm.NodeRoleManager })
		request := gitspec.Create{Stack: "shop", URL: "https://git.example.test/shop.git"}
		c.apply(gitsource.PlanCreate(c.store.View(), request, pki.UserToken{}, "admin", time.Now()))
	}
	d.Atomic = true
	d.Timeout = 0
	source := c.store.View().GitSource("shop")
	hash := fmt.Sprintf("%040d", c.store.View().Index())
	report := gitspec.Report{Sync: source.Status.SyncsRequested, Pending: gitspec.Deploy{Commit: gitspec.Commit{Hash: hash}, Digest: hash}}
	c.apply(gitsource.PlanReport(c.store.View(), "shop", source.CredentialID, report, time.Now()))
	before := c.store.View()
	var plan stackspec.Plan
	c.ok(c.request(http.MethodPost, shopStack, d, &plan))
	c.apply(gitsource.PlanAcceptance(before, "shop", source.CredentialID, gitspec.Deploy{Revision: plan.Revision}, d.Spec.Services))
}

func TestARenameInACommitSuggestsAnOptionOfTheSource(t *testing.T) {
	runWithMesh(t, func(c *cluster) {
		c.push(writer("shop_db"))
		c.wait(time.Minute)
		report := gitspec.Report{Pending: gitspec.Deploy{Commit: gitspec.Commit{Hash: fmt.Sprintf("%040d", 1)}}}
		c.apply(gitsource.PlanReport(c.store.View(), "shop", c.store.View().GitSource("shop").CredentialID, report, time.Now()))
		c.refused(shopStack, writer("shop_store"), `run "shoal git update --prune shop"`)
	})
}
