//go:build docker

package stack

import (
	"path"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// TestStacksWrittenForSwarm deploys files from h1. They are in its /run, which h2 does not share.
func TestStacksWrittenForSwarm(t *testing.T) {
	tiertest.FullOnly(t)
	s := harness.FormSite(t, 3, 1, lab.HostConfig{Engine: "newest"}, lab.HostConfig{Engine: "installed"}, lab.HostConfig{Engine: "newest"})
	scenarios := harness.Scenarios{}
	for name, run := range map[string]func(*testing.T, *harness.Site, project){
		"binds": missingBinds, "takeover": takeover, "periodic": periodicAndAbsent,
		"slow": slowDependency, "elsewhere": anotherNode, "broken": failureLogs, "refused": refusalHasLine,
	} {
		scenarios[name] = func(t *testing.T, s *harness.Site) { run(t, s, project{t, s.Host(1), name}) }
	}
	s.Parallel(t, scenarios)
}

// project is a directory on a host, and the stack of the same name.
type project struct {
	t    *testing.T
	host *lab.Host
	name string
}

func (p project) path(file string) string { return path.Join("/run/projects", p.name, file) }

func (p project) write(file, content string) {
	p.t.Helper()
	_, err := p.host.RunInput(p.t.Context(), content, "install", "-D", "-m", "755", "/dev/stdin", p.path(file))
	harness.Must(p.t, err)
}

// expect runs "shoal stack COMMAND", and checks its exit code and output.
func (p project) expect(command string, code int, texts ...string) string {
	p.t.Helper()
	args := []string{"stack", command, "-c", p.path("compose.yaml"), p.name}
	if command == "deploy" {
		args = slices.Insert(args, 2, "--wait-timeout", "4m")
	}
	out, got := harness.ExitCode(p.t, p.host, args...)
	if got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		p.t.Fatalf("stack %s: exit code %d, want %d and %q:\n%s", command, got, code, texts, out)
	}
	p.t.Log(out)
	return out
}

func missingBinds(t *testing.T, s *harness.Site, p project) {
	p.write("compose.yaml", `
services:
  app:
    image: web:1
    deploy: {mode: global, update_config: {parallelism: 0}}
    volumes:
      - ./state:/state
      - ./site.conf:/etc/site.conf:ro
      - ./conf:/conf:ro
      - {type: bind, source: ./explicit, target: /explicit, bind: {create_host_path: true}}
`)
	p.write("conf/sub/script", "#!/bin/web cat\nexecuted")
	for _, content := range []string{"first", "second"} {
		p.write("site.conf", content)
		p.expect("deploy", 0)
		p.expect("plan", 0)
		for _, h := range s.Hosts() {
			id, err := h.Docker(t.Context(), "ps", "-q", "-f", "name=binds_app")
			harness.Must(t, err)
			for want, command := range map[string][]string{content: {"/bin/web", "cat", "/etc/site.conf"}, "executed": {"/conf/sub/script"}} {
				if got, err := h.Docker(t.Context(), append([]string{"exec", strings.TrimSpace(id)}, command...)...); err != nil || !strings.Contains(got, want) {
					t.Errorf("%s: %v printed %q, want %q: %v", h.Name, command, got, want, err)
				}
			}
			mounts, err := h.Docker(t.Context(), "inspect", "-f", "{{.Mounts}}", strings.TrimSpace(id))
			if err != nil || strings.Contains(mounts, p.path("site.conf")) != (h == p.host) || strings.Contains(mounts, "/run/secrets") {
				t.Errorf("%s has the mounts %s: %v", h.Name, mounts, err)
			}
		}
	}
	for _, h := range harness.Others(s.Hosts(), p.host) {
		if got, err := h.Run(t.Context(), "ls", "-p", p.path("")); err != nil || got != "explicit/\nstate/\n" {
			t.Errorf("%s has %q: %v", h.Name, got, err)
		}
	}
	if got := harness.Shoal(t, p.host, "stack", "export", p.name); !strings.Contains(got, p.path("state")+":/state") || strings.Contains(got, "secrets") {
		t.Errorf("export:\n%s", got)
	}
}

func takeover(t *testing.T, s *harness.Site, p project) {
	const file = `
services:
  app:
    image: web:1
    expose: [8080]
    volumes: ["files:/srv/files/", "./data/:/data"]
    deploy: {placement: {constraints: [node.hostname==h1]}}
volumes: {files: {}}
`
	p.write("data/a", "a")
	p.write("compose.yaml", file)
	harness.Docker(t, p.host, "stack", "deploy", "-c", p.path("compose.yaml"), p.name)
	before := s.Converged(t, p.host, "takeover_app", 1)[0].ID
	p.expect("plan", 0, "no changes")
	p.expect("deploy", 0)
	p.expect("plan", 0, "no changes")
	if after := s.Converged(t, p.host, "takeover_app", 1)[0].ID; after != before {
		t.Errorf("task %s was replaced by %s", before, after)
	}
}

func periodicAndAbsent(_ *testing.T, _ *harness.Site, p project) {
	const file = `
services:
  app: {image: "web:1", depends_on: [setup, hourly, none, nowhere]}
  setup: {image: "web:1", command: [/bin/web, exit, "0"], deploy: {replicas: 1}}
  hourly: {image: "web:1", command: [/bin/web, echo, first], deploy: {restart_policy: {delay: 1h}}}
  none: {image: "web:1", deploy: {replicas: 0}}
  nowhere: {image: "web:1", deploy: {mode: global, placement: {constraints: [node.labels.gpu==true]}}}
`
	p.write("compose.yaml", file)
	p.expect("deploy", 0, `set restart: "no"`)
	p.write("compose.yaml", strings.Replace(file, "first", "second", 1))
	p.expect("deploy", 0)
}

// slowDependency has a database that becomes healthy after app has failed four times.
func slowDependency(_ *testing.T, _ *harness.Site, p project) {
	p.write("compose.yaml", `
services:
  db:
    image: web:1
    healthcheck: {test: [CMD, /bin/web, sleep, "25"], interval: 1s, timeout: 1m, start_period: 2m}
  app: {image: "web:1", command: [/bin/web, get, "http://db:8080/"], deploy: {restart_policy: {condition: on-failure, delay: 500ms}}}
  late: {image: "web:1", depends_on: {db: {condition: service_healthy}}}
`)
	p.expect("deploy", 0, "waiting for service slow_db to be healthy")
}

func anotherNode(t *testing.T, s *harness.Site, p project) {
	project{t, s.Host(3), p.name}.write("only/a", "a")
	p.write("compose.yaml", `
services:
  a: &app {image: "web:1", volumes: [{type: bind, source: ./only, target: /only}]}
  b: *app
  c: *app
`)
	p.expect("deploy", 0)
}

func failureLogs(t *testing.T, _ *harness.Site, p project) {
	p.write("key", "hunter-one\n")
	p.write("compose.yaml", `
services:
  app:
    image: web:1
    command: [/bin/web, exit, "hunter-one hunter-two visible"]
    environment: {DB_PASSWORD: hunter-two}
    secrets: [key]
secrets: {key: {file: key}}
`)
	if out := p.expect("deploy", 1, "Last log lines", "visible", "keep failing"); strings.Contains(out, "hunter") {
		t.Errorf("a secret was printed:\n%s", out)
	}
}

func refusalHasLine(_ *testing.T, _ *harness.Site, p project) {
	p.write("compose.yaml", "services:\n  app:\n    image: web:1\n    cap_add: [FLY]\n")
	p.expect("plan", 1, "compose.yaml:4: services.app.cap_add: ")
}
