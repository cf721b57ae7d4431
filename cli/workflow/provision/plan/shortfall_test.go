package plan

import (
	"net/netip"
	"strings"
	"testing"
)

func TestManagerShortfall(t *testing.T) {
	worker := Placement{Addr: netip.MustParseAddr("192.0.2.1")}
	manager := Placement{Addr: worker.Addr, Manager: true}
	blocked := Placement{Name: "root@h3"}
	for name, c := range map[string]struct {
		placed    []Placement
		requested int
		want      string
	}{
		"as planned":        {[]Placement{manager, manager, manager, blocked}, 0, ""},
		"two hosts":         {[]Placement{manager, blocked}, 0, ""},
		"one by choice":     {[]Placement{manager, worker, worker}, 1, ""},
		"a blocked host":    {[]Placement{manager, worker, blocked}, 0, "root@h3 must join again"},
		"more in a new run": {[]Placement{manager, worker, worker}, 3, "1 of the expected 3"},
	} {
		got := ManagerShortfall(c.placed, Roles{Managers: c.requested})
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q", name, got)
		}
	}
}
