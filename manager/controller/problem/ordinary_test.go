package problem_test

import (
	"fmt"
	"testing"
	"time"

	"shoal/api/notify"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestOrdinaryEventsRaiseNothing(t *testing.T) {
	stopped := []func(*state.Task){statetest.Desired(taskstate.Shutdown), statetest.Observed(taskstate.Shutdown)}
	for name, event := range map[string]struct {
		lasts time.Duration
		begin func(*cluster)
	}{
		"restart of a daemon": {25 * time.Second, func(c *cluster) {
			c.Put(downNode("n1"))
			silenceNodes(c)
		}},
		"reboot after a drain": {14 * time.Minute, putting(statetest.Node("n1", statetest.Down, statetest.Drained), webTask("t1", 1, stopped...))},
		"slow pull":            {13 * time.Minute, putting(webTask("t1", 1, statetest.Observed(taskstate.Preparing)))},
		"sleep":                {time.Hour, sleep},
		"election":             {8 * time.Second, reporting(func(r *reports) { r.hasNoLeader = true })},
		"first certificate":    {4 * time.Minute, func(c *cluster) { c.putCertificate("", 90*day, "") }},
		"scaled to zero": {time.Hour, func(c *cluster) {
			c.putWeb(0, nil)
			c.Put(webTask("t1", 1, stopped...))
		}},
		"drain without room": {14 * time.Minute, func(c *cluster) {
			c.putWeb(2, nil)
			c.Put(statetest.Node("n2", statetest.Drained), statetest.Task("t2", "web", 2, "n2", stopped...), webTask("t3", 2, unplaced))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, state.Level, func(c *cluster) {
				event.begin(c)
				writes := c.View().Index()
				c.pass(event.lasts)
				c.wantNoProblems()
				if c.View().Index() != writes {
					t.Error("something was stored")
				}
			})
		})
	}
}

func TestLongRollingUpdateRaisesNothing(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.putWeb(2, nil)
		for i := range 30 {
			id := fmt.Sprint("new", i)
			c.Put(webTask(id, 2, statetest.Observed(taskstate.Starting)))
			c.pass(2 * time.Minute)
			c.wantNoProblems()
			c.Apply(state.Delete(state.KindTask, id))
		}
	})
}

func TestLastingProblemCausesNoWrites(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.Put(downNode("n1"))
		c.pass(20 * time.Minute)
		writes := c.View().Index()
		c.elect()
		c.pass(time.Hour)
		if c.View().Index() != writes {
			t.Errorf("writes for %+v", c.leader.List(nil))
		}
	})
}

func TestFrequentElectionsHideNoWaitingTask(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.putWeb(2, nil)
		c.Put(webTask("t2", 2, unplaced))
		for range 3 {
			c.pass(2 * time.Minute)
			c.elect()
		}
		c.pass(time.Second)
		if listed := c.leader.List(nil); len(listed) != 1 || time.Since(listed[0].StartedAt) < 6*time.Minute {
			t.Errorf("got %+v", listed)
		}
	})
}

func TestRemovingAnObjectEndsItsProblem(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		requesting(10, 10)(c)
		c.Put(downNode("n2"), webTask("t1", 1, unplaced))
		c.pass(2 * time.Minute)
		if listed := c.leader.List(nil); len(listed) != 3 {
			t.Fatalf("got %+v", listed)
		}
		c.Apply(state.Delete(state.KindNode, "n2"), state.Delete(state.KindService, "web"))
		c.pass(10 * time.Second)
		if left := c.follower.List(nil); len(left) > 0 {
			t.Errorf("left: %+v", left)
		}
	})
}

func TestRestoreIsReportedOnce(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		restore := func() {
			next := *c.View().Cluster()
			next.Era = uint64(time.Now().Unix())
			c.Put(&next)
			c.elect()
			c.pass(5 * time.Minute)
			c.wantNoProblems()
		}
		restore()
		c.elect()
		c.pass(2 * day)
		c.wantStatuses(notify.ClusterRestored, notify.Notice)
		restore()
		c.wantStatuses(notify.ClusterRestored, notify.Notice, notify.Notice)
	})
}

func TestElectionDoesNotDelayAServiceWithoutANode(t *testing.T) {
	inCluster(t, state.Level, func(c *cluster) {
		c.Apply(state.Delete(state.KindTask, "t1"))
		c.Put(webTask("t2", 1, unplaced))
		c.pass(40 * time.Second)
		c.elect()
		c.pass(30 * time.Second)
		if listed := c.leader.List(nil); len(listed) != 1 || listed[0].Kind != notify.ServiceDown {
			t.Errorf("got %+v", listed)
		}
	})
}
