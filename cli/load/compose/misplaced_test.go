package compose

import (
	"strings"
	"testing"
)

func TestIgnoredKeysAndLabelsAreReported(t *testing.T) {
	service := func(keys string) string { return "services: {web: {image: a, " + keys + "}}" }
	top := func(keys string) string { return keys + "\n" + service("") }
	for _, c := range []struct{ file, want string }{
		{service("x-claim: {}"), "web.x-claim: has no effect; did you mean volumes.NAME.x-claim?"},
		{service("x-backups: {}"), "volumes.NAME.x-claim.backup?"},
		{service("x-readiness: {}"), "services.web.x-probes.readiness?"},
		{service("x-routing: a.test:80"), `"x-route"?`},
		{service("x-Blue_Green: auto"), "services.web.deploy.update_config.x-blue-green?"},
		{service("x-hook: pre-install"), "ignored outside a chart"},
		{service("x-route: [{host: a.test, port: 80, x-allow: 10.0.0.0/8}]"), `x-route[0].x-allow: has no effect; did you mean "allow"?`},
		{service("deploy: {resources: {x-autoscale: max=3}}"), "services.web.deploy.x-autoscale?"},
		{service("deploy: {rollback_config: {x-retries: 1}}"), "services.web.deploy.update_config.x-retries?"},
		{service("ports: [{target: 80, x-route: a.test}]"), "services.web.x-route?"},
		{service("environment: {x-route: a.test}"), "services.web.x-route?"},
		{service("pre_start: [{command: a, x-route: a.test}]"), "services.web.x-route?"},
		{service("x-ports: [a.test:80/https]"), "web.x-ports: uncloud's key is ignored; use x-route"},
		{service("x-caddy: Caddyfile"), "use x-route"},
		{service("x-machines: [h1]"), "use deploy.placement.constraints"},
		{service("x-pre_deploy: {command: [migrate]}"), "use a job, and depends_on"},
		{top("x-route: a.test:80"), "services.NAME.x-route?"},
		{top("x-conect: [a]"), `"x-connect"?`},
		{top("networks: {default: {x-allow: []}}"), "services.NAME.x-allow?"},
		{top("volumes: {data: {x-backup: {}}}"), "volumes.data.x-claim.backup?"},
		{top("volumes: {data: {x-size: 1G}}"), "volumes.data.x-claim.size?"},
		{top("volumes: {data: {x-claim: {x-backup: {}}}}"), `"backup"?`},
		{top("volumes: {data: , x-claim: {}}"), "volumes.NAME.x-claim?"},

		{service("labels: [a=b,\n shoal.route=a.test:80]"), ":2: services.web.labels.shoal.route: ignored; move it to deploy.labels"},
		{top("volumes: {data: {labels: {traefik.http.routers.b.rule: a, traefik.http.routers.b.tls: b}}}"), "deploy.labels, with all of Traefik's labels"},
		{service("labels: [x-route=a]"), `"shoal.route" in deploy.labels?`},
		{service("labels: {x-route: a}"), "services.web.x-route?"},
		{service("labels: {shoal.docker_socket: read-only}"), `"shoal.docker-socket"?`},
		{service("annotations: {shoal.canary: a}"), "move it to deploy.labels"},
		{service("deploy: {labels: {shoal.routes.admin: a}}"), `"shoal.route.admin"?`},
		{service("deploy: {labels: {treafik.http.routers.b.rule: a}}"), `"traefik.http.routers.b.rule"?`},
		{top("volumes: {data: {labels: {shoal.sharable: a}}}"), `"shoal.volume.shareable"?`},
		{top("volumes: {data: {labels: {shoal.backup: a}}}"), "use the key backup in the x-claim"},

		{"x-environment: &env {A: b}\n" + service("environment: *env"), ""},
		{"x-routes: {web: &web a.test:80}\n" + service("x-route: *web"), ""},
		{top("x-ports: [80]"), ""},
		{service("environment: {x-ports: a}"), ""},
		{top("x-defaults: {x-route: a.test:80}\nx-context: prod"), ""},
		{service("x-owner: a, x-group: b, x-logging: c, x-volumes: [], x-casaos: {x-route: d}"), ""},
		{service("x-route: {host: a.test, port: 80, set_header: {x-route: a}}"), ""},
		{service("labels: &l {shoal.route: a.test:80}, deploy: {labels: *l}"), ""},
		{service("labels: {traefik.enable: 'false', com.example.route: a, shop.schedule: b}"), ""},
	} {
		got := findings(t, c.file)
		if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%s: warnings %q; want %q", c.file, got, c.want)
		}
	}
}

func TestUnknownKeyNamesTheExtension(t *testing.T) {
	for file, want := range map[string]string{
		"volumes: {data: {backup: {}}}":                   "did you mean volumes.data.x-claim.backup?",
		"services: {web: {X-Route: a}}":                   `did you mean "x-route"?`,
		"services: {web: {deploy: {canary: a}}}":          "did you mean services.web.deploy.update_config.x-canary?",
		"services: {web: {deploy: {environment: [A=b]}}}": "it belongs directly under a service",
	} {
		_, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "s", Dir: "/"})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v; want %q", file, err, want)
		}
	}
}
