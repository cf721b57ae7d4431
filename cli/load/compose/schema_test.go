package compose

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"

	"shoal/internal/text/spelling"
)

const schemaFile = "../../../docs/reference/compose.schema.json"

func TestSchemaFile(t *testing.T) {
	var want bytes.Buffer
	if err := WriteSchema(&want); err != nil {
		t.Fatal(err)
	}
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(schemaFile, want.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(schemaFile); err != nil || !bytes.Equal(got, want.Bytes()) {
		t.Errorf("%s is outdated; run make golden (%v)", schemaFile, err)
	}
	if strings.Contains(want.String(), "unevaluatedProperties") {
		t.Error("the schema has a keyword that draft 7 lacks")
	}
}

// schemaValidator returns a function that checks a YAML document as an editor does.
func schemaValidator(t *testing.T) func(document string) error {
	t.Helper()
	compiled, err := jsonschema.NewCompiler().Compile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	return func(document string) error {
		var value any
		if err := yaml.Unmarshal([]byte(document), &value); err != nil {
			t.Fatalf("%s: %v", document, err)
		}
		return compiled.Validate(value)
	}
}

func TestSchemaAcceptsTheSamples(t *testing.T) {
	validate := schemaValidator(t)
	files, _ := filepath.Glob("testdata/spec/*.yaml")
	examples, _ := filepath.Glob("../../../examples/*/compose*.yaml")
	if len(files) == 0 || len(examples) == 0 {
		t.Fatal("the sample files have moved")
	}
	for _, file := range append(files, examples...) {
		document, err := os.ReadFile(file)
		if err := cmp.Or(err, validate(string(document))); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestSchemaFindsMistakes(t *testing.T) {
	validate := schemaValidator(t)
	service := func(keys string) string { return "services: {a: {" + keys + "}}" }
	for _, c := range []struct{ wrong, right string }{
		{service("imgae: a"), service("image: a")},
		{service("x-rout: a.test:80"), service("x-route: a.test:80")},
		{service("x-route: {port: eighty}"), service("x-route: {port: 80}")},
		{service("x-route: [{port: eighty}]"), service(`x-route: [a.test:80, {port: "${PORT}"}, {port: "80"}]`)},
		{service("x-route: {tls: letsencrypt}"), service("x-route: [{tls: off}, {tls: dns}, {tls: $TLS}, {tls: {secret: pem}}]")},
		{service("x-route: {tls: {secrte: pem}}"), service("x-route: {tls: {secret: pem}}")},
		{service("x-route: {compress: gzip}"), service("x-route: [{compress: true}, {compress: $ON}]")},
		{service("x-route: {allow-http: maybe}"), service("x-route: {allow-http: true}")},
		{service("x-route: {timeout: 30}"), service("x-route: [{timeout: 1m30s}, {timeout: 0}]")},
		{service("x-route: {forward_auth: {servcie: b}}"), service("x-route: {forward_auth: {service: b, headers: [A]}}")},
		{service("x-autoscale: {rsp: 50, max: 10}"), service("x-autoscale: {rps: 50, max: 10}")},
		{service("deploy: {x-autoscale: {metrics: [{cup: 70%}]}}"), service("deploy: {x-autoscale: {metrics: [{cpu: 70%}]}}")},
		{service("x-autoscale: {down: {add: 1}}"), service("x-autoscale: {down: {remove: 1}, up-window: 1m}")},
		{service("x-autoscale: {schedule: [{day: Mon}]}"), service("x-autoscale: {schedule: [{days: [Mon], from: '08:00'}]}")},
		{service("x-probes: {liveness: {tcp: {prot: 1}}}"), service("x-probes: {liveness: {tcp: {port: $PORT}, initial-delay: 1s}}")},
		{service("deploy: {x-order: sorted}"), service("deploy: {x-order: ordered}")},
		{service("deploy: {update_config: {x-canray: 5%}}"), service("deploy: {update_config: {x-canary: [5%, manual]}}")},
		{service("deploy: {update_config: {order: first}}"), service("deploy: {update_config: {order: $ORDER}}")},
		{service("pull_policy: sometimes"), service("pull_policy: $PULL, ports: [$PORT, 80]")},
		{service("depends_on: {b: {condition: service_started, required: maybe}}"), service("depends_on: {b: {condition: $C, required: $R}}")},
		{service("x-job: {retry: 1}"), service("x-job: {retries: 1}")},
		{service("x-schedule: {overlap: never}"), service("x-schedule: {overlap: queue}")},
		{service("x-image-update: always"), service("x-image-update: notify")},
		{service("pre_start: [{x-mounts: {}}]"), service("pre_start: [{x-mounts: [], image: a}]")},
		{service("x-probe: {}"), service("x-casaos: {a: b}, x-bake: {}, x-ports: [], x-hook: pre-install")},
		{"volumes: {a: {x-claim: {per: task}}}", "volumes: {a: {x-claim: {per: replica}}, b: }"},
		{"volumes: {a: {x-claim: {access: single}}}", "volumes: {a: {x-claim: {access: single-writer}}, b: {x-claim: {access: RWO}}}"},
		{"secrets: {a: {x-generat: true}}", "secrets: {a: {x-generate: true}}"},
		{"x-route-options: {a: {port: 80}}", "x-route-options: {a: {compress: true}, b: compress}"},
		{"x-base: &base {imgae: a}\n" + service("<<: *base"), "x-base: &base {image: a}\n" + service("<<: *base")},
		{"jobs: {a: {triggers: {manual: true}, x-job: {retry: 1}}}", "jobs: {a: {triggers: {manual: true}, x-job: {retries: 1}}}"},
		{"models: {}", "x-models: {}"},
		{"routes: []", "x-routes: &routes [a.test:80]\nx-context: &context {dockerfile: a}\nx-environment: [A=b]\n" + service("x-route: *routes")},
	} {
		if validate(c.wrong) == nil {
			t.Errorf("%s is accepted", c.wrong)
		}
		if err := validate(c.right); err != nil {
			t.Errorf("%s: %v", c.right, err)
		}
	}
}

func TestTypoPatternMatchesOneEdit(t *testing.T) {
	var names []string
	for _, k := range newExtensionTable() {
		if !k.isOption() {
			names = append(names, k.name)
		}
	}
	typos := []string{"x-rout", "x-routes", "x-ruote", "x-roote", "x-rroute", "x-oute", "x-blue_green", "x-bluegreen", "x-alow", "x-routing"}
	for _, name := range names {
		pattern := regexp.MustCompile(typoPattern(name))
		for _, other := range slices.Concat(names, typos) {
			if got := pattern.MatchString(other); got != (spelling.Distance(name, other) == 1) {
				t.Errorf("the pattern of %s matches %s: %t", name, other, got)
			}
			if pattern.MatchString(other) && slices.Contains(names, other) {
				t.Errorf("the extension %s counts as a typo of %s", other, name)
			}
		}
	}
}
