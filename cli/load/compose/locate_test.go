package compose_test

import (
	"fmt"
	"strings"
	"testing"

	"shoal/cli/load/compose"
	"shoal/manager/plan/deploy"
)

func TestErrorsOfManagersAreLocatedAtTheirKey(t *testing.T) {
	const head = "services:\n  web:\n    image: web:1\n    ports: ['80:8080']\n    labels: {a: b}\n"
	for rest, want := range map[string]string{
		"    x-endpoints:\n      a: {ports: [{port: 80, target: 8080}]}\n      b: {ports: [{port: 80, target: 9090}]}": "6: services.web.x-endpoints: ",
		"    cap_add: [port]":                    "6: services.web.cap_add: ",
		"    working_dir: label":                 "6: services.web.working_dir: ",
		"    stop_signal: port":                  "6: services.web.stop_signal: ",
		"    cpu_period: 5":                      "6: services.web.cpu_period: ",
		"    environment: {A: '{{.Task.Port}}'}": "6: services.web.environment: ",
		"    deploy:\n      replicas: 2000000":   "7: services.web.deploy.replicas: ",
		"    deploy:\n      labels: {' ': b}":    "7: services.web.deploy.labels: ",
		"    x-probes:\n      startup: {tcp: {port: 80}}\n      liveness: {tcp: {port: 80}, period: 1ms}":    "8: services.web.x-probes.liveness: ",
		"    cap_add: [KILL]\n  proxy:\n    image: web:1\n    network_mode: service:web\n    cap_add: [FLY]": "10: services.proxy.cap_add: ",
		"    pre_start:\n      - command: [x]\n        working_dir: x":                                       "8: services.web.pre_start[0].working_dir: ",
		"    pre_start:\n      - {command: [x], per_replica: true, cap_add: [FLY]}":                          "7: services.web.pre_start[0].cap_add: ",
	} {
		p, err := compose.Load(t.Context(), compose.Options{Stack: "shop", Files: []string{"-"}, Stdin: strings.NewReader(head + rest)})
		if err != nil {
			t.Errorf("%s: %v", rest, err)
			continue
		}
		err = p.LocateError(deploy.CheckStack("shop", &p.Spec))
		if !strings.HasPrefix(fmt.Sprint(err), "standard input:"+want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
