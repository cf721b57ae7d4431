package compose

import (
	"fmt"
	"reflect"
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

func TestOtherSpellingsGiveTheSameSpec(t *testing.T) {
	load := func(keys string) *Project {
		file := "x-base: &base {user: u}\nservices:\n  a:\n    image: a\n    " + keys + "\n"
		p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Dir: t.TempDir(), Stack: "s"})
		if err != nil {
			t.Fatalf("%s: %v", keys, err)
		}
		return p
	}
	for _, c := range [][3]string{
		{"ports: [{target: 53, protocol: %s}]", "UDP", "udp"},
		{"ports: [{target: 53, mode: %s}]", "Host", "host"},
		{"ports: [53:53/%s]", "UDP", "udp"},
		{"volumes: [{type: bind, source: /a, target: /a, bind: {propagation: %s}}]", "RSlave", "rslave"},
		{"restart: %s", "Always", "always"},
		{"network_mode: %s", "HOST", "host"},
		{"pid: %s", "Host", "host"},
		{"deploy: {mode: %s}", "Global", "global"},
		{"deploy: {endpoint_mode: %s}", "DNSRR", "dnsrr"},
		{"deploy: {update_config: {failure_action: %s}}", "Rollback", "rollback"},
		{"deploy: {restart_policy: {condition: %s}}", "Always", "any"},
		{"deploy: {restart_policy: {condition: %s}}", "unless-stopped", "any"},
		{"deploy: {restart_policy: {condition: %s}}", "no", "none"},
		{"%s", "network_mode: default", ""},
		{"%s", "!!merge <<: *base", "user: u"},
		{"%s", `!!merge "<<": [*base]`, "user: u"},
		{"environment: {A: '%s .Sensor }}'}", "{{", `{{"{{"}}`},
		{"environment: ['A=pass%sword']", "{{", `{{"{{"}}`},
	} {
		if got, want := load(fmt.Sprintf(c[0], c[1])), load(fmt.Sprintf(c[0], c[2])); !reflect.DeepEqual(got.Spec, want.Spec) {
			t.Errorf("%q: the specs differ", c)
		}
	}
	for _, template := range []string{"A={{.Task.Slot}}", "A={{.Service.Labels.a}}", "A={{.Node.Misspelled}}"} {
		if got := load("environment: ['" + template + "']").Spec.Services[0].TaskTemplate.ContainerSpec.Env[0]; got != template {
			t.Errorf("%s became %s", template, got)
		}
	}
}
