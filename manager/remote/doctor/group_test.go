package doctor

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
	"shoal/overlay/check"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// countedNodes takes a second for each request, and records how many were in progress at once.
type countedNodes struct {
	nodesAt

	counting     sync.Mutex
	active, peak int
}

func (c *countedNodes) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == assignment.PathsPath { // it only reads what the node has measured
		return c.nodesAt.RoundTrip(r)
	}
	c.add(1)
	defer c.add(-1)
	time.Sleep(time.Second)
	return c.nodesAt.RoundTrip(r)
}

func (c *countedNodes) add(n int) {
	c.counting.Lock()
	defer c.counting.Unlock()
	c.active += n
	c.peak = max(c.peak, c.active)
}

// largeCluster returns healthy nodes, of which the last three are managers.
func largeCluster(size int) (*state.View, *countedNodes) {
	nodes := &countedNodes{asked: map[string]check.Request{}, answers: map[string]func(check.Request) (int, any){}}
	objects := []state.Object{cluster()}
	for i := range size {
		n := node(fmt.Sprintf("n%04d", i), fmt.Sprintf("10.0.%d.%d:2377", i/256, i%256), "")
		n.Role = swarm.NodeRoleWorker
		if i >= size-3 {
			n.Role = swarm.NodeRoleManager
		}
		nodes.answers[n.Addr] = well(n.ID)
		objects = append(objects, n)
	}
	return statetest.View(objects...), nodes
}

func TestLoadDoesNotGrowWithTheCluster(t *testing.T) {
	for size, wantAtOnce := range map[int]int{8: 8, 9: 5, 50: 8, 1000: 128} {
		synctest.Test(t, func(t *testing.T) {
			v, nodes := largeCluster(size)
			began := time.Now()
			d, err := Examine(t.Context(), v, &http.Client{Transport: nodes})
			if err != nil || d.Bad() || len(d.Nodes) != size {
				t.Fatalf("%d nodes: got %d, bad: %t, error: %v", size, len(d.Nodes), d.Bad(), err)
			}
			if took := time.Since(began); nodes.peak != wantAtOnce || took > 2*maxRounds*time.Second {
				t.Errorf("%d nodes: %d were asked at once, want %d; it took %s", size, nodes.peak, wantAtOnce, took)
			}
			for _, request := range nodes.asked {
				managers := slices.DeleteFunc(append(request.Peers, request.Self), func(p check.Peer) bool { return !isManager(v, p.NodeID) })
				if peers := len(request.Peers); len(managers) != 3 || peers < 4 || peers >= maxGroup+3 {
					t.Fatalf("%d nodes: %s tests %d peers, with %d managers", size, request.Self.NodeID, peers, len(managers))
				}
			}
		})
	}
}
