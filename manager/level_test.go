package manager

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/core/assignment"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestPlanLevel(t *testing.T) {
	now := time.Unix(1_700_000_000, 0).UTC()
	long, short := now.Add(-finalizeAfter), now.Add(-time.Hour)
	runs := func(id string, level int) api.NodeRelease {
		return api.NodeRelease{ID: id, Level: level}
	}
	silent := api.NodeRelease{ID: "m2", Err: "no answer"}
	for name, c := range map[string]struct {
		m2     api.NodeRelease // what the other manager says
		since  time.Time
		atOnce bool
		level  int // after it
		ready  time.Time
	}{
		"all have just got it":               {m2: runs("m2", 2), level: 1, ready: now},
		"all have had it for an hour":        {m2: runs("m2", 2), since: short, level: 1, ready: short},
		"all have had it for a day":          {m2: runs("m2", 2), since: long, level: 2},
		"a user does not wait":               {m2: runs("m2", 3), since: short, atOnce: true, level: 2},
		"a user is the first to ask":         {m2: runs("m2", 2), atOnce: true, level: 2},
		"one is older":                       {m2: runs("m2", 1), atOnce: true, level: 1},
		"one went back":                      {m2: runs("m2", 1), since: long, level: 1},
		"one does not answer":                {m2: silent, since: long, atOnce: true, level: 1, ready: long},
		"one has come since they were asked": {m2: runs("gone", 2), since: long, atOnce: true, level: 1, ready: long},
	} {
		cluster := &state.Cluster{ClusterInfo: swarm.ClusterInfo{ID: "c1"}, FeatureReadyAt: c.since}
		v := statetest.View(cluster, statetest.Node("m1", statetest.Manager), statetest.Node("m2", statetest.Manager), statetest.Node("w1"))
		said := []api.NodeRelease{runs("m1", 2), c.m2}
		got := cluster
		for _, change := range planLevel(v, said, api.Release{Version: "v2", Level: 2}, now, c.atOnce) {
			got = change.Object().(*state.Cluster)
		}
		if got.CurrentLevel() <= state.Level { // a view of this version holds no other
			v := statetest.View(got, statetest.Node("m1", statetest.Manager), statetest.Node("m2", statetest.Manager))
			if again := planLevel(v, said, api.Release{Version: "v2", Level: 2}, now, false); again != nil {
				t.Errorf("%s: planned again at once: %v", name, again)
			}
		}
		if got.CurrentLevel() != c.level || !got.FeatureReadyAt.Equal(c.ready) || (got.FeatureVersion == "v2") != (c.level == 2) {
			t.Errorf("%s: level %d of %q, ready %s; want %d, %s", name, got.CurrentLevel(), got.FeatureVersion, got.FeatureReadyAt, c.level, c.ready)
		}
	}
}

func TestFinalizationEncryptsUnlessAUserHasDeclined(t *testing.T) {
	const released = 5
	switchingBack := state.Transport{Step: assignment.EncryptSend}
	encrypted := state.Transport{Encrypt: true, Step: assignment.EncryptAll}
	for name, c := range map[string]struct {
		level     int
		transport state.Transport
		choices   []string // values of "shoal update --encrypt" before the finalization
		want      state.Transport
	}{
		"no choice":            {level: released, transport: state.Transport{MTU: 1400}, want: state.Transport{Encrypt: true, MTU: 1400}},
		"already encrypted":    {level: released, transport: encrypted, want: encrypted},
		"declined":             {level: released, choices: []string{api.EncryptNone}},
		"declined, then asked": {level: released, choices: []string{api.EncryptNone, api.EncryptAll}, want: state.Transport{Encrypt: true}},
		"switching back":       {level: released, transport: switchingBack, want: switchingBack},
		"a later upgrade":      {level: released + 1},
	} {
		cluster := &state.Cluster{ID: "c1", FeatureLevel: c.level, Transport: c.transport}
		for _, choice := range c.choices {
			v := statetest.View(cluster)
			sent := api.SwarmSpec{Encrypt: &choice}
			changes, err := control.PlanSwarmUpdate(v, v.Cluster().Version.Index, sent, control.Rekeying{})
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			cluster = changes[0].Object().(*state.Cluster)
		}
		changes := planLevel(statetest.View(cluster), nil, api.Release{Level: c.level + 1}, time.Now(), true)
		got := changes[0].Object().(*state.Cluster)
		if got.Transport != c.want || len(got.Spec.Labels) > 0 {
			t.Errorf("%s: %+v with the labels %v, want %+v", name, got.Transport, got.Spec.Labels, c.want)
		}
	}
}
