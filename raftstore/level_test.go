package raftstore

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/docker/docker/api/types/swarm"

	"shoal/raftstore/state"
)

const next = state.Level + 1

// use puts the cluster on a feature level.
func use(level int) Plan {
	return func(*state.View) ([]state.Change, error) {
		return []state.Change{state.Put(&state.Cluster{ClusterInfo: swarm.ClusterInfo{ID: "c1"}, FeatureLevel: level, FeatureVersion: fmt.Sprint("v", level)})}, nil
	}
}

// try writes an object and a field that only the next level has.
func try(v *state.View) ([]state.Change, error) {
	c := *v.Cluster()
	c.Trial = "new"
	return []state.Change{state.Put(&state.Trial{ID: "new"}), state.Put(&c)}, nil
}

// levels are managers of the levels given by their ids, on disk.
func levels(t *testing.T, of map[string]int) *cluster {
	dir := t.TempDir()
	c := newCluster(t, len(of), func(cfg *Config) { cfg.Dir, cfg.TrailingEntries, cfg.Level = dir, 4, of[cfg.NodeID] })
	must(t, c.updateAnywhere(t.Context(), use(state.Level)))
	return c
}

// While one manager is of the present level nothing newer is written, whoever
// leads, and all hold the same state; so each may be started as it was before.
func TestLevelsLiveTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		of := map[string]int{"n1": state.Level, "n2": next, "n3": next}
		c := levels(t, of)
		defer c.close()
		led := map[int]bool{}
		for i := range 12 {
			lead := c.leader()
			led[lead.cfg.Level] = true
			must(t, c.updateAnywhere(t.Context(), count))
			if err := c.updateAnywhere(t.Context(), try); err == nil || !strings.Contains(err.Error(), "requires feature level") {
				t.Fatalf("led by level %d, a change of the next one: %v", lead.cfg.Level, err)
			}
			c.settled()
			id := c.ids[i%3] // in turn: upgraded, and back
			must(t, c.stores[id].Close())
			of[id] = state.Level + next - of[id]
			c.open(id)
		}
		if !led[state.Level] || !led[next] {
			t.Errorf("levels that have led: %v, want both", led)
		}
		if v := c.settled(); counted(v) != 12 || v.Trial("new") != nil {
			t.Errorf("counted %d, trial %v", counted(v), v.Trial("new"))
		}
	})
}

// A manager that is too old for its cluster stops before it takes anything in,
// however that reaches it, and says which version it needs. With that it goes on.
func TestOldManagersStopAtANewLevel(t *testing.T) {
	for name, reach := range map[string]func(t *testing.T, c *cluster, lower func()){
		"entry": func(t *testing.T, c *cluster, lower func()) {
			lower()
			must(t, c.updateAnywhere(t.Context(), use(next)))
		},
		"log on its disk": func(t *testing.T, c *cluster, lower func()) {
			must(t, c.updateAnywhere(t.Context(), use(next)))
			must(t, c.updateAnywhere(t.Context(), try))
			c.settled()
			lower()
		},
		"snapshot on its disk": func(t *testing.T, c *cluster, lower func()) {
			must(t, c.updateAnywhere(t.Context(), use(next)))
			c.settled()
			must(t, c.stores["n3"].raft.Load().Snapshot().Error())
			lower()
		},
		"snapshot of the leader": func(t *testing.T, c *cluster, lower func()) {
			lower()
			c.cut("n3")
			must(t, c.updateAnywhere(t.Context(), use(next)))
			for range 10 {
				must(t, c.updateAnywhere(t.Context(), count))
			}
			for _, id := range []string{"n1", "n2"} {
				must(t, c.stores[id].raft.Load().Snapshot().Error())
			}
			c.heal("n3")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				of := map[string]int{"n1": next, "n2": next, "n3": next}
				c := levels(t, of)
				defer c.close()
				var err error
				start := func(level int) {
					must(t, c.stores["n3"].Close())
					of["n3"] = level
					err = c.reopen("n3")
				}
				reach(t, c, func() { start(state.Level) })
				refused := err != nil // to open at all
				old := c.stores["n3"]
				c.until("the old manager stops")(func() bool { return refused || old.Err() != nil })
				if err = errors.Join(err, old.Err()); !errors.Is(err, state.ErrNewer) || !strings.Contains(err.Error(), fmt.Sprintf("start shoal v%d or later", next)) {
					t.Errorf("it stops with %v", err)
				}
				if v := old.View(); !refused && v.Cluster() != nil && v.Cluster().CurrentLevel() != state.Level {
					t.Error("it took in what it does not understand")
				}
				must(t, c.updateAnywhere(t.Context(), try)) // the others go on
				start(next)
				must(t, err)
				if v := c.settled(); v.Trial("new") == nil || v.Cluster().Trial != "new" {
					t.Error("the state lacks what the new level brought")
				}
			})
		})
	}
}
