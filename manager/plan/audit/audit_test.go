package audit

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"shoal/api/route"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestEveryWriteHasAPhrase(t *testing.T) {
	changeNothing := []string{
		"POST /shoal/v1/route-settings/plan", "POST /shoal/v1/login/start", "POST /shoal/v1/services/x/check-update", "POST /shoal/v1/destinations/x/test",
		"POST /shoal/v1/volumes/x/files", "POST /shoal/v1/volumes/x/files/download", "POST /shoal/v1/volume-backups", "POST /shoal/v1/backup-setup/check",
	}
	for _, rt := range route.For(route.Leader) {
		call := regexp.MustCompile(`\{\w+\}`).ReplaceAllString(rt.Pattern, "x")
		if _, _, found := phraseOf(call); !found && !strings.HasPrefix(call, "GET ") && !slices.Contains(changeNothing, call) {
			t.Errorf("%s has no phrase", rt.Pattern)
		}
	}
}

func TestRecordsOfEarlierVersionsAreWorded(t *testing.T) {
	const serviceID = "0123456789abcdefghijklmno"
	for want, record := range map[string]state.Audit{
		"created service web":                              {Call: "POST /services/create", What: []string{"put network n", "put service web"}},
		"updated service web":                              {Call: "POST /services/" + serviceID + "/update", What: []string{"put service web"}},
		"deployed stack shop":                              {Call: "POST /shoal/v1/stacks/shop", What: []string{"put service shop_web"}},
		"issued a certificate for client ci":               {Call: "POST /shoal/v1/certificates", What: []string{"certificate for client ci"}},
		"read secrets of release shop":                     {Call: "GET /shoal/v1/releases/shop/lookup", What: []string{"read secrets of release shop"}},
		`started to download "a" of backup 1 of volume db`: {Call: "POST /shoal/v1/volumes/db/files/download", What: []string{`download "a" of backup 1 of volume db`}},
		"put thing a, remove thing b":                      {Call: "POST /shoal/v1/things", What: []string{"put thing a", "remove thing b"}},
	} {
		if got := Action(&record); got != want {
			t.Errorf("%s: got %q, want %q", record.Call, got, want)
		}
	}
}

func TestOnlyASharedValueAppearsInSeveralStacks(t *testing.T) {
	shop, _ := statetest.Service("shop_web", 1, statetest.InStack("shop"))
	bank, _ := statetest.Service("bank_web", 1, statetest.InStack("bank"))
	v := statetest.View(clusterAt(state.Level), shop, bank)
	for call, want := range map[string][]string{
		"POST /shoal/v1/secrets/key/set":          {"shop", "bank"},
		"POST /shoal/v1/stacks/shop":              {"shop"},
		"POST /shoal/v1/services/shop_web/resume": nil,
		"POST /shoal/v1/quotas":                   nil,
	} {
		record := state.Audit{Call: call}
		Describe(v, &record, []state.Change{state.Put(shop), state.Put(bank)})
		if !slices.Equal(record.Stacks, want) {
			t.Errorf("%s is in the stacks %q, want %q", call, record.Stacks, want)
		}
	}
}

func clusterAt(level int) *state.Cluster {
	cluster := &state.Cluster{FeatureLevel: level}
	cluster.ID = "cluster"
	return cluster
}
