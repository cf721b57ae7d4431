package chart_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"shoal/cli/load/chart"
	"shoal/cli/load/compose"
)

func TestCreateStarter(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "site")
	_, err := chart.Create(t.Context(), dir, "")
	must(t, err)
	warnings, err := chart.Lint(t.Context(), load(t, dir), chart.RenderOptions{Release: "r"})
	must(t, err)
	equal(t, "warnings", warnings, nil)
	out, err := chart.Render(t.Context(), load(t, dir), chart.RenderOptions{Release: "r"})
	must(t, err)
	equal(t, "hook", out.Content.Hooks[0].Service.Name, "r_test")
	contains(t, out.Content.Notes, "shoal app test r")

	_, err = chart.Create(t.Context(), dir, "")
	fails(t, err, "already exists")
}

func TestCreateFromCompose(t *testing.T) {
	dir := write(t, files{
		"compose.yaml": `
name: old
x-base: &base {image: "api:${TAG:-1}", restart: always}
services:
  my-api:
    <<: *base
    command: [sh, -c, 'echo $$HOME ${A:-${B:-b}} ${LEVEL:+on} {{ x }}']
    environment: [PLAIN=$LEVEL, LEVEL, UNSET, "SLOT={{.Task.Slot}}", "URL=${DATABASE}", "STACK=${COMPOSE_PROJECT_NAME}"]
    env_file: app.env
    volumes: [./html:/html:ro]
    configs: [site]
    secrets: [{source: tls.key, mode: 0440}]
    deploy: {replicas: 3}
  worker:
    extends: my-api
    ports: ["${PORT:-80}:80"]
  agent: {image: "agent:1", environment: {LEVEL: null, UNSET: null}, deploy: {mode: global}}
  debug: {image: "debug:1", profiles: [debug]}
configs: {site: {file: conf/site.conf}}
secrets: {tls.key: {file: key.der}}
`,
		".env":           "LEVEL=debug\nDATABASE=postgres://u:private-1@db\n",
		"app.env":        "TOKEN=private-2\n",
		"key.der":        "private-3\xff\x00",
		"conf/site.conf": "root $dir {{ x }}\n",
	})
	file, target := filepath.Join(dir, "compose.yaml"), filepath.Join(t.TempDir(), "app")
	notices, err := chart.Create(t.Context(), target, file)
	must(t, err)
	contains(t, strings.Join(notices, "\n"), "copied LEVEL from .env", "--set-file secrets.envFile1=", "--set-literal variables.DATABASE=")
	must(t, fs.WalkDir(os.DirFS(target), ".", func(name string, _ fs.DirEntry, err error) error {
		if data, _ := os.ReadFile(filepath.Join(target, name)); strings.Contains(string(data), "private-") {
			t.Errorf("%s contains private data", name)
		}
		return err
	}))
	_, err = chart.Render(t.Context(), load(t, target), chart.RenderOptions{Release: "r"})
	fails(t, err, "set variables.DATABASE")

	for _, profiles := range [][]string{nil, {"debug"}} {
		flags := chart.ValueFlags{
			SetLiteral: []string{"variables.DATABASE=postgres://u:private-1@db"},
			SetFile:    []string{"secrets.envFile1=" + filepath.Join(dir, "app.env"), `secrets.tls\.key=` + filepath.Join(dir, "key.der")},
		}
		var env []string
		if profiles != nil {
			flags.Set, env = []string{"profiles={debug},variables.PORT=81,variables.B=0"}, []string{"PORT=81", "B=0"}
		}
		want, err := compose.Load(t.Context(), compose.Options{Files: []string{file}, Stack: "r", Profiles: profiles, Env: env})
		must(t, err)
		got, err := chart.Render(t.Context(), load(t, target), chart.RenderOptions{Release: "r", Values: flags})
		must(t, err)
		if diff := cmp.Diff(want.Spec, got.Content.Spec); diff != "" {
			t.Errorf("the chart renders another stack (-compose +chart):\n%s", diff)
		}
	}
}

func TestCreateWritesNothingForABadComposeFile(t *testing.T) {
	for text, want := range map[string]string{
		"services: {web: {image: a, port: 80}}":                      "unknown key",
		"services: {web: {image: '${A'}}":                            "compose.yaml:1: invalid interpolation",
		"include: [b.yaml]\nservices: {web: {image: a}}":             "stack config",
		"services: {web: {image: a}}\nconfigs: {c: {file: missing}}": "compose.yaml:2: cannot copy missing",
	} {
		dir := write(t, files{"compose.yaml": text})
		_, err := chart.Create(t.Context(), filepath.Join(dir, "app"), filepath.Join(dir, "compose.yaml"))
		fails(t, err, want)
		if _, err := os.Stat(filepath.Join(dir, "app")); err == nil {
			t.Errorf("%q: the chart was written", text)
		}
	}
}

// converted returns a function that renders the chart of a compose file with a values file.
func converted(t *testing.T, text string) func(values string) (*chart.Rendered, error) {
	t.Helper()
	dir := write(t, files{"compose.yaml": text})
	_, err := chart.Create(t.Context(), filepath.Join(dir, "app"), filepath.Join(dir, "compose.yaml"))
	must(t, err)
	c := load(t, filepath.Join(dir, "app"))
	return func(values string) (*chart.Rendered, error) {
		return chart.Render(t.Context(), c, chart.RenderOptions{Release: "r", Values: chart.ValueFlags{Files: []string{"-"}}, Stdin: strings.NewReader(values)})
	}
}

func TestConvertedVariablesAreUnsetWhenNullOrEmpty(t *testing.T) {
	optional := converted(t, `services: {web: {image: web, env_file: [{path: a.env, required: false}],
  environment: {A: "${A}", B: "${B:-b}", C: "${C:+c}", D: null}}}`)
	for value, want := range map[string]string{
		"": "A= B=b C= D", "null": "A= B=b C= D", `""`: "A= B=b C= D", "0": "A=0 B=0 C=c D=0", "false": "A=false B=false C=c D=false",
	} {
		out, err := optional(strings.ReplaceAll("secrets: {envFile1: null}\nvariables:\n A: @\n B: @\n C: @\n D: @\n", "@", value))
		must(t, err)
		got := strings.Join(service(t, &out.Content, "web").TaskTemplate.ContainerSpec.Env, " ")
		equal(t, "environment for "+value, got, want)
	}
	required := converted(t, `services: {web: {image: web, environment: {A: "${DB_PASSWORD}"}}}`)
	for _, value := range []string{"", "null", `""`} {
		_, err := required("variables:\n DB_PASSWORD: " + value)
		fails(t, err, "set variables.DB_PASSWORD")
	}
}

func TestConvertedKeysAndValuesStayStrings(t *testing.T) {
	out, err := converted(t, `services:
  n: {image: "no", command: ["${N:-on}", "${Y:-010}", "${ON:-1e3}", "${Null:-null}", "${off:-1.10}"]}
  "1_0": {image: "010"}`)("")
	must(t, err)
	n := service(t, &out.Content, "n").TaskTemplate.ContainerSpec
	equal(t, "arguments", n.Args, []string{"on", "010", "1e3", "null", "1.10"})
	equal(t, "images", []string{n.Image, service(t, &out.Content, "1_0").TaskTemplate.ContainerSpec.Image}, []string{"no", "010"})
	contains(t, out.Content.Computed, "ON", "Null")
}

func TestConvertedServiceValuesOverrideVariables(t *testing.T) {
	renderWith := converted(t, `services:
  web: {image: "${IMAGE:?}", deploy: {replicas: "${N:-2}"}}
  base: {image: base}
  child: {extends: base}
  agent: {image: agent, deploy: {mode: global}}`)
	for values, want := range map[string]string{
		`variables: {IMAGE: a}`:                                       "a 2 base",
		`variables: {IMAGE: a, "N": 3}`:                               "a 3 base",
		`services: {web: {image: b, replicas: 7}, child: {image: c}}`: "b 7 c",
		`services: {web: {image: b, replicas: 0}}`:                    "b 0 base",
	} {
		out, err := renderWith(values)
		must(t, err)
		web, child := service(t, &out.Content, "web"), service(t, &out.Content, "child")
		equal(t, values, fmt.Sprintf("%s %d %s", web.TaskTemplate.ContainerSpec.Image, *web.Mode.Replicated.Replicas, child.TaskTemplate.ContainerSpec.Image), want)
	}
	_, err := renderWith("services: {web: {image: b}, agent: {replicas: 2}}")
	fails(t, err, "replicas")
}
