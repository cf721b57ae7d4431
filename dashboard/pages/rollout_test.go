package pages

import (
	"net/http"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/api/rollout"
	"shoal/api/usage"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

func TestPromoteAndAbort(t *testing.T) {
	for _, page := range []string{"/services/web", "/stacks/shop"} {
		c := newShop(t, "shop")
		c.get(page).expect(http.StatusOK).without(`id="promote"`, `id="abort"`)
		web := *c.store.View().Service("web")
		web.UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStateUpdating, StartedAt: new(time.Now())}
		web.Rollout = &rollout.Status{Phase: rollout.Waiting, Revision: 2, Step: 1, Weight: 5}
		web.Rollout.Strategy.Canary = &rollout.Canary{Steps: []rollout.Step{5, rollout.Manual, 50}}
		root := query.Deref(c.store.View().Cluster())
		root.FeatureLevel = state.Level
		c.store.Put(&root, &web)

		c.setRights(access.Rights{Role: access.Viewer})
		c.get(page).expect(http.StatusOK, "revision 2: canary at 5%", "needs promotion").without(`id="promote"`, `id="abort"`)
		c.setRights(access.Rights{Role: access.Admin})
		for _, step := range []struct {
			path string
			want rollout.Phase
		}{{page + "/promote", rollout.Starting}, {page + "/abort", rollout.Aborted}} {
			c.get(page).expect(http.StatusOK, `hx-post="`+step.path)
			c.post(step.path, nil).expect(http.StatusOK)
			if got := c.store.View().Service("web").Rollout.Phase; got != step.want {
				t.Errorf("after %s: %s", step.path, got)
			}
		}
	}
}

func TestRequestsByRevision(t *testing.T) {
	c, rate := newShop(t, "shop"), usage.RequestRate{PerSecond: 12.5, ErrorPercent: 4, P95: 20 * time.Millisecond}
	respond(c, "/shoal/v1/usage/services", []usage.ServiceUsage{{Name: "unrouted"}, {
		Name: "web", Requests: &rate, Revisions: []usage.RevisionRate{{Revision: 2, RequestRate: rate}},
		Missing: []usage.MissingNode{{Name: "n2", Error: "node is down"}},
	}})
	for page, fragment := range map[string]string{"/services/web": "/services/web/requests", "/stacks/shop": "/stacks/shop/rates"} {
		c.get(page).expect(http.StatusOK, `hx-get="`+fragment+`"`)
		c.get(fragment).expect(http.StatusOK, "<td>2</td><td>12.5</td><td>4.00%</td><td>20ms</td>", "from n2").without("unrouted")
	}
}
