package kube

import (
	"context"
	"fmt"
	"strings"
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
	if got := dropForbiddenRoutes(&spec, rights, []ingress.RouteStatus{{Host: "replaced.test"}}); got != nil {
		t.Errorf("routes that replace a working one were skipped: %q", got)
	}
	warnings := dropForbiddenRoutes(&spec, rights, []ingress.RouteStatus{{Host: "existing.test"}})
	if got := fmt.Sprint(spec.Services[0].Routes); got != "[host=granted.test,optional=true host=existing.test,optional=true]" || len(warnings) != 2 {
		t.Errorf("got %s and %q", got, warnings)
	}
}

// clusterWithDNS has the DNS provider with its name.
type clusterWithDNS struct {
	clusterReader
	provider ingress.DNSProvider
}

func (c clusterWithDNS) RouteSettings(context.Context) (stored ingress.StoredSettings, _ error) {
	stored.Settings.DNS.Provider = c.provider
	return stored, nil
}

func TestWildcardOfCertManagerUsesTheDNSProvider(t *testing.T) {
	text := strings.NewReplacer("a.test", `"*.a.test"`, "spec: {", "spec: {tls: [{secretName: x}], ").
		Replace(ingressWith("i", "cert-manager.io/cluster-issuer: x", "/", "Prefix"))
	for provider, want := range map[ingress.DNSProvider]string{ingress.RFC2136: "[host=*.a.test]", "": "[host=*.a.test,tls=internal]"} {
		spec := mustTranslate(t, routedService+text, Options{}).Spec
		warnings, err := fitWildcards(t.Context(), clusterWithDNS{provider: provider}, &spec)
		if got := shortRoutes(spec.Services[0].Routes); err != nil || got != want || (len(warnings) == 0) != (provider != "") {
			t.Errorf("with the provider %q: got %s, %q and %v, want %s", provider, got, warnings, err, want)
		}
	}
}
