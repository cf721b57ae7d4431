package constraint

import "testing"

func TestSetBasedConstraints(t *testing.T) {
	f := Facts{
		Hostname: "x exists", IP: "10.1.2.3", Role: "worker",
		NodeLabels: map[string]string{"zone": "a", "cpus": "8", "empty": "", "topology.kubernetes.io/zone": "z", "odd": "b in (c)"},
	}
	for expression, want := range map[string]bool{
		"node.labels.zone in (A, b)":                 true,
		"node.labels.zone IN(b)":                     false,
		"node.labels.zone notin (a)":                 false,
		"node.labels.none in (a)":                    false,
		"node.labels.none notin (a)":                 true,
		"node.labels.empty exists":                   true,
		"node.labels.none exists":                    false,
		"node.labels.none !exists":                   true,
		"node.labels.cpus>8":                         false,
		"node.labels.cpus >= 8":                      true,
		"node.labels.cpus < 10":                      true,
		"node.labels.cpus <= -1":                     false,
		"node.labels.zone < 1":                       false,
		"node.labels.none <= 0":                      false,
		"node.ip in (192.0.2.1, 10.0.0.0/8)":         true,
		"node.labels.topology.kubernetes.io/zone==z": true,
		// Swarm accepts these.
		"node.labels.odd==b in (c)":   true,
		"node.labels.odd != b in (c)": false,
		"node.hostname==x exists":     true,
		"node.hostname == exists":     false,
		"node.hostname != exists":     true,
	} {
		c, err := ParseStrict(expression)
		if err != nil || c.Match(f) != want {
			t.Errorf("%q: error %v, match %v", expression, err, c.Match(f))
		}
		if again, err := Parse([]string{c.String()}); err != nil || again[0] != c {
			t.Errorf("%q does not survive as %q: %v", expression, c, err)
		}
	}
	for _, expression := range []string{"node.labels.a in ()", "node.labels.a in (a,)", "node.labels.a in a", "zone exists", "node.labels.a > 1.5", "node.labels.a >"} {
		if _, err := Parse([]string{expression}); err == nil {
			t.Errorf("%q is accepted", expression)
		}
	}
}
