package format

import (
	"fmt"
	"strings"
	"testing"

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
