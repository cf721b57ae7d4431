package problem_test

import (
	"shoal/api/notify"
	"shoal/internal/taskstate"
	"shoal/raftstore/state"
)

func bypassedScenario() scenario {
	data := &taskstate.AnonymousData{Path: "/db", Mount: "/db/data", Volume: "shop_data", Cause: taskstate.VolumeAbove}
	return scenario{
		name: "anonymous data", kind: notify.VolumeBypassed, check: "volumes", audience: "shop",
		raise:  func(c *cluster) { c.Put(webTask("t1", 1, func(t *state.Task) { t.Status.Anonymous = data })) },
		repair: func(c *cluster) { c.Put(webTask("t1", 1)) },
	}
}
