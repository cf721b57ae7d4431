package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestKeysOfExtensionsTakeHyphens(t *testing.T) {
	load := func(keys string) (*Project, error) {
		file := appService + "    deploy: {x-disruption: {" + keys + "}}\n"
		return Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Dir: t.TempDir(), Stack: "s"})
	}
	if p, err := load("max-unavailable: 2"); err != nil || p.Spec.Services[0].Scheduling.Disruption.MaxUnavailable != "2" {
		t.Errorf("got %+v, %v", p, err)
	}
	if _, err := load("max-unavailable: 2, max_unavailable: 1"); !strings.Contains(fmt.Sprint(err), "another spelling of max_unavailable") {
		t.Errorf("both spellings: got %v", err)
	}
}
