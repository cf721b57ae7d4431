package lineage

import (
	"fmt"
	"testing"
	"time"

	"shoal/api/access"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestOwnersOfCredentialsFromOlderVersions(t *testing.T) {
	rules := []access.Rule{{ID: 1, Rights: access.Rights{Role: access.Viewer}}, {ID: 2, Rights: access.Rights{Role: access.Admin}}}
	store := statetest.New(&state.Cluster{FeatureLevel: 4}, &state.Provider{Spec: access.ProviderSpec{Name: "company"}, Rules: rules})
	store.Put(&state.Credential{ID: "laptop", Hash: "1", Identity: access.Identity{Name: "laptop"}, CreatedBy: "ops@example.com via company (admin)"})
	for author, want := range map[string]string{
		"uid 0 (root) on node h1":             "ci [] []",
		"uid 0 (root) for dev on node h1":     "dev [dev] []",
		"uid 1000 (dev) on node h1":           "dev [dev] []",
		"client dev":                          "dev [dev] []",
		"token removed (admin)":               "removed [removed] []",
		"ops@example.com via company (admin)": "ops@example.com [ops@example.com] [2]",
		"token laptop (admin)":                "ops@example.com [ops@example.com laptop] [2]",
	} {
		c := &state.Credential{Identity: access.Identity{Name: "ci"}, CreatedBy: author}
		c.CreatedAt = store.View().Credential("laptop").CreatedAt.Add(time.Hour)
		if listed := Present(store.View(), c); fmt.Sprint(listed.Owner+" ", listed.Ancestors, listed.Rules) != want {
			t.Errorf("%s: got %+v, want %s", author, listed.Origin, want)
		}
	}
}
