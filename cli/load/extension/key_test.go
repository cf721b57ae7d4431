package extension

import (
	"strings"
	"testing"

	"shoal/api"
	"shoal/api/jobspec"
	"shoal/api/schedspec"
)

func TestPrintShowsOnlyWhatIsSet(t *testing.T) {
	for want, settings := range map[string]api.Settings{
		"": {},
		"Scheduling:\n Rebalance:\toff\n Job:\t\t@daily\n": {Rebalance: new("off"), Job: &jobspec.Policy{Cron: []string{"@daily"}}},
		"Scheduling:\n Order:\t\tordered\n Partition:\t2\n Disruption:\tmin_available=1\n Tolerations:\n  *\n": {
			Scheduling: &schedspec.Policy{
				Ordered: true, Partition: 2, Disruption: &schedspec.Budget{MinAvailable: "1"}, Tolerations: []schedspec.Toleration{{}},
			},
		},
	} {
		var got strings.Builder
		Print(&got, Settings(&settings, Scope{}))
		if got.String() != want {
			t.Errorf("got %q, want %q", got.String(), want)
		}
	}
}
