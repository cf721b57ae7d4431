package plan

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"shoal/api/schedspec"
	"shoal/api/stackspec"
	"shoal/internal/text/constraint"
)

func membersNamed(prefix string, hostnames ...string) (members []Member) {
	for _, name := range hostnames {
		members = append(members, Member{ID: prefix + name, Hostname: name})
	}
	return members
}

func TestReplaceAssignsEveryLostNode(t *testing.T) {
	for _, c := range []struct {
		lost, added []string
		want        string
	}{
		{[]string{"h2", "h1"}, []string{"b", "a"}, "[b:[h1] a:[h2]]"},
		{[]string{"h1", "h2", "h3"}, []string{"a"}, "[a:[h1 h2 h3]]"},
		{[]string{"h1", "h2", "h3"}, []string{"H3", "a"}, "[H3:[h3 h2] a:[h1]]"},
		{[]string{"h1"}, []string{"a", "b", "h1"}, "[h1:[h1]]"},
		{nil, []string{"a"}, "[]"},
	} {
		var got []string
		for _, r := range Replace(membersNamed("old-", c.lost...), membersNamed("", c.added...)) {
			got = append(got, fmt.Sprint(r.NodeID, ":", r.Hostnames))
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%v to %v: got %v, want %s", c.lost, c.added, got, c.want)
		}
	}
}

func TestReplaceMergesLabels(t *testing.T) {
	lost := membersNamed("old-", "h1", "h2")
	lost[0].Labels = map[string]string{"zone": "a", "disk": "ssd", DestinationLabel: "root@h1", FoundersLabel: "h1,h2", constraint.ReplacesLabel: "h0"}
	lost[1].Labels = map[string]string{"zone": "b", "disk": "ssd", "gpu": ""}
	lost[1].Taints = []schedspec.Taint{{Key: "gpu"}}
	want := []Takeover{{
		NodeID: "a", Hostnames: []string{"h1", "h2"},
		Labels:  map[string]string{"zone": "a", "disk": "ssd", "gpu": "", constraint.ReplacesLabel: "h1,h2,h0"},
		Dropped: []string{"the label zone=b of h2", "the taints of h2"},
	}}
	if got := Replace(lost, membersNamed("", "a")); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
	if got := Replace(lost, membersNamed("", "a", "b"))[1]; !slices.Equal(got.Taints, lost[1].Taints) || got.Dropped != nil {
		t.Errorf("a host that replaces only h2 gets %+v", got)
	}
}

func TestServicesDown(t *testing.T) {
	up := stackspec.Progress{Name: "up", Running: 1, Desired: 1}
	web := stackspec.Progress{Name: "web", Desired: 1}
	db := stackspec.Progress{Name: "db", Desired: 1}
	failed := stackspec.Progress{Name: "failed", Failed: true}
	for name, c := range map[string]struct {
		stacks [][]stackspec.Progress
		waited time.Duration
		want   string
	}{
		"running, done and asleep":  {[][]stackspec.Progress{{up, {Converged: true, Desired: 1}, {Sleeping: true}}}, 0, "[] false"},
		"only a lost volume":        {[][]stackspec.Progress{{up, db}}, 0, "[db] false"},
		"may not depend on it":      {[][]stackspec.Progress{{web, db}}, 0, "[web db] true"},
		"seems to depend on it":     {[][]stackspec.Progress{{web, failed}}, time.Minute, "[web failed] false"},
		"slow in another stack":     {[][]stackspec.Progress{{web}, {db}}, time.Minute, "[web db] true"},
		"held without desired task": {[][]stackspec.Progress{{{Name: "held", WaitsForData: true}}}, 0, "[held] true"},
	} {
		if got := fmt.Sprint(ServicesDown(c.stacks, []string{"db"}, c.waited)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
