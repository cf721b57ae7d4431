package overlay

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/usage"
	"shoal/core/assignment"
	"shoal/internal/backoff"
	"shoal/overlay/filter"
	"shoal/overlay/hold"
)

func wakingFabric() assignment.Known {
	k := webFabric()
	web := k.Services["web"]
	web.Wake = true
	return k.With(assignment.Fabric{Services: []assignment.Service{web}})
}

func TestPlanHoldsOnlyWithoutBackends(t *testing.T) {
	asleep := wakingFabric().With(assignment.Fabric{Gone: &assignment.Gone{Endpoints: []string{"t1", "t2"}}})
	for name, c := range map[string]struct {
		known   assignment.Known
		canHold bool
		want    filter.Demand
	}{
		"not metered":       {webFabric(), true, filter.Demand{}},
		"awake":             {wakingFabric(), true, filter.Demand{Counter: "web"}},
		"asleep":            {asleep, true, filter.Demand{Counter: "web", Hold: true}},
		"no kernel support": {asleep, false, filter.Demand{Counter: "web"}},
	} {
		f := here()
		f.canHold = c.canHold
		w := plan(c.known, f)
		if w.filter.VIPs[1].Demand != c.want || w.filter.Ports[0].Demand != c.want || (len(w.hold.VIPs) == 2 && len(w.hold.Ports) == 1) != c.want.Hold {
			t.Errorf("%s: planned %+v, %+v and %+v, want %+v", name, w.filter.VIPs, w.filter.Ports, w.hold, c.want)
		}
	}
}

func TestPlanTiesStartingTasksToTheirLinks(t *testing.T) {
	f := here()
	f.canHold, f.starting = true, []hold.Task{{ServiceID: "web", Addrs: []netip.Addr{addr("10.0.1.10"), addr("10.252.1.2")}}}
	want := []filter.Starting{{Addr: addr("10.0.1.10"), Link: "shoalb1001"}, {Addr: addr("10.252.1.2"), Link: "shoal0"}}
	if got := plan(wakingFabric(), f).filter.Starting; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMeter(t *testing.T) {
	to := func(protocol, target, backend string) filter.Connection {
		return filter.Connection{Protocol: protocol, Target: netip.MustParseAddrPort(target), Backend: addr(backend)}
	}
	table := []filter.Connection{
		to("tcp", "10.0.1.2:80", "10.0.1.11"), to("udp", "[fd00:9::2]:53", "fd00:9::10"), to("tcp", "192.0.2.1:8080", "10.252.2.2"),
		to("tcp", "192.0.2.1:9090", "10.0.1.10"),  // a host-mode port
		to("tcp", "127.0.0.1:8080", "172.17.0.2"), // a container of the engine
	}
	steps := []struct {
		name    string
		counter uint64
		table   []filter.Connection
		held    int
		want    usage.Traffic
	}{
		{"earlier connections are not new", 100, nil, 0, usage.Traffic{}},
		{"idle", 100, nil, 0, usage.Traffic{Idle: 3 * time.Second}},
		{"short connections", 112, nil, 0, usage.Traffic{Rate: 2}},
		{"open and held", 112, table, 1, usage.Traffic{Open: 4, Rate: 2}},
		{"closed since the last sample", 112, nil, 0, usage.Traffic{}},
		{"idle again", 112, nil, 0, usage.Traffic{Idle: 3 * time.Second}},
		{"the table was deleted", 6, nil, 0, usage.Traffic{Rate: 1}},
	}
	synctest.Test(t, func(t *testing.T) {
		m := newMeter()
		for _, step := range steps {
			m.counters = func() (map[string]uint64, error) { return map[string]uint64{"web": step.counter}, nil }
			m.connections = func(visit func(filter.Connection)) error {
				for _, c := range step.table {
					visit(c)
				}
				return nil
			}
			step.want.ServiceID = "web"
			if got, err := m.sample(wakingFabric(), map[string]int{"web": step.held}); err != nil || !slices.Equal(got, []usage.Traffic{step.want}) {
				t.Errorf("%s: got %+v, want %+v; error %v", step.name, got, step.want, err)
			}
			_ = backoff.Pause(t.Context(), 3*time.Second)
		}
		m.counters, m.connections = nil, nil // must not be called
		if got, err := m.sample(webFabric(), nil); got != nil || err != nil {
			t.Errorf("without a metered service: got %+v, error %v", got, err)
		}
	})
}
