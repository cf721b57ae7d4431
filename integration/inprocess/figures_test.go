package inprocess

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/api/usage"
	"shoal/integration/harness"
	workerusage "shoal/worker/usage"
)

// recordFailure stores a failed request as the proxy of m would, which these nodes do not run.
func (m *machine) recordFailure(serviceID, host string) {
	now := time.Now()
	minute := usage.RouteMinute{ServiceID: serviceID, Route: host, Time: now.Truncate(time.Minute)}
	minute.Observe(time.Second, true, false)
	workerusage.New(workerusage.Config{Dir: filepath.Join(m.dir, "state/worker")}).RecordRequests(usage.Batch{
		Minutes:  []usage.RouteMinute{minute},
		Requests: []usage.LoggedRequest{{Time: now, ID: "id-" + host, Host: host, Route: host, ServiceID: serviceID, Status: 502}},
	})
}

func TestATokenSeesOnlyItsOwnFigures(t *testing.T) {
	t.Parallel()
	c := form(t, 1, 1)
	manager, worker := c.machines[0], c.machines[1]
	admin := manager.admin(t)
	deploy := func(stack, host string) {
		admin.must(admin.deployLine(stack, routedFile(host+":80")) + " --detach")
		worker.recordFailure(strings.TrimSpace(admin.must("service inspect --format {{.ID}} "+stack+"_web")), host)
	}
	deploy("blog", "blog.test")
	deploy("shop", "former.test")
	admin.must("stack rm shop")
	admin.await("stack ls --format {{.Name}}", "blog")
	deploy("shop", "shop.test")
	worker.stop()
	worker.start()

	shop := manager.deployer(t, "shop", "--stack shop")
	shop.await("route logs --format {{.ID}}", "id-shop.test")
	admin.await("route logs --format {{.Host}}", "blog.test former.test shop.test")
	admin.must("route ls --since 1d", "former.test", "(service removed)")
	for _, line := range []string{"route ls --since 1d", "service top --since 7d", "route logs former.test", "route logs --id id-blog.test"} {
		if out := shop.must(line); strings.Contains(out, "blog") || strings.Contains(out, "former") {
			t.Errorf("%s shows another stack:\n%s", line, out)
		}
	}
	var totals usage.ServiceFigures
	harness.Must(t, json.NewDecoder(strings.NewReader(shop.must("service top --since 1d --format json"))).Decode(&totals))
	if totals.Name != "shop_web" || totals.Requests.Count != 1 || totals.Requests.Failures != 1 {
		t.Errorf("totals of %s: %+v", totals.Name, totals.Requests)
	}
	shop.refused("service top --since 1d blog_web", "not found")

	worker.stop()
	shop.refused("route logs", "no requests from "+worker.name)
	shop.must("service top --since 1d", "shop_web", "no figures from "+worker.name)
}
