package orchestrator_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/schedspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func ordered(s *api.ServiceSpec) { s.Scheduling = &schedspec.Policy{Ordered: true} }

func TestOrderedServiceStartsUpdatesAndStopsInOrder(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.contains(f.create("db", identity, ordered, updateOrder(swarm.UpdateOrderStartFirst, 1)), "uses stop-first")
		f.equal(strings.Join(f.log, " "), "+1 +2 +3")
		f.equal(f.update("db", runs("v2")), "-3 +3 -2 +2 -1 +1")
		f.change("db", scaled(0))
		for want := 2; want >= 0; want-- {
			f.pass(time.Second)
			f.equal(len(f.tasks("db")) >= want-1 && len(f.tasks("db")) <= want, true)
		}
		f.settle()
		f.equal(strings.Join(f.log[6:], " "), "-3 -2 -1")
	})
}

func TestScaleDownKeepsTheLowestOrdinals(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.create("db", identity)
		f.unready[f.tasks("db")[0].ID] = true
		f.pass(2 * time.Second)
		f.equal(f.update("db", scaled(2)), "-3")
	})
}

func TestFixReplacesABrokenOrdinal(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.create("db", identity, ordered, runs("unready"))
		f.equal(f.images("db"), "unready")
		f.explains("db", "ordinal 1 starts when all lower ordinals are ready", "--order parallel db")
		f.equal(f.update("db", runs("v2")), "-1 +1 +2 +3")
		f.equal(f.update("db", runs("unready")), "-3 +3")
		f.equal(f.update("db", runs("v3")), "-3 +3 -2 +2 -1 +1")
	})
}

func TestQuorumRecovers(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.create("db", identity, runs("unready"))
		f.update("db", ordered, runs("quorum")) // no member is ready until two have the fix
		f.equal(f.converged("db"), true)
		f.crash(f.tasks("db")...)
		f.settle()
		f.equal(f.converged("db"), true)
	})
}

func TestOrdinalWaitsForAnUnreachableNode(t *testing.T) {
	for name, release := range map[string]func(*fleet, string){
		"it returns":    func(f *fleet, node string) { f.node(node, active) },
		"it is removed": func(f *fleet, node string) { f.ok(f.request(http.MethodDelete, "/nodes/"+node, nil, nil)) },
	} {
		t.Run(name, func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				f.create("db", identity)
				last := f.tasks("db")[2]
				f.node(last.NodeID, statetest.Down)
				f.pass(5 * time.Minute)
				f.explains("db", "ordinal 2 waits", "shoal node rm "+last.NodeID)
				f.equal(f.update("db", scaled(2))+f.update("db", scaled(3)), "")
				release(f, last.NodeID)
				f.settle()
				f.equal(f.converged("db"), true)
			})
		})
	}
}

func TestOrphanedTaskKeepsItsOrdinal(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.create("db", identity, scaled(1))
		orphan := *f.tasks("db")[0]
		f.node(orphan.NodeID, statetest.Down, func(n *state.Node) { n.DownSince = time.Now() })
		f.settle()
		orphan.Desired, orphan.Status.State = taskstate.Shutdown, taskstate.Orphaned
		f.Put(&orphan)
		f.settle()
		f.equal(f.nodes("db"), "")
		f.node(orphan.NodeID, active)
		f.settle()
		f.equal(f.converged("db") && f.View().Task(orphan.ID) == nil, true)
	})
}

func TestPartition(t *testing.T) {
	partition := func(n int) edit { return policy(schedspec.Policy{Partition: n}) }
	inFleet(t, func(f *fleet) {
		f.create("db", identity, runs("v1"))
		f.equal(f.update("db", partition(2), runs("v2")), "-3 +3")
		f.equal(f.converged("db"), true)
		f.explains("db", "partition 2 keeps 2 of the tasks", "--update-partition 0 db")
		var upToDate []swarm.Task
		f.ok(f.request(http.MethodGet, `/tasks?filters={"_up-to-date":{"true":true},"desired-state":{"running":true}}`, nil, &upToDate))
		f.equal(len(upToDate), 3)
		f.crash(f.tasks("db")[0])
		f.settle()
		f.equal(f.images("db"), "v1 v1 v2")
		f.update("db", scaled(0))
		for i := range 12 { // more revisions than are kept
			f.change("db", runs(fmt.Sprint("w", i)))
		}
		f.settle()
		f.update("db", scaled(3), runs("v3"))
		f.equal(f.images("db"), "v1 v1 v3")
		f.equal(f.update("db", partition(0)), "-2 +2 -1 +1")
		f.equal(f.View().ServiceByName("db").PartitionRevision, uint64(0))
	})
}

func TestTaskThatIsNotReady(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.create("web", runs("v1"), updateOrder(swarm.UpdateOrderStartFirst, 1))
		first := f.tasks("web")[0]
		f.unready[first.ID], f.log = true, nil
		f.settle()
		f.equal(f.converged("web") || len(f.log) > 0, false)
		f.equal(f.update("web", scaled(2)), "-1")

		f.equal(f.update("web", runs("unready")), "+2") // the old task keeps serving
		f.equal(f.update("web", func(s *api.ServiceSpec) { s.Labels = map[string]string{"a": "b"} }), "")
		f.update("web", runs("v2"))
		f.equal(f.images("web"), "v2 v2")

		f.create("db", scaled(1))
		f.unready[f.tasks("db")[0].ID] = true
		f.settle()
		f.create("app", scaled(1), func(s *api.ServiceSpec) { s.DependsOn = []api.Dependency{{Service: "db", Condition: api.Healthy}} })
		f.equal(len(f.tasks("app")), 0)
		clear(f.unready)
		f.settle()
		f.equal(len(f.tasks("app")), 1)
	})
}

func TestRollbackToNoIdentityDropsTheOrder(t *testing.T) {
	rollBack := func(s *api.ServiceSpec) {
		s.UpdateConfig = &swarm.UpdateConfig{Parallelism: 1, FailureAction: swarm.UpdateFailureActionRollback, Monitor: time.Minute}
	}
	for _, manual := range []bool{true, false} {
		inFleet(t, func(f *fleet) {
			f.create("db", runs("v1"), rollBack)
			if manual {
				f.update("db", identity, ordered, runs("v2"))
				s := f.View().ServiceByName("db")
				f.ok(f.request(http.MethodPost, fmt.Sprintf("/services/db/update?rollback=previous&version=%d", s.Version.Index), s.Spec, nil))
			} else {
				f.change("db", identity, ordered, runs("v2"))
				for !strings.Contains(f.images("db"), "v2") {
					f.pass(time.Second)
				}
				f.crash(f.tasks("db")...)
			}
			f.settle()
			f.equal(f.images("db"), "v1 v1 v1")
			f.update("db", runs("v3"))
			f.equal(f.images("db"), "v3 v3 v3")
		})
	}
}
