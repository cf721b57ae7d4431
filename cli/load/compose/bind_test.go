package compose

import (
	"reflect"
	"strings"
	"testing"

	"shoal/api/stackspec"
)

func TestMissingBindSources(t *testing.T) {
	const created, shipped, required = "created", "shipped", "required"
	for volumes, want := range map[string]struct{ fate, warning string }{
		"./state:/state":            {created, ""},
		"/srv/absent:/state":        {created, ""},
		"./conf.d:/conf.d":          {created, ""},
		"./site.conf:/site.conf:ro": {shipped, ""},
		"./conf:/conf:ro":           {shipped, ""},
		"{type: bind, source: ./conf, target: /conf, read_only: true}": {shipped, ""},
		"./conf:/conf:ro, ./conf:/edit":                                {required, "must exist on every node"},
		"./new:/conf:ro, ./new:/edit":                                  {created, ""},
		"./conf:/conf:ro, ./conf/sub:/edit":                            {required, "because a service writes to it"},
		"./large:/large:ro":                                            {required, "because it exceeds 500 KiB"},
		"./absent.conf:/absent.conf:ro":                                {required, "must exist on every node"},
		"{type: bind, source: ../state, target: /state}":               {required, "must exist on every node"},
		"$DIR/conf:/conf:ro":                                           {required, "must exist on every node"},
		"./absent:/absent:ro":                                          {required, "must exist on every node"},
		"/var/run/absent:/socket":                                      {required, ""},
		"/srv/absent:/logs:ro":                                         {required, ""},
	} {
		dir := write(t, map[string]string{
			"compose.yaml": appService + "    volumes: [" + volumes + "]",
			"site.conf":    "", "Caddyfile": "a", "conf/sub/a": "a", "large/a": strings.Repeat("a", maxSecret),
		})
		p, err := Load(t.Context(), Options{Dir: dir, Stack: "s", Env: []string{"DIR=" + dir}})
		if err != nil {
			t.Fatal(err)
		}
		s, got := p.Spec.Services[0], required
		if c := s.TaskTemplate.ContainerSpec; s.Run != nil && s.Run.Binds[0].Target == c.Mounts[0].Target {
			got = created
			if len(p.Spec.Secrets) == 1 && c.Secrets[0].SecretName == p.Spec.Secrets[0].Name && c.Secrets[0].File.Name == s.Run.Binds[0].Archive {
				got = shipped
			}
		}
		warnings := strings.Join(p.Warnings, "\n")
		if got != want.fate || !strings.Contains(warnings, want.warning) || want.warning == "" && warnings != "" {
			t.Errorf("%s: %s with warnings %q, want %v", volumes, got, warnings, want)
		}
	}
}

func TestShippedFilesAreTheSameInEveryCheckout(t *testing.T) {
	const file = `
x-shipped-files: always
services:
  app:
    image: app
    x-shipped-files: ${WHEN}
    volumes: ["./a.conf:/a.conf:ro"]
    pre_start: [{command: [migrate]}, {command: [check], per_replica: true}]
  side:
    image: side
    network_mode: service:app
    volumes: ["./a.conf:/same.conf:ro", "./conf:/conf:ro"]
  db:
    image: db
    volumes: ["./a.conf:/a.conf:ro"]
`
	checkout := func(when string) *Project {
		dir := write(t, map[string]string{"compose.yaml": file, "a.conf": "a", "conf/b": "b"})
		p, err := Load(t.Context(), Options{Dir: dir, Stack: "s", Env: []string{"WHEN=" + when}})
		if err != nil {
			t.Fatal(err)
		}
		if len(p.Warnings) > 0 {
			t.Error(p.Warnings)
		}
		return p
	}
	for when, want := range map[string]int{"always": 4, "missing": 1} {
		p := checkout(when)
		copies := 0
		for _, m := range p.ShippedMounts() {
			if m.Source == stackspec.ShippedSource {
				copies++
			}
		}
		same := reflect.DeepEqual(p.Spec, checkout(when).Spec)
		if copies != want || same != (when == "always") {
			t.Errorf("%s: %d copies, want %d; the same in another checkout: %t", when, copies, want, same)
		}
	}
}
