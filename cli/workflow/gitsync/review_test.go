package gitsync

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/api/stackspec"
	"shoal/cli/load/compose"
	"shoal/cli/localfile"
	"shoal/internal/net/wire"
)

type files map[string]string

func (f files) write(t *testing.T, dir string) {
	t.Helper()
	for name, content := range f {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
}

// situation is a commit, and the stack that runs when it arrives.
type situation struct {
	// keys are those of the service db, and rest is the remainder of its compose file.
	keys, rest string
	committed  files
	// local are further files with which the same commit was deployed by hand, from another directory. nil: nothing runs.
	local files
	// isLater means that the source has deployed before, and isOld that version 1.1.0 has added it.
	isLater, isOld bool
	chart, caCert  string
	// storesInputs means that the stack remembers the files of local.
	storesInputs bool
}

func (s situation) write(t *testing.T, dir string) {
	t.Helper()
	files{"compose.yaml": "services:\n  db: {image: \"box:${TAG:-1}\", " + s.keys + "}\n" + s.rest}.write(t, dir)
	s.committed.write(t, dir)
}

func (s situation) cluster(t *testing.T) *client.Client {
	t.Helper()
	var running []swarm.Service
	var deployed stackspec.Spec
	var stored stackspec.StoredInputs
	if s.local != nil {
		laptop := filepath.Join(t.TempDir(), "laptop")
		s.write(t, laptop)
		s.local.write(t, laptop)
		project, err := compose.Load(t.Context(), compose.Options{Stack: "shop", Dir: laptop})
		if err != nil {
			t.Fatal(err)
		}
		deployed = project.Spec
		stored.Inputs = project.Record
		running = append(running, swarm.Service{Spec: project.Spec.Services[0].ServiceSpec})
	}
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.storesInputs && strings.HasSuffix(r.URL.Path, "/inputs") {
			wire.WriteJSON(w, stored)
			return
		}
		if strings.Contains(r.URL.Path, "/releases/") || strings.HasSuffix(r.URL.Path, "/inputs") {
			http.NotFound(w, r)
			return
		}
		if r.Method == http.MethodPost {
			wire.WriteJSON(w, planOf(r, deployed))
			return
		}
		wire.WriteJSON(w, running)
	}))
	t.Cleanup(web.Close)
	api, err := client.New(client.Config{Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", web.Listener.Addr().String())
	}})
	if err != nil {
		t.Fatal(err)
	}
	return api
}

func planOf(r *http.Request, deployed stackspec.Spec) (plan stackspec.Plan) {
	var wanted stackspec.Deploy
	_ = json.NewDecoder(r.Body).Decode(&wanted)
	plan.Actions = []stackspec.Action{{Kind: "service", Name: "shop_db", Old: &deployed.Services[0], New: &wanted.Spec.Services[0]}}
	if !reflect.DeepEqual(deployed.Secrets, wanted.Spec.Secrets) {
		plan.Actions = append(plan.Actions, stackspec.Action{Kind: "secret", Name: deployed.Secrets[0].Name, Action: stackspec.Recreate})
	}
	return plan
}

// read does what a poll does between its checkout and its deploy. It returns the error, or "accepted" with the files and the warnings.
func (s situation) read(t *testing.T) (outcome, digest string) {
	t.Helper()
	p := &poll{Stack: "shop", WorkDir: t.TempDir(), api: s.cluster(t)}
	p.source = gitspec.Source{Stack: "shop", Chart: s.chart, CACert: s.caCert, New: !s.isLater && !s.isOld, Strict: !s.isOld}
	if s.isLater {
		p.source.Live.Hash = "earlier"
	}
	s.write(t, p.checkoutDir())
	t.Chdir(p.checkoutDir())
	err := p.chooseFiles()
	if err == nil {
		digest, err = p.digest(t.Context())
	}
	if err == nil && p.compare != nil {
		err = p.compare(t.Context())
	}
	if err != nil {
		return p.describe(err), ""
	}
	return fmt.Sprint("accepted ", p.source.Files, p.warnings), digest
}

func expect(t *testing.T, cases map[string][]situation) {
	t.Helper()
	for want, situations := range cases {
		for _, s := range situations {
			if got, _ := s.read(t); !regexp.MustCompile(want).MatchString(got) || strings.Contains(got, "hunter2") {
				t.Errorf("%.80v:\n got %s\nwant %s", s, got, want)
			}
		}
	}
}

func TestNoVariableLosesItsValue(t *testing.T) {
	env := files{".env": "DB_PASSWORD=hunter2"}
	const required, optional = `environment: {A: "${DB_PASSWORD}"}`, `environment: ["A=${DB_PASSWORD:-test}"]`
	expect(t, map[string][]situation{
		"^compose.yaml:2: .*DB_PASSWORD is not set: ": {{keys: required, local: env}, {keys: required}, {keys: required, isLater: true}, {keys: required, isOld: true}},
		"is not set, so service shop_db would lose": {
			{keys: optional, local: env},
			{keys: `environment: {A: "${DB_PASSWORD:-}"}`, local: env, isLater: true},
			{keys: `command: "run ${DB_PASSWORD:-}"`, local: env},
			{keys: "extends: {file: base.yaml, service: base}", committed: files{"base.yaml": "services: {base: {" + optional + "}}"}, local: env},
			{committed: files{"compose.yaml": "x-app: &app {" + optional + "}\nservices: {db: {<<: *app, image: box}}"}, local: env},
			{local: files{".env": "TAG=2"}},
			{keys: `deploy: {replicas: "${N:-1}"}`, local: files{".env": "N=2"}},
			{keys: `x-route: "${DOMAIN:-localhost}:80"`, local: files{".env": "DOMAIN=shop.test"}},
		},
		"STAGE is not set, so secret shop_pw would lose": {{
			keys: "secrets: [pw]", rest: `secrets: {pw: {file: "${STAGE:-dev}"}}`, committed: files{"dev": "1", "prod": "2"}, local: files{".env": "STAGE=prod"},
		}},
		"has another value.*--env-file": {{keys: required, committed: files{".env": "DB_PASSWORD=dev"}, local: env}},
		`both files with -c.*"shoal deploy --compose-file=compose.yaml shop"`: {{
			keys: "environment: [A=dev]", committed: files{"compose.override.yaml": "services: {db: {environment: [A=hunter2]}}"}, local: files{},
		}},
		"would lose the value of DB_PASSWORD": {
			{keys: "environment: [DB_PASSWORD]", local: env, isLater: true},
			{keys: "env_file: .env", committed: files{".env": "DB_PASSWORD=dev"}, local: env},
			{keys: "env_file: [{path: .env, required: false}]", local: env},
			{local: files{"compose.override.yaml": "services: {db: {environment: [DB_PASSWORD=hunter2]}}"}},
		},
		`^\.env: the value of \w+ uses a variable that is not set`: {
			{keys: required, committed: files{".env": "DB_PASSWORD=pa$hunter2"}},
			{keys: required, committed: files{".env": "URL=db://app:${UNSET}@db\nDB_PASSWORD=${URL:-none}"}, isLater: true},
			{keys: "environment: [DB_PASSWORD]", committed: files{".env": "DB_PASSWORD=pa$hunter2"}},
		},
		"^db.env: the value of URL uses a variable that is not set": {
			{keys: "env_file: db.env", committed: files{"db.env": "URL=\"db://app:${DB_PASSWORD}@db\"\r\n"}},
			{keys: "env_file: db.env", committed: files{"db.env": "URL=$BASE/app", ".env": "BASE=$UNSET"}},
		},
		"^service shop_db would lose the value of KEY": {
			{keys: "environment: [KEY]", local: files{"compose.yaml": "services: {old: {image: box, environment: [KEY=hunter2]}}"}, isLater: true},
			{keys: "env_file: [{path: db.env, required: false}]", local: files{"compose.yaml": "services: {old: {image: box:1, environment: [KEY=hunter2]}}"}},
		},
		"^accepted": {
			{keys: "environment: [KEY]", local: files{"compose.yaml": "services: {old: {image: other, environment: [KEY=hunter2]}}"}, isLater: true},
			{keys: required, committed: files{".env": "DB_PASSWORD='pa$hunter2'\nOF_THE_APPLICATION=$UNSET"}},
			{keys: "env_file: db.env", committed: files{".env": "A=1", "db.env": "# $UNSET\nB=$A\nC=${B}${UNSET:-}${A:-$UNSET2}\nD=$$UNSET\nE=5$"}},
			{keys: "env_file: [{path: db.env, format: raw}]", committed: files{"db.env": "A=pa$hunter2"}},
			{keys: required, committed: env, local: files{}},
			{keys: optional, local: files{}},
			{keys: required, committed: files{".env": "DB_PASSWORD=next"}, local: env, isLater: true},
			{committed: files{".env": "TAG=3"}, local: files{".env": "TAG=2"}},
			{
				keys:  `environment: [VERSION=2, "DB=db2:${PORT:-5432}"], deploy: {replicas: "${N:-1}"}`,
				local: files{"compose.override.yaml": `services: {db: {environment: [VERSION=1, "DB=db1:5432"]}}`},
			},
			{keys: optional, local: env, isLater: true},
			{keys: `command: "echo $$DB_PASSWORD", build: {context: ., args: ["A=${DB_PASSWORD:-}"]}`},
			{rest: "  debug: {image: box, profiles: [debug], " + required + "}"},
		},
	})
}

func TestNoMountLosesItsFiles(t *testing.T) {
	const data = `volumes: ["./data:/data"]`
	conf := files{"app.conf": "text"}
	expect(t, map[string][]situation{
		"^compose.yaml:2: .*from /.*/laptop/data to /.*/shop/data": {{keys: data, local: files{}}, {keys: data, local: files{}, isOld: true}},
		"no longer mount /srv/data at /data":                       {{local: files{"compose.override.yaml": `services: {db: {volumes: ["/srv/data:/data"]}}`}}},
		": app.conf is a file.*add :ro":                            {{keys: `volumes: ["./app.conf:/app.conf"]`, committed: conf}},
		": site is not in the commit":                              {{keys: `volumes: ["./site:/site:ro"]`}},
		": site cannot be shipped.*500 KiB":                        {{keys: `volumes: ["./site:/site:ro"]`, committed: files{"site/a": strings.Repeat("a", 700<<10)}}},
		"^accepted": {
			{keys: data},
			{keys: `volumes: ["/srv/data:/data"]`, local: files{}},
			{keys: `volumes: ["./app.conf:/app.conf:ro"]`, committed: conf, local: files{}},
		},
	})
}

func TestOverrideFiles(t *testing.T) {
	override := files{"compose.override.yaml": `services: {db: {ports: ["18080:8080"]}}`}
	expect(t, map[string][]situation{
		`^accepted \[compose.yaml\] \[compose.override.yaml is not read`: {{committed: override}},
		`shoal git update -c compose.yaml -c compose.override.yaml shop`: {{committed: override, isOld: true}},
		"COMPOSE_FILE names a.yaml.*-c":                                  {{committed: files{".env": "COMPOSE_FILE=a.yaml"}}},
	})
}

func TestADroppedOverrideLosesNoValue(t *testing.T) {
	dropping := func(keys string) situation {
		return situation{keys: "environment: [A=dev]", local: files{"compose.override.yaml": "services: {db: {" + keys + "}}"}, isLater: true, storesInputs: true}
	}
	expect(t, map[string][]situation{
		"would lose the value of A: .*name both files with -c": {dropping("environment: [A=hunter2]")},
		"would lose the value of B: ":                          {dropping("environment: [B=hunter2]")},
		"no longer mount /srv/data":                            {dropping(`volumes: ["/srv/data:/data"]`)},
		"^accepted":                                            {dropping("environment: [A=dev]")},
	})
}

// withChart returns a chart whose dependency reads one of its files.
func withChart(name, content string) situation {
	return situation{chart: "app", committed: files{
		"app/Chart.yaml":       `{apiVersion: v2, name: app, version: 1.0.0, dependencies: [{name: lib, version: 1.x, repository: "file://../lib"}]}`,
		"lib/Chart.yaml":       "{apiVersion: v2, name: lib, version: 1.0.0}",
		"lib/templates/a.yaml": `configs: {a: {content: {{ .Files.Get "read" | quote }} } }`,
		name:                   content,
	}}
}

func TestNothingIsDeployedInThePlaceOfAFile(t *testing.T) {
	const ciphertext = "-----BEGIN AGE ENCRYPTED FILE-----\n"
	secret := func(content string, isOld bool) situation {
		return situation{keys: "secrets: [pw]", rest: "secrets: {pw: {file: pw.age}}", committed: files{"pw.age": content}, isOld: isOld}
	}
	inMount := func(content string, isOld bool) situation {
		return situation{keys: `volumes: ["./site:/site:ro"]`, committed: files{"site/docs/file": content}, isOld: isOld}
	}
	alwaysShipped := func(content string) situation {
		s := inMount(content, false)
		s.rest = "x-shipped-files: always"
		return s
	}
	expect(t, map[string][]situation{
		"(as ciphertext|is encrypted).*--age-key": {
			secret(ciphertext, false), secret(ciphertext, true), secret("age-encryption.org/v1\n-> X25519", false), withChart("lib/read", ciphertext),
			{keys: `volumes: ["./pw.age:/pw:ro"]`, committed: files{"pw.age": ciphertext}},
		},
		": site/.*as ciphertext.*move it out":    {inMount(ciphertext, false), inMount(ciphertext, true), alwaysShipped(ciphertext)},
		": site/docs/file has a file in Git LFS": {inMount(localfile.LFSPointer, false), inMount(strings.ReplaceAll(localfile.LFSPointer, "\n", "\r\n"), false)},
		"SOPS, which":                            {secret("a: ENC[AES256_GCM,data:Tr7o+w==,iv:1=,tag:k=,type:str]", false)},
		`^accepted \[\]`:                         {alwaysShipped("text"), inMount("SOPS writes ENC[AES256_GCM,data:...].", false)},
		"git-crypt":                              {secret(localfile.GitCryptHeader, false), withChart("lib/read", localfile.GitCryptHeader)},
		"Git LFS":                                {secret(localfile.LFSPointer, false), withChart("lib/read", localfile.LFSPointer), withChart("lib/other", localfile.LFSPointer)},
		"^accepted":                              {withChart("lib/staging.yaml.age", ciphertext), withChart("app/logo.png", localfile.LFSPointer)},
	})
}

func TestTheDigestFollowsDependencies(t *testing.T) {
	_, first := withChart("lib/read", "1").read(t)
	_, again := withChart("lib/read", "1").read(t)
	outcome, changed := withChart("lib/read", "2").read(t)
	if first != again || first == changed {
		t.Errorf("%s: the digests are %s, %s and %s", outcome, first, again, changed)
	}
}

func TestDependenciesTrustTheAuthorityOfTheSource(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	web := httptest.NewTLSServer(http.NotFoundHandler())
	defer web.Close()
	s := situation{chart: "app", committed: files{
		"app/Chart.yaml": `{apiVersion: v2, name: app, version: 1.0.0, dependencies: [{name: lib, version: 1.x, repository: "` + web.URL + `"}]}`,
	}}
	trusting := s
	trusting.caCert = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}))
	expect(t, map[string][]situation{"unknown authority.*--ca-file": {s}, "404|not found|no index": {trusting}})
}

func TestLostValues(t *testing.T) {
	current := []byte("{db: {password: hunter2, port: 1}, tag: 1}")
	lost := lostValues(current, []byte(`db: {password: "", port: 1}`), [][]byte{[]byte("tag: 2")})
	if !slices.Equal(lost, []string{"db.password"}) {
		t.Errorf("got %v", lost)
	}
}
