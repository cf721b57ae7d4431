package kube

import (
	"fmt"
	"testing"

	"shoal/api/access"
	"shoal/api/ingress"
	"shoal/api/stackspec"
)

func TestRoutesWithoutAGrantAreSkipped(t *testing.T) {
	spec := stackspec.Spec{Services: make([]stackspec.Service, 1)}
	for _, host := range []string{"granted.test", "other.test", "*", "existing.test"} {
		spec.Services[0].Routes = append(spec.Services[0].Routes, ingress.Route{Host: host, Optional: true})
	}
	rights := access.Rights{Role: access.Deployer, Stacks: []string{"s"}, Grants: []access.Grant{"host:granted.test"}}
	if got := dropForbiddenRoutes(&spec, rights, []ingress.RouteStatus{{Route: ingress.Route{Host: "replaced.test"}}}); got != nil {
		t.Errorf("routes that replace a working one were skipped: %q", got)
	}
	warnings := dropForbiddenRoutes(&spec, rights, []ingress.RouteStatus{{Route: ingress.Route{Host: "existing.test"}}})
	if got := fmt.Sprint(spec.Services[0].Routes); got != "[host=granted.test,optional=true host=existing.test,optional=true]" || len(warnings) != 2 {
		t.Errorf("got %s and %q", got, warnings)
	}
}
