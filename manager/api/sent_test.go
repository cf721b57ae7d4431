package api

import (
	"net/http"
	"testing"

	"shoal/api"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestWhichCommandsMayWriteBeforeFinalization(t *testing.T) {
	v := statetest.View(&state.Cluster{FeatureLevel: api.OldestLevel})
	for _, c := range []struct {
		agent, level string
		isRefused    bool
	}{
		{"shoal/2.0.0", "6", false},
		{"shoal/1.2.0", "5", false},
		{"shoal/1.2.0", "", false},
		{"shoal/1.1.0", "4", true},
		{"shoal/1.0.0", "", true},
	} {
		err := checkClient(v, http.Header{"User-Agent": {c.agent}, api.LevelHeader: {c.level}})
		if (err != nil) != c.isRefused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
