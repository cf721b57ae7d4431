package service

import (
	"testing"

	"shoal/api"

	"github.com/google/go-cmp/cmp"

	"shoal/api/schedspec"
)

func TestSchedulingFlagsChangeOnlyWhatTheyName(t *testing.T) {
	old := &schedspec.Policy{Ordered: true, Tolerations: []schedspec.Toleration{{Key: "a", Effect: schedspec.NoSchedule}, {Key: "b"}}}
	got, err := updated(api.Settings{Scheduling: old}, "tolerate-rm", "a:NoSchedule", "affinity-add", "apart=self,scope=node.labels.zone",
		"node-affinity-add", "node.labels.zone in (a, b); weight=5", "disruption", "min_available=50%")
	want := &schedspec.Policy{
		Ordered: true, Tolerations: old.Tolerations[1:], Disruption: &schedspec.Budget{MinAvailable: "50%"},
		Affinity:     []schedspec.Affinity{{Services: []string{"db"}, Apart: true, Scope: "node.labels.zone"}},
		NodeAffinity: []schedspec.NodeTerm{{Constraints: []string{"node.labels.zone in (a, b)"}, Weight: 5}},
	}
	if diff := cmp.Diff(want, got.Scheduling); diff != "" || err != nil {
		t.Errorf("err %v, policy (-want +got):\n%s", err, diff)
	}
	if _, err := updated(api.Settings{}, "tolerate-rm", "a:NoSchedule"); err == nil {
		t.Error("a toleration that does not exist was removed")
	}
	for _, text := range []string{"", "near=a,apart=b", "weight=5", "near=a,weight=0", "near=a,scope=zone", "beside=a"} {
		if _, err := updated(api.Settings{}, "affinity-add", text); err == nil {
			t.Errorf("affinity %q is accepted", text)
		}
	}
}
