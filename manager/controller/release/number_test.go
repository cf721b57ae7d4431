package release_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/api"
	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/manager/plan/query"
)

// numbers returns the revisions of the stack, and those of the services web and db.
func (c *cluster) numbers() string {
	var stack []string
	for _, r := range slices.Backward(get[[]stackspec.Revision](c, shopStack+"/revisions")) {
		stack = append(stack, fmt.Sprint(r.Number))
	}
	text := strings.Join(stack, " ")
	for _, name := range []string{"web", "db"} {
		text += "; " + name
		for _, r := range slices.Backward(get[api.Revisions](c, "/shoal/v1/services/shop_"+name+"/revisions").Revisions) {
			text += fmt.Sprint(" ", r.Number)
		}
	}
	return text
}

func hotfix(s *api.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "web:hotfix" }

func fiveReplicas(s *api.ServiceSpec) { s.Mode.Replicated.Replicas = new(uint64(5)) }

func TestServicesUseTheNumbersOfTheirStack(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.deploys(stackspec.Deployed, stackOf("web:2"))
		c.deploys(stackspec.Deployed, stackOf("web:2", dbImage("db:2")))
		c.equal("after deploys", c.numbers(), "1 2 3; web 1 2; db 1 3")
		v := c.store.View()
		c.equal("db in revision 2", fmt.Sprint(query.RevisionInStack(v, v.ServiceByName("shop_db"), 2)), "1")

		c.editWeb(hotfix)
		c.wait(time.Minute)
		c.deploys(stackspec.Deployed, stackOf("web:3", dbImage("db:2")))
		c.equal("after a hotfix", c.numbers(), "1 2 3 4 5; web 1 2 4 5; db 1 3")

		c.editWeb(fiveReplicas)
		c.wait(time.Minute)
		c.deploys(stackspec.Deployed, stackOf("web:4", dbImage("db:2"), database("cache", "redis:r")))
		c.equal("after scaling", c.numbers(), "1 2 3 4 5 7; web 1 2 4 5 6 7; db 1 3")
		c.equal("a new service", fmt.Sprint(c.store.View().ServiceByName("shop_cache").Revision), "7")

		c.deploys(stackspec.RolledBack, stackOf("broken", dbImage("db:2")))
		c.equal("after a failure", c.numbers(), "1 2 3 4 5 7 8 9; web 1 2 4 5 6 7 8 9; db 1 3")
	})
}

func TestReleaseUsesTheNumbersOfItsStack(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1", migration("job:m"))))
		c.succeeds("", c.deploy(chart("web:1")))
		c.fails("", c.deploy(chart("web:2", migration("broken"))))
		c.equal("stack", c.numbers(), "1 2 4; web 1; db 1")

		c.editWeb(hotfix)
		c.wait(time.Minute)
		c.equal("next revision", fmt.Sprint(get[appspec.Release](c, shop).NextRevision), "6")
		c.succeeds("", c.deploy(chart("web:3")))
		c.equal("stack", c.numbers(), "1 2 4 6; web 1 5 6; db 1")
		c.equal("release", c.history(), "1:superseded 2:superseded 3:failed 4:superseded 6:deployed")
	})
}

func TestAdoptedStackKeepsItsNumbers(t *testing.T) {
	run(t, func(c *cluster) {
		c.deploys(stackspec.Deployed, stackOf("web:1"))
		c.editWeb(hotfix)
		c.wait(time.Minute)
		c.succeeds("", c.deploy(chart("web:2"), func(d *appspec.Deploy) { d.TakeOwnership = true }))
		c.equal("numbers", c.history()+"; "+c.numbers(), "3:deployed; 1 2 3; web 1 2 3; db 1")
	})
}

// Releases of 1.2.0 have numbers of their own, and no chart in the revisions of their stacks.
func TestReleaseWithOtherNumbersThanItsStack(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1")))
		c.succeeds("", c.deploy(chart("web:2")))
		for r := range c.store.View().StackRevisions("shop") {
			old := *r
			old.Chart = nil
			c.store.Put(&old)
		}
		release := *c.store.View().Release("shop")
		release.NextRevision = 9
		c.store.Put(&release)

		c.changeStack("/rollback", struct{}{})
		c.equal("after a rollback of the stack", c.serving()+" "+c.history(), "web:1 1:superseded 2:deployed")
		c.succeeds("/rollback", appspec.Rollback{To: 2})
		c.equal("after a rollback of the release", c.serving()+" "+c.numbers(), "web:2 1 2 3 9; web 1 2 3 9; db 1")
	})
}

func TestRollbackOfItsStackRollsAReleaseBack(t *testing.T) {
	run(t, func(c *cluster) {
		c.succeeds("", c.deploy(chart("web:1", hook("undo", "job", 0, appspec.PreRollback))))
		c.fails("", c.deploy(chart("web:2", hook("check", "broken", 0, appspec.PostUpgrade)), notAtomic))
		c.succeeds("", c.deploy(chart("web:3", migration("job:m"))))
		c.starts()

		var plan stackspec.Plan
		c.ok(c.request(http.MethodPost, shopStack+"/rollback?plan=true", struct{}{}, &plan))
		c.contains(fmt.Sprint(plan.RollbackTo, plan.Revision, plan.Warnings), "1 4 [the chart's rollback hooks do not run")
		c.equal("after a preview", c.history(), "1:superseded 2:failed 3:deployed")

		c.changeStack("/rollback?with-data=true&to=1", struct{}{})
		c.equal("error", c.finish().Error, "")
		c.equal("containers and data", c.starts()+" "+c.volume("shop_db"), "db=db:1 web=web:1 1;1;")
		c.equal("history", c.history(), "1:superseded 2:failed 3:superseded 4:deployed")
		c.equal("changes by hand", fmt.Sprint(get[stackspec.Plan](c, shop+"/drift").Changed), "false")
	})
}
