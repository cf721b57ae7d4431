package cli

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"shoal/api"
)

func runWith(t *testing.T, f *fakeServer, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = Run(t.Context(), Config{Args: append([]string{"-H", f.host}, args...), Stdin: strings.NewReader(""), Stdout: &out, Stderr: &errs, Version: "1.2.3"})
	return code, out.String(), errs.String()
}

func TestDoctorExitsWithOneWhenSomethingIsBad(t *testing.T) {
	f := newFakeServer(t)
	for level, want := range map[api.Level]int{api.Bad: 1, api.Warn: 0} {
		d := api.Diagnosis{
			Nodes:    []api.NodeHealth{{NodeID: "a", Name: "host1", Reached: true}},
			Findings: []api.NodeFinding{{Node: "host1", Check: "engine", Level: level, Detail: "d", Remedy: "start it"}},
		}
		text, err := json.Marshal(d)
		if err != nil {
			t.Fatal(err)
		}
		f.doctor = string(text)
		code, out, errs := runWith(t, f, "doctor")
		if code != want || errs != "" || !strings.Contains(out, "host1, engine: start it") {
			t.Errorf("%s: exit %d, want %d\n%s%s", level, code, want, out, errs)
		}
		code, out, _ = runWith(t, f, "doctor", "--format", "json")
		var again api.Diagnosis
		if err := json.Unmarshal([]byte(out), &again); code != want || err != nil || len(again.Findings) != 1 {
			t.Errorf("%s as JSON: exit %d, %v\n%s", level, code, err, out)
		}
	}
}
