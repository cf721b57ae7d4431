package service

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/api/schedspec"
	"shoal/cli/command"
)

func TestSchedulingFlagsChangeOnlyWhatTheyName(t *testing.T) {
	old := &schedspec.Policy{Ordered: true, Tolerations: []schedspec.Toleration{{Key: "a", Effect: schedspec.NoSchedule}, {Key: "b"}}}
	f := schedulingFlags{
		flags:        []*command.Flag{{Changed: true}},
		tolerate:     pair{rm: []string{"a:NoSchedule"}},
		affinity:     pair{add: []string{"apart=self,scope=node.labels.zone"}},
		nodeAffinity: pair{add: []string{"node.labels.zone in (a, b); weight=5"}},
	}
	if err := f.budget.Set("min_available=50%"); err != nil {
		t.Fatal(err)
	}
	got, err := f.apply(old, "db")
	want := &schedspec.Policy{
		Ordered: true, Tolerations: old.Tolerations[1:], Disruption: &schedspec.Budget{MinAvailable: "50%"},
		Affinity:     []schedspec.Affinity{{Services: []string{"db"}, Apart: true, Scope: "node.labels.zone"}},
		NodeAffinity: []schedspec.NodeTerm{{Constraints: []string{"node.labels.zone in (a, b)"}, Weight: 5}},
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("err %v, policy (-want +got):\n%s", err, diff)
	}
	if _, err := f.apply(nil, "db"); err == nil {
		t.Error("a toleration that does not exist was removed")
	}
	for _, text := range []string{"", "near=a,apart=b", "weight=5", "near=a,weight=0", "near=a,scope=zone", "beside=a"} {
		if _, err := parseAffinity(text); err == nil {
			t.Errorf("affinity %q is accepted", text)
		}
	}
}
