package system

import (
	"bytes"
	"strings"
	"testing"

	"shoal/api"
	"shoal/cli/command"
)

func TestWriteFindings(t *testing.T) {
	var out bytes.Buffer
	s := &command.Shell{Out: &out}
	if err := WriteFindings(s, []api.Finding{{Check: "kernel", Level: api.OK, Detail: "all"}}, "table"); err != nil || !strings.Contains(out.String(), "kernel") {
		t.Errorf("%v\n%s", err, out.String())
	}
	out.Reset()
	if err := WriteFindings(s, []api.Finding{{Check: "kernel", Level: api.Bad}}, "json"); err == nil || !strings.Contains(out.String(), `"level": "bad"`) {
		t.Errorf("%v\n%s", err, out.String())
	}
}
