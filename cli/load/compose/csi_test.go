package compose

import (
	"fmt"
	"testing"

	"shoal/api/runspec"
)

func TestCSIDriver(t *testing.T) {
	spec := loadText(t, `
services:
  hcloud:
    image: hetznercloud/hcloud-csi-driver:v2
    command: [-controller, -node]
    x-csi: {name: hcloud, roles: [controller, node]}
    x-environment: {HCLOUD_TOKEN: {secret: hcloud}}
    deploy: {mode: global}
secrets: {hcloud: {external: true}}
`).Spec
	s := spec.Services[0]
	if got := fmt.Sprint(s.Run.CSI); got != "&{hcloud [controller node]}" {
		t.Errorf("got the driver %s", got)
	}
	if !runspec.OnHostNetwork(s.TaskTemplate.Networks) || len(spec.Networks) > 0 {
		t.Errorf("the service is on %v, and the stack has %v", s.TaskTemplate.Networks, spec.Networks)
	}
	roundTrip(t, "shop", spec)
}

func TestTopology(t *testing.T) {
	for _, volume := range []string{
		"{x-claim: {topology: {requisite: [{a.io/zone: a, rack: 1}], preferred: [{a.io/zone: a}]}}}",
		"{x-cluster-spec: {accessibility_requirements: {requisite: [{segments: {a.io/zone: a, rack: 1}}], preferred: [{segments: {a.io/zone: a}}]}}}",
	} {
		spec := loadVolume(t, volume).Spec
		if got := fmt.Sprint(spec.Claims[0].Topology); got != "&{[a.io/zone=a,rack=1] [a.io/zone=a]}" {
			t.Errorf("%s: got %s", volume, got)
		}
		roundTrip(t, "shop", spec)
	}
}
