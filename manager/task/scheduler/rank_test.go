package scheduler

import (
	"fmt"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// A line looks at few nodes, and hands out the same ones as a queue that has looked
// at all, in the same order, whatever came and went before.
func TestLineChoosesAsIfItHadLookedAtAllNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		store := storeOf(service("web", reserve(0, 1<<30)), service("api"))
		nodes := newNodeSet()
		now := time.Now()
		for i := range rapid.IntRange(1, 40).Draw(t, "steps") {
			drawNodeOrTask(t, store, i)
			if rapid.IntRange(0, 3).Draw(t, "sync") == 0 {
				nodes.sync(store.View(), now)
			}
		}
		nodes.sync(store.View(), now)
		p := placement{nodes: nodes, now: now}
		for _, id := range []string{"web", "api", "web"} { // what one has placed counts for the next
			key := revisionKey{id, 1}
			d, n := nodes.demand(key), rapid.IntRange(0, 20).Draw(t, "tasks")
			plain := placement{nodes: nodes, now: now}
			want, whyNot := choose(&plain, d, key, n, func() (queue, map[string]int) {
				reasons := map[string]int{}
				return newTree(plain.all(func(info *nodeInfo) *candidate { return plain.look(info, d, key, reasons) }), id, nil), reasons
			})
			plain.undo()
			got, why := choose(&p, d, key, n, func() (queue, map[string]int) { return p.candidates(d, key) })
			if diff := gocmp.Diff(want, got); diff != "" {
				t.Fatalf("%s: (-all +line):\n%s", id, diff)
			}
			if diff := gocmp.Diff(whyNot, why); diff != "" && len(got) < n {
				t.Fatalf("%s: reasons (-all +line):\n%s", id, diff)
			}
		}
	})
}

// choose places n tasks and returns the nodes that they got.
func choose(p *placement, d *demand, key revisionKey, n int, candidates func() (queue, map[string]int)) (ids []string, reasons map[string]int) {
	q, reasons := candidates()
	for range n {
		c := q.take()
		if c == nil {
			break
		}
		ids = append(ids, c.node.ID)
		p.assign(&state.Task{ID: "t", ServiceID: key.serviceID}, c.nodeInfo, d, "")
		reason := c.reject(d, key.serviceID)
		if reason != "" {
			reasons[reason]++
		}
		q.placed(c, reason == "")
	}
	return ids, reasons
}

func drawNodeOrTask(t *rapid.T, store *statetest.Store, i int) {
	node := fmt.Sprintf("n%d", rapid.IntRange(0, 9).Draw(t, "node"))
	switch rapid.IntRange(0, 9).Draw(t, "what") {
	case 0:
		store.Apply(state.Delete(state.KindNode, node))
	case 1, 2, 3:
		availability := rapid.SampledFrom([]func(*state.Node){func(*state.Node) {}, func(*state.Node) {}, statetest.Drained, statetest.Down}).Draw(t, "availability")
		store.Put(statetest.Node(node, availability))
	default:
		service := rapid.SampledFrom([]string{"web", "api"}).Draw(t, "service")
		store.Put(statetest.Task(fmt.Sprintf("t%d", i), service, i+1, node))
		if rapid.IntRange(0, 4).Draw(t, "fails") > 0 {
			return
		}
		for n := range maxFailures {
			store.Put(statetest.Task(fmt.Sprintf("t%d.%d", i, n), service, i+1, node, statetest.Observed(taskstate.Failed)))
		}
	}
}
