package chart_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/cli/load/chart"
	"shoal/core/tasktemplate"
)

func TestTextStaysText(t *testing.T) {
	t.Setenv("HOME", "/client")
	const text = " a$b $$ ${HOME} ${ {{.Task.ID}} {{{ \"q\" \\ é\n\tline\n\n"
	c := render(t, files{"templates/a.yaml": `{{ $v := quote .Values.v }}
services:
  web:
    image: web
    command: [{{ $v }}]
    environment: {V: {{ $v }}, HOME: }
    healthcheck: {test: {{ $v }}}
    volumes: [data:/data]
    read_only: "true"
  slot:
    image: web
    x-task-templates: true
    environment: [{{ quote "SLOT={{.Task.Slot}}" }}]
volumes: {data: {driver_opts: {o: {{ $v }}}}}
---
configs: {c: {content: {{ $v }}}}
secrets: {s: {content: {{ $v }}}, binary: {content: !!binary /wA=}}
`}, chart.RenderOptions{Values: chart.ValueFlags{SetLiteral: []string{"v=" + text}}})
	web, err := tasktemplate.Scope{}.ExpandSpec(service(t, c, "web").TaskTemplate.ContainerSpec)
	must(t, err)
	equal(t, "environment", web.Env, []string{"HOME", "V=" + text})
	got := []string{web.Args[0], web.Healthcheck.Test[1], web.Mounts[0].VolumeOptions.DriverConfig.Options["o"], string(c.Spec.Configs[0].Data), string(c.Spec.Secrets[1].Data)}
	equal(t, "text", got, slices.Repeat([]string{text}, len(got)))
	equal(t, "binary secret", c.Spec.Secrets[0].Data, []byte{0xff, 0})
	equal(t, "task template", service(t, c, "slot").TaskTemplate.ContainerSpec.Env, []string{"SLOT={{.Task.Slot}}"})
}

func TestManifest(t *testing.T) {
	out, err := tryRender(t, files{
		"templates/a.yaml":     webService + "volumes:\n---\n# nothing\n",
		"templates/b.yaml":     "services:\n  web:\n    user: me\n    environment:",
		"templates/empty.yaml": "{{ if false }}x{{ end }}\n",
		"templates/_x.tpl":     "not yaml: [",
		"templates/NOTES.txt":  `{{ .Release.Name }} {{ .Release.Revision }} {{ .Release.IsInstall }} [{{ getHostByName "localhost" }}]`,
	}, set())
	must(t, err)
	const second = "---\n# Source: app/templates/b.yaml\nservices:\n  web:\n    user: me\n    environment:\n"
	equal(t, "manifest", out.Content.Manifest, "---\n# Source: app/templates/a.yaml\n"+webService+"volumes:\n---\n# nothing\n"+second)
	equal(t, "notes", out.Content.Notes, "r 1 true []")
	equal(t, "user", service(t, &out.Content, "web").TaskTemplate.ContainerSpec.User, "me")
	shown, err := out.Show([]string{"templates/b*", "./templates/b.yaml"})
	must(t, err)
	equal(t, "shown", shown, second)
	_, err = out.Show([]string{"b.yaml"})
	fails(t, err, `matches "b.yaml"`)
}

func TestBadTemplates(t *testing.T) {
	web := func(keys string) string { return "services:\n  web:\n    image: web\n    " + keys + "\n" }
	for template, want := range map[string]string{
		"\n{{ .Values.a.b }}":       "app/templates/a.yaml:2:",
		"\n\n{{ if }}":              "app/templates/a.yaml:3",
		`{{ env "HOME" }}`:          `"env" not defined`,
		"":                          "renders no services",
		"text":                      "expected a compose file",
		"a: &a [*a]":                "after expanding aliases",
		"apiVersion: v1\nkind: Pod": "app/templates/a.yaml:1: Pod: metadata.name",
		"include: [x.yaml]":         "rendered line 1: include: not supported",
		"x-rehearse: true":          "rendered line 1: x-rehearse: not supported",
		web("user: a: b"):           "app/templates/a.yaml: rendered line 4: invalid YAML",
		web("imag: a"):              "app/templates/a.yaml: rendered line 4: services.web.imag: unknown key",
		web("image: b"):             "duplicate key",
		web("build: ."):             "build is not supported",
		web("<<: {build: .}"):       "build is not supported",
		web("profiles: [a]"):        "profiles is not supported",
		web("extends: {file: b.yaml, service: a}"):              "extends.file is not supported",
		web("volumes: [./a:/a]"):                                "relative to the client",
		web("volumes: [~/a:/a]"):                                "relative to the client",
		web("volumes: [{type: bind, source: a, target: /a}]"):   "relative to the client",
		web("env_file: chart.go"):                               "no such file in the chart",
		web("env_file: [{path: ../a}]"):                         "outside the chart",
		web("label_file: /a"):                                   "outside the chart",
		web("security_opt: [seccomp=/a]"):                       "outside the chart",
		web("environment: {A: {{ repeat 5000 `{{` | quote }}}"): "too long",
		webService + "secrets: {s: {file: chart.go}}":           "no such file in the chart",
		webService + "secrets: {s: {environment: HOME}}":        "cannot read the client's environment",
		webService + "secrets: {s: {content: [a]}}":             "must be a string",
		webService + "secrets: {s: {content: ''}}":              "must not be empty",
		webService + "secrets: {s: {}}":                         "set content or file",
		web("x-hook: pre-instal"):                               `unknown hook event "pre-instal"`,
		web("x-hook:"):                                          "a hook needs events",
		web("x-hook: {weight: 1}"):                              "a hook needs events",
		web("x-hook: {events: test, weight: a}"):                "must be an integer",
		web("x-hooks: test"):                                    "has no effect",
		web("x-hook: test\n    deploy: {mode: global}"):         "a hook is a job",
		web("x-hook: test\n    restart: always"):                "cannot always restart",
		web("x-hook: test\n    x-schedule: '@daily'"):           "cannot have a schedule",
		web("depends_on: [h]\n  h: {image: a, x-hook: test}"):   "cannot depend on the hook h",
	} {
		_, err := tryRender(t, files{"templates/a.yaml": template}, set())
		fails(t, err, want)
	}
}

func TestHookOutputLogPolicy(t *testing.T) {
	const policy = "helm.sh/hook-output-log-policy: hook-succeeded"
	compose := func(keys string) string {
		return "services: {web: {image: web}, a: {image: a, x-hook: pre-install, " + keys + "}}"
	}
	manifest := func(annotation string) string {
		return authSecret("", "key: a") + authPod + "---\napiVersion: v1\nkind: Pod\n" +
			"metadata: {name: a, annotations: {helm.sh/hook: pre-install, " + annotation + "}}\n" +
			"spec: {restartPolicy: Never, containers: [{name: a, image: a}]}"
	}
	for text, want := range map[string]bool{
		compose("labels: {" + policy + "}"):                                true,
		compose("annotations: {" + policy + "}"):                           true,
		compose("deploy: {labels: {" + policy + "}}"):                      true,
		compose("labels: [helm.sh/hook-output-log-policy=hook-succeeded]"): true,
		compose("labels: {helm.sh/hook-output-log-policy: hook-failed}"):   false,
		compose(""):      false,
		manifest(policy): true,
		manifest(""):     false,
	} {
		equal(t, text, render(t, files{"templates/a.yaml": text}, set()).Hooks[0].PrintsLogs(), want)
	}
}

func TestHooks(t *testing.T) {
	c := render(t, files{"templates/a.yaml": `
services:
  web: {image: web}
  a: {image: a, x-hook: pre-upgrade, depends_on: [web]}
  b: {image: a, x-hook: {events: [pre-install, test], weight: -5}, x-job: {retries: 2}}
  c: {image: a, annotations: {helm.sh/hook: "post-install, post-upgrade", helm.sh/hook-weight: "3"}, deploy: {mode: global-job}}
  d: {image: a, labels: [helm.sh/hook=test]}
  e: {extends: a}
`}, set())
	type summary struct {
		Events                []appspec.Event
		Weight                int
		Replicated, NoRestart bool
	}
	var got []summary
	for _, h := range c.Hooks {
		policy := h.Service.TaskTemplate.RestartPolicy
		got = append(got, summary{h.Events, h.Weight, h.Service.Mode.ReplicatedJob != nil, policy != nil && policy.Condition == swarm.RestartPolicyConditionNone})
	}
	equal(t, "hooks", got, []summary{
		{[]appspec.Event{appspec.PreUpgrade}, 0, true, true},
		{[]appspec.Event{appspec.PreInstall, appspec.OnTest}, -5, true, false},
		{[]appspec.Event{appspec.PostInstall, appspec.PostUpgrade}, 3, false, true},
		{[]appspec.Event{appspec.OnTest}, 0, true, true},
		{[]appspec.Event{appspec.PreUpgrade}, 0, true, true},
	})
	equal(t, "services", len(c.Spec.Services), 1)
}

func TestValuePrecedence(t *testing.T) {
	dir := write(t, files{"1.yaml": "b: 1\nc: 1\n---\nm: {z: 1}", "2.yaml": "c: 2\nd: 2\ngone: null", "text": "file"})
	c := render(t, files{
		"values.yaml": "a: 0\nb: 0\ngone: 0\nm: {x: 10000000}", "templates/a.yaml": webService, "templates/NOTES.txt": "{{ .Values }}",
	}, chart.RenderOptions{Values: chart.ValueFlags{
		Files:   []string{filepath.Join(dir, "1.yaml"), filepath.Join(dir, "2.yaml")},
		SetJSON: []string{`{"d":3,"e":3}`, "l=[1]"}, Set: []string{"e=4,f=4"}, SetString: []string{"f=5,g=5"},
		SetFile: []string{"g=" + filepath.Join(dir, "text"), "h=" + filepath.Join(dir, "text")}, SetLiteral: []string{"h=x,y"},
	}})
	equal(t, "values", c.Notes, "map[a:0 b:1 c:2 d:3 e:4 f:5 g:file h:x,y l:[1] m:map[x:10000000 z:1]]")
}

func TestReuse(t *testing.T) {
	version := func(defaults string) files {
		return files{"values.yaml": defaults, "templates/a.yaml": webService, "templates/NOTES.txt": "{{ .Values }}"}
	}
	previous := render(t, version("d: old\ngone: 1"), set("a=1,gone=null"))
	for _, c := range []struct {
		reuse     chart.Reuse
		set, want string
	}{
		{chart.ReuseDefault, "", "map[a:1 d:new]"},
		{chart.ReuseDefault, "b=2", "map[a:1 b:2 d:new]"},
		{chart.ResetValues, "b=2", "map[b:2 d:new gone:1]"},
		{chart.ResetValues, "", "map[d:new gone:1]"},
		{chart.ReuseValues, "b=2", "map[a:1 b:2 d:old]"},
		{chart.ResetThenReuseValues, "b=2", "map[a:1 b:2 d:new]"},
		{chart.ResetThenReuseValues, "a=null", "map[d:new]"},
	} {
		o := set(c.set)
		o.Previous, o.Reuse = previous, c.reuse
		got := strings.NewReplacer(" gone:<nil>", "", "a:<nil> ", "").Replace(render(t, version("d: new\ngone: 1"), o).Notes)
		equal(t, c.set, got, c.want)
	}
}

func TestReusedValuesKeepTheirTypes(t *testing.T) {
	all := files{"templates/a.yaml": webService, "templates/NOTES.txt": `{{ range $k, $v := .Values }}{{ printf "%s %T %#v\n" $k $v $v }}{{ end }}`}
	first := render(t, all, chart.RenderOptions{
		Stdin: strings.NewReader("big: 9007199254740993\nhalf: 0.5\nhuge: 1e30\ndate: 2020-01-02\nlist: [1, {}, []]\n'1': x"),
		Values: chart.ValueFlags{
			Files: []string{"-"}, Set: []string{"max=9223372036854775807,flag=true,zip=01234"},
			SetString:  []string{"a=1,b=true,c=null,d=1e3,e=yes,f=0o7,g=1_000,h=~,i=<<,<<=x"},
			SetLiteral: []string{"text= a\n\tb \n\n", "tab=\ta\nb", "line=\n\n x", "control=\x7f\u0085\r\n"},
			SetFile:    []string{"binary=" + filepath.Join(write(t, files{"f": "\xff\x00"}), "f")},
		},
	})
	contains(t, first.Notes, "big int64 9007199254740993", `binary string "\xff\x00"`)
	equal(t, "values", render(t, all, chart.RenderOptions{Previous: first, Reuse: chart.ReuseValues}).Notes, first.Notes)
}

func TestSchema(t *testing.T) {
	all := files{
		"templates/a.yaml": webService, "port.json": `{"type": "integer", "maximum": 65535}`,
		"values.schema.json":           `{"required": ["name"], "properties": {"ports": {"items": {"$ref": "port.json"}}}}`,
		"charts/db/Chart.yaml":         metadata("db", ""),
		"charts/db/values.schema.json": `{"properties": {"global": {}, "user": {"type": "string"}}, "additionalProperties": false}`,
	}
	o := set("ports={80,70000},db.user=1,db.usr=a")
	_, err := tryRender(t, all, o)
	fails(t, err, "app/values.schema.json", "name: is required", "ports[1]: must be at most 65535", "db.user: got number, want string", "db.usr: unknown key")
	o.SkipSchemaValidation = true
	render(t, all, o)

	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the reference was fetched") }))
	defer server.Close()
	for _, ref := range []string{server.URL, "file://" + filepath.ToSlash(write(t, files{"s.json": "{}"})) + "/s.json"} {
		_, err = tryRender(t, files{"values.schema.json": `{"$ref": "` + ref + `"}`}, set())
		fails(t, err, ref, "not a file of the chart")
	}
	_, err = tryRender(t, files{"values.schema.json": "{\n\"a\": 1,\n}"}, set())
	fails(t, err, "values.schema.json: line 3")
}

func TestSensitive(t *testing.T) {
	for _, draft := range []string{"http://json-schema.org/draft-07/schema#", "https://json-schema.org/draft/2020-12/schema"} {
		c := render(t, files{
			"values.yaml": `
db: {adminPassword: s1, PGPASSWORD: s2, passwordFile: no1, existingSecret: no2, usePassword: true, url: "pg://u:s3@db"}
secret: {name: no3, data: s4}
env: [{name: API_TOKEN, value: s5}, {name: MODE, value: no4}, SECRET_KEY_BASE=s6]
monkey: no5
publicKey: no6
a: s7
b: [s8]
c: 123456
`,
			"values.schema.json": `{"$schema": "` + draft + `", "definitions": {"p": {"format": "password"}},
				"properties": {"a": {"writeOnly": true}, "b": {"items": {"$ref": "#/definitions/p"}}, "c": {"sensitive": true}}}`,
			"templates/a.yaml": "services: {web: {image: a, environment: {TOKEN: t1, TOKEN_FILE: no7}}}\nsecrets: {s: {content: t2}}",
		}, set())
		equal(t, draft, c.Sensitive, []string{"123456", "s1", "s2", "s3", "s4", "s5", "s6", "s7", "s8", "t1", "t2"})
	}
}

func TestMessagesHideSecrets(t *testing.T) {
	template := func(text string) files { return files{"templates/a.yaml": text} }
	for _, c := range []struct {
		files files
		set   string
	}{
		{template("{{ fail .Values.password }}"), "password=Hunter2"},
		{template("services: {web: {image: {{ .Values.password }} }}"), "password=Hunter2"},
		{template("services: {web: {image: Hunter2}}\nsecrets: {s: {content: Hunter2}}"), ""},
		{template("a: {{ .Values.a }}"), "a=*Hunter2"},
		{template(webService), "password=a,Hunter2"},
		{files{"values.yaml": "password: *Hunter2"}, ""},
		{files{"values.yaml": "password: {{Hunter2}}"}, ""},
		{files{"values.schema.json": `{"properties": {"a": {"pattern": "^x"}}}`}, "a=Hunter2"},
	} {
		if _, err := tryRender(t, c.files, set(c.set)); err == nil || strings.Contains(err.Error(), "Hunter2") {
			t.Errorf("%v: got error %v", c, err)
		}
	}
	out, err := tryRender(t, files{"templates/a.yaml": webService, "values.yaml": "a: {b: {c: Hunter2}}"}, set("a.b=1"))
	must(t, err)
	equal(t, "warnings", out.Warnings, []string{"cannot overwrite table with non table for app.a.b"})
}

func TestValuesErrorsHaveTheLine(t *testing.T) {
	_, err := tryRender(t, files{"values.yaml": "# a\n---\na: 1\n---\n\nb: 1\nc: d: e\n"}, set())
	fails(t, err, "values.yaml:7: invalid YAML")
}
