package format

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/api"
)

func TestSharedFindingIsPrintedOnce(t *testing.T) {
	var d api.Diagnosis
	for i := range 50 {
		d.Findings = append(d.Findings, api.NodeFinding{Node: fmt.Sprint("n", i), Check: "clock", Level: api.Warn, Detail: "drifts", Remedy: "enable chrony"})
	}
	var out strings.Builder
	err := WriteDiagnosis(&out, d)
	if text := out.String(); err != nil || strings.Count(text, "drifts") != 1 || strings.Count(text, "chrony") != 1 || !strings.Contains(text, "n0,n1,n2 and 47 more") {
		t.Errorf("error %v, output:\n%s", err, text)
	}
}

func TestLargeClusterFitsOnAScreen(t *testing.T) {
	var d api.Diagnosis
	closedPort := func(from, to string) api.NodeFinding {
		return api.NodeFinding{Node: from, Check: "to " + to, Level: api.Bad, Detail: "no reply", Remedy: "open the port"}
	}
	for i := range 50 {
		name := fmt.Sprint("n", i)
		offset := time.Duration(-i) * time.Second
		d.Nodes = append(d.Nodes, api.NodeHealth{Name: name, Reached: true, Offset: offset})
		d.Pairs = append(d.Pairs, api.Pair{From: name, To: "n0", MeshRTT: time.Duration(i) * time.Millisecond, MeshMTU: 1400 + i})
		if i != 17 {
			d.Findings = append(d.Findings, closedPort(name, "n17"), closedPort("n17", name))
		}
		clock := api.Finding{Check: "clock", Level: api.Warn, Detail: fmt.Sprint("differs by ", offset), Remedy: "enable chrony"}
		d.Findings = append(d.Findings, api.NodeFinding{Node: name, Finding: clock})
	}
	const want = `Checked 50 of 50 nodes, and 50 paths between them.
On the other paths, only container traffic was checked.
  Largest clock offset: -49000ms on n49
  Longest round trip:   49.0ms from n49 to n0
  Smallest mesh MTU:    1401 from n1 to n0
For each node and path, run: shoal doctor --format json

NODE                   CHECK     LEVEL     DETAIL
n17                    paths     bad       no reply, between 49 pairs of nodes
n0,n1,n2 and 47 more   clock     warn      for example on n0: differs by 0s

What to do:
  n17, paths: open the port
  n0,n1,n2 and 47 more, clock: enable chrony
`
	var out strings.Builder
	if err := WriteDiagnosis(&out, d); err != nil || out.String() != want {
		t.Errorf("error %v, output:\n%s", err, out.String())
	}
}

func TestBrokenPathsNameTheirCause(t *testing.T) {
	var closedPorts [][2]string
	for _, closed := range []string{"h4", "h5", "h6", "h8"} {
		for other := range strings.FieldsSeq("h1 h2 h3 h4 h5 h6 h7 h8 h9") {
			if other != closed {
				closedPorts = append(closedPorts, [2]string{other, closed}, [2]string{closed, other})
			}
		}
	}
	for want, paths := range map[string][][2]string{
		"h4,h5,h6,h8 paths bad no reply, between 26 pairs of nodes":          closedPorts,
		"h1,h3 paths bad no reply, between h1 and h10, h3 and h6, h1 and h7": {{"h10", "h1"}, {"h1", "h10"}, {"h6", "h3"}, {"h1", "h7"}},
		"h4 to h8 bad no reply h8 to h4 bad no reply":                        {{"h4", "h8"}, {"h8", "h4"}},
	} {
		var d api.Diagnosis
		for _, p := range paths {
			finding := api.Finding{Check: "to " + p[1], Level: api.Bad, Detail: "no reply", Remedy: "open the port"}
			d.Findings = append(d.Findings, api.NodeFinding{Node: p[0], Finding: finding})
		}
		var out strings.Builder
		err := WriteNodeFindings(&out, d)
		text := strings.Join(strings.Fields(out.String()), " ")
		if err != nil || !strings.Contains(text, want) || strings.Count(text, "open the port") != 1 {
			t.Errorf("error %v, want %q and one remedy in:\n%s", err, want, out.String())
		}
	}
}
