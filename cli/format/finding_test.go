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
		d.Findings = append(d.Findings, api.NodeFinding{Node: fmt.Sprint("n", i), Finding: api.Finding{Check: "clock", Level: api.Warn, Detail: "drifts", Remedy: "enable chrony"}})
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
		return api.NodeFinding{Node: from, Finding: api.Finding{Check: "to " + to, Level: api.Bad, Detail: "no reply", Remedy: "open the port"}}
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
  Largest clock offset: -49000ms on n49
  Longest round trip:   49.0ms from n49 to n0
  Smallest mesh MTU:    1401 from n1 to n0
For each node and path, run: shoal doctor --format json

NODE                    CHECK                            LEVEL     DETAIL
n17,n0,n1 and 47 more   to n17,to n0,to n1 and 47 more   bad       no reply
n0,n1,n2 and 47 more    clock                            warn      for example on n0: differs by 0s

What to do:
  n17,n0,n1 and 47 more, to n17,to n0,to n1 and 47 more: open the port
  n0,n1,n2 and 47 more, clock: enable chrony
`
	var out strings.Builder
	if err := WriteDiagnosis(&out, d); err != nil || out.String() != want {
		t.Errorf("error %v, output:\n%s", err, out.String())
	}
}
