package compose

import (
	"strings"
	"testing"
)

func TestMissingBindSources(t *testing.T) {
	const created, shipped, required = "created", "shipped", "required"
	for volumes, want := range map[string]struct{ fate, warning string }{
		"./state:/state":            {created, "is created empty"},
		"/srv/absent:/state":        {created, "is created empty"},
		"./conf.d:/conf.d":          {created, "is created empty"},
		"./site.conf:/site.conf:ro": {shipped, ""},
		"./conf:/conf:ro":           {shipped, ""},
		"{type: bind, source: ./conf, target: /conf, read_only: true}": {shipped, ""},
		"./conf:/conf:ro, ./conf:/edit":                                {required, "must exist on every node"},
		"./new:/conf:ro, ./new:/edit":                                  {created, "is created empty"},
		"./conf:/conf:ro, ./conf/sub:/edit":                            {required, "because a service writes to it"},
		"./large:/large:ro":                                            {required, "because it exceeds 500 KiB"},
		"./Caddyfile:/Caddyfile":                                       {required, "must exist on every node"},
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
