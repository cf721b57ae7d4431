package compose_test

import (
	"strings"
	"testing"

	"shoal/cli/compose"
	"shoal/manager/stack/deploy"
)

func TestEndpointConflictIsLocatedAtItsKey(t *testing.T) {
	const file = `services:
  web:
    image: web:1
    ports: ["80:8080"]
    x-endpoints:
      a: {ports: [{port: 80, target: 8080}]}
      b: {ports: [{port: 80, target: 9090}]}
`
	p, err := compose.Load(t.Context(), compose.Options{Stack: "shop", Files: []string{"-"}, Stdin: strings.NewReader(file)})
	if err != nil {
		t.Fatal(err)
	}
	if err = deploy.CheckStack("shop", &p.Spec); err == nil {
		t.Fatal("the conflict was accepted")
	}
	if got := p.Locate(err.Error()); !strings.Contains(got, ":5: services.web.x-endpoints") {
		t.Errorf("got %q, want line 5 and x-endpoints", got)
	}
}
