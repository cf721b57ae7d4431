//go:build docker

package filter

import (
	"testing"

	"shoal/internal/test/tiertest"
)

// weighted makes b2 the canary.
func weighted(weight uint32, affinity bool) Want {
	w := both()
	v, p := &w.VIPs[0], &w.Ports[0]
	p.Backends[1], p.Backends[2] = p.Backends[2], p.Backends[1]
	v.Ports = []PortMap{{Protocol: "tcp", Port: 81, Target: 80}}
	v.Canary, p.Canary, v.Affinity, p.Affinity = Canary{1, weight}, Canary{2, weight}, affinity, affinity
	return w
}

func TestCanaryWeight(t *testing.T) {
	tiertest.FullOnly(t)
	y, f := newYard(t), newFilter(t)
	y.serve("b1", "80")
	y.serve("b2", "80")
	apply(t, f, weighted(0, false))
	established, err := y.open("c", "10.252.1.100:80")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		weight      uint32
		affinity    bool
		least, most int // of 300; six standard deviations
	}{{0, true, 0, 0}, {100, true, 300, 300}, {15, false, 8, 82}, {85, false, 218, 292}} {
		apply(t, f, weighted(c.weight, c.affinity))
		for to, from := range map[string]string{
			"10.252.1.100:80": "c", "10.252.1.100:81": "c", "192.0.2.1:8080": "out", "[fd00:2::1]:8080": "out",
		} {
			counts := map[string]int{}
			for range 300 {
				backends, _ := y.asks(from, to, 1)
				if t.Failed() {
					return
				}
				counts[backends[0]]++
			}
			if counts["b2"] < c.least || counts["b2"] > c.most {
				t.Errorf("%+v: %s led to %v", c, to, counts)
			}
		}
	}
	switched := both()
	switched.VIPs[0].Backends, switched.Ports = addrs("10.252.1.3"), nil
	apply(t, f, switched)
	backend, _, err := say(established)
	if backend != "b1" {
		t.Errorf("the established connection reached %q: %v", backend, err)
	}
}
