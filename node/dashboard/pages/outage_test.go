package pages

import (
	"net/http"
	"testing"

	"shoal/api"
	"shoal/api/stackspec"
	"shoal/api/usage"
	"shoal/internal/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestServiceWithoutARunningTaskIsRedAndCounted(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/").expect(http.StatusOK, "<strong>1</strong> of 2 running").without("1 down")
	c.store.Put(statetest.Service("db", 1))
	c.store.Put(statetest.Task("waiting", "db", 1, "", statetest.Observed(taskstate.Pending)))
	c.get("/").expect(http.StatusOK, "<strong>1</strong> of 3 running", `"badge bad">1 down`)
	c.get("/services/db").expect(http.StatusOK, `"badge bad">down`)
}

func TestTaskPageHasItsLogs(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/tasks/t2").expect(http.StatusOK, `data-src="/stream/logs/web/t2"`).without("/terminal")
	c.get("/tasks/reaped").expect(http.StatusOK, "panic: shop").without("/stream/")
	c.get("/tasks/unknown").expect(http.StatusNotFound)
}

func TestDialogsShowTheirEffects(t *testing.T) {
	c := newShop(t, "shop")
	c.get("/services/web").expect(http.StatusOK, `hx-get="/services/web/diff?from=2&amp;to=1"`)
	c.store.Put(statetest.Node("n3"))
	c.get("/nodes/n1/drain-effects").expect(http.StatusOK, "All tasks can run on other nodes")
	task := *c.store.View().Task("t1")
	task.Volumes = []state.TaskVolume{{VolumeID: "v1", LocationID: "v1"}}
	c.store.Put(&task)
	c.get("/nodes/n1/drain-effects").expect(http.StatusOK, "<strong>web</strong> will stop until the node is activated")
}

func TestNodePageShowsTheHost(t *testing.T) {
	c := newShop(t, "shop")
	host := &usage.Host{MemoryTotal: 4 << 30, MemoryAvailable: 1 << 30, Disks: []usage.Disk{{Path: "/var", Total: 10 << 30, Free: 1 << 30}}}
	respond(c, "/shoal/v1/usage/nodes", []usage.NodeUsage{{Host: host}})
	c.get("/nodes/n1/host").expect(http.StatusOK, "3 GiB of 4 GiB", "Disk /var", "90%")
}

func TestDefinitionHidesSecrets(t *testing.T) {
	c := newShop(t, "shop")
	spec := stackspec.Spec{Services: []api.ServiceSpec{{ServiceSpec: c.store.View().Service("web").Spec}}}
	respond(c, "/shoal/v1/stacks/shop/revisions", []stackspec.Revision{{Number: 1, Current: true, Spec: spec}})
	c.get("/stacks/shop/definition").expect(http.StatusOK, "service web", "NOTE=shopweb:2", "DB_PASSWORD=").
		without("password-of-", "sensitive-value")
}
