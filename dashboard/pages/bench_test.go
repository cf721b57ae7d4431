package pages

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/access"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const maxPageBytes = 300_000

// newLargeCluster has 1,000 nodes and 20,000 tasks. Ten services share a stack and a release.
func newLargeCluster(tb testing.TB, services int) *cluster {
	size := statetest.Size{Nodes: 1000, Services: services, Tasks: 20_000}
	store := statetest.Grown(size)
	for i := range services {
		stack := fmt.Sprint("stack", i/10)
		service, revision := size.Service(i)
		statetest.InStack(stack)(&service.Spec)
		revision.Spec = service.Spec
		store.Put(service, revision)
		if i%10 == 0 {
			store.Put(release(stack, stack)...)
		}
	}
	for i := range 1000 {
		v := volume(fmt.Sprint("volume", i), fmt.Sprint("stack0_data", i))
		v.Location.NodeID = statetest.ID(state.KindNode, i)
		store.Put(v, &state.Audit{ID: fmt.Sprintf("%04d", i), Who: "alice", Call: "POST /services/create", What: []string{"put service web"}})
	}
	return newCluster(tb, store)
}

func largePages() []string {
	return []string{
		"/", "/stacks", "/stacks/stack0", "/stacks/stack0/history", "/releases", "/releases/stack0", "/releases/stack0/history",
		"/services", "/services/service0", "/services/service0/history", "/services/service0/logs",
		"/tasks/" + statetest.ID(state.KindTask, 0) + "/terminal",
		"/nodes", "/nodes/node0", "/volumes", "/volumes/volume0", "/jobs", "/networks", "/events", "/audit",
	}
}

func TestPagesOfALargeClusterAreSmall(t *testing.T) {
	c := newLargeCluster(t, 500)
	for _, path := range largePages() {
		if size := c.get(path).expect(http.StatusOK).Body.Len(); size > maxPageBytes {
			t.Errorf("%s has %d bytes", path, size)
		}
	}
}

// BenchmarkPage includes the leader's handlers and the HTTP requests to them. The baseline is
// what a page would need without the overview route.
func BenchmarkPage(b *testing.B) {
	for _, variant := range []struct {
		name     string
		services int
		rights   access.Rights
	}{
		{"admin", 500, access.Rights{Role: access.Admin}},
		{"scoped_viewer", 500, access.Rights{Role: access.Viewer, Stacks: []string{"stack*"}}},
		{"one_service", 1, access.Rights{Role: access.Admin}},
	} {
		b.Run(variant.name, func(b *testing.B) {
			c := newLargeCluster(b, variant.services)
			c.setRights(variant.rights)
			for _, path := range largePages() {
				b.Run(strings.ReplaceAll(path, "/", "_"), func(b *testing.B) { benchmarkPage(b, c, path) })
			}
			b.Run("baseline", func(b *testing.B) {
				for b.Loop() {
					if tasks, err := c.session.Client.ListTasks(b.Context(), swarm.TaskListOptions{}); err != nil || len(tasks) != 20_000 {
						b.Fatal(len(tasks), err)
					}
				}
			})
		})
	}
}

func benchmarkPage(b *testing.B, c *cluster, path string) {
	var size int
	var slowest time.Duration
	for b.Loop() {
		start := time.Now()
		got := c.get(path)
		if got.Code == http.StatusForbidden {
			b.Skip("the role does not allow this page")
		}
		if got.Code != http.StatusOK {
			b.Fatal(got.Code, got.Body)
		}
		size, slowest = got.Body.Len(), max(slowest, time.Since(start))
	}
	b.ReportMetric(float64(size)/1000, "kB")
	b.ReportMetric(slowest.Seconds()*1000, "max-ms")
}
