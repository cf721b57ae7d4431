package service

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/api"
	"shoal/api/schedspec"
)

func TestDependenciesAreChangedOneByOne(t *testing.T) {
	old := []api.Dependency{{Service: "cache", Condition: api.Started, Optional: true}, {Service: "db", Condition: api.Started}}
	got, err := updated(api.Settings{DependsOn: old}, "depends-on-add", "db:healthy", "depends-on-rm", "other")
	want := []api.Dependency{old[0], {Service: "db", Condition: api.Healthy}}
	if diff := cmp.Diff(want, got.DependsOn); diff != "" || err != nil {
		t.Errorf("err %v, dependencies (-want +got):\n%s", err, diff)
	}
}

// updated returns the extensions that "service update" sends for the service db, given flags and their values.
func updated(old api.Settings, flags ...string) (api.ServiceSpec, error) {
	u, spec := &updateFlags{serviceFlags: newServiceFlags(true)}, api.ServiceSpec{Settings: old}
	for flag := range slices.Chunk(flags, 2) {
		if err := u.Find(flag[0]).Set(flag[1]); err != nil {
			return spec, err
		}
	}
	spec.Name = "db"
	return u.applyExtensions(spec)
}

func TestOptionsTakeHyphensAndUnderscores(t *testing.T) {
	for flag, value := range map[string]string{
		"disruption": "max_unavailable=1", "readiness-probe": "http=80,initial_delay=1s", "endpoint-add": "db,headless,publish_not_ready",
		"autoscale": "cpu=70%,max=3,down_window=1m", "schedule": "@daily; start_within=1h",
	} {
		a, errA := updated(api.Settings{}, flag, value)
		b, errB := updated(api.Settings{}, flag, strings.ReplaceAll(value, "_", "-"))
		if none, _ := updated(api.Settings{}); errA != nil || errB != nil || !reflect.DeepEqual(a, b) || reflect.DeepEqual(a, none) {
			t.Errorf("--%s %s: got %+v (%v) and %+v (%v)", flag, value, a, errA, b, errB)
		}
	}
}

func TestUpdateOmitsSettingsThatItDoesNotChange(t *testing.T) {
	old := api.Settings{Rebalance: new("off"), Endpoints: []api.Endpoint{{Name: "db"}}, Scheduling: &schedspec.Policy{Partition: 2}}
	got, err := updated(old, "update-partition", "0")
	if diff := cmp.Diff(api.Settings{Scheduling: &schedspec.Policy{}}, got.Settings); diff != "" || err != nil || old.Scheduling.Partition != 2 {
		t.Errorf("error %v, old %+v, settings (-want +got):\n%s", err, old.Scheduling, diff)
	}
}
