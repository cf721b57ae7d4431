package compose

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"shoal/api/stackspec"
)

// history is a stack that is deployed several times.
type history struct {
	t      *testing.T
	stored *stackspec.Inputs
}

type checkoutFiles = map[string]string

func (h *history) enter(files ...checkoutFiles) {
	all := checkoutFiles{}
	for _, some := range files {
		maps.Copy(all, some)
	}
	h.t.Chdir(write(h.t, all))
}

func (h *history) edit(name, content string) {
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

// load stores the inputs of a project that loads, as they arrive at a manager.
func (h *history) load(o Options) (*Project, error) {
	o.Stack = "shop"
	if o.Stored == nil {
		o.Stored = h.stored
	}
	p, err := Load(h.t.Context(), o)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(p.Record)
	h.stored = nil
	if err == nil {
		err = json.Unmarshal(text, &h.stored)
	}
	return p, err
}

// expect compares the environment of the first service, and looks for parts of the notes or of the error.
func (h *history) expect(o Options, env string, parts ...string) {
	h.t.Helper()
	p, err := h.load(o)
	got, said := "refused", fmt.Sprint(err)
	if err == nil {
		got = strings.Join(p.Spec.Services[0].TaskTemplate.ContainerSpec.Env, " ")
		said = strings.Join(p.Notes, "\n")
	}
	if got != env || strings.Contains(said, "hunter") {
		h.t.Fatalf("got %q, want %q: %s", got, env, said)
	}
	for _, part := range parts {
		if !strings.Contains(said, part) {
			h.t.Errorf("no %q in %q", part, said)
		}
	}
}

func (h *history) overriding(name string, value *string) Options {
	return Options{Stored: new(WithOverride(*h.stored, name, value)), Replays: true}
}

func shopFiles() checkoutFiles {
	return checkoutFiles{"compose.yaml": appService + "    environment: {PW: '${PW}', MODE: '${MODE:-dev}'}\n"}
}

func TestADeployUsesTheFilesOfTheLastOne(t *testing.T) {
	h := &history{t: t}
	committed := checkoutFiles{
		"deploy/compose.yaml": shopFiles()["compose.yaml"] + "  tools: {image: a, profiles: [tools]}",
		"deploy/prod.yaml":    "services: {app: {environment: {SITE: prod}}}",
		"compose.yaml":        "for development",
	}
	h.enter(committed, checkoutFiles{"prod.env": "PW=hunter2"})
	const want = "MODE=dev PW=hunter2 SITE=prod"
	h.expect(Options{Files: []string{"deploy/compose.yaml", "deploy/prod.yaml"}, EnvFiles: []string{"prod.env"}, Profiles: []string{"tools"}}, want)

	h.enter(committed, checkoutFiles{"deploy/.env": "PW=dev"})
	h.expect(Options{}, want, "the stack's copy of ../prod.env")
	t.Chdir("deploy")
	h.expect(Options{}, want)
	if got := fmt.Sprint(h.stored.Services); got != "[shop_app shop_tools]" {
		t.Errorf("the profile is forgotten: %s", got)
	}
	h.expect(Options{EnvFiles: []string{"prod.evn"}}, "refused", "prod.evn: no such file")
	if err := os.Remove("prod.yaml"); err != nil {
		t.Fatal(err)
	}
	h.expect(Options{}, "refused", "prod.yaml is missing")
	h.expect(Options{Files: []string{"compose.yaml"}}, "MODE=dev PW=hunter2")
}

func TestALimitedTokenChoosesNoPrivateFile(t *testing.T) {
	h := &history{t: t}
	h.enter(shopFiles(), checkoutFiles{"prod.env": "PW=decoy"})
	h.expect(Options{EnvFiles: []string{"prod.env"}}, "MODE=dev PW=decoy")
	h.enter(shopFiles())
	h.expect(Options{IsStoredByOthers: true}, "MODE=dev PW=decoy", "the stack's copy of prod.env")
	h.edit("prod.env", "PW=hunter2")
	h.expect(Options{IsStoredByOthers: true}, "refused", "a limited token has chosen", "--env-file")
	h.expect(Options{IsStoredByOthers: true, EnvFiles: []string{"prod.env"}}, "MODE=dev PW=hunter2")

	h.enter(checkoutFiles{"shop/compose.yaml": "", "other/compose.yaml": shopFiles()["compose.yaml"]})
	t.Chdir("shop")
	h.stored.Subdirectory = "../other"
	h.expect(Options{IsStoredByOthers: true}, "refused", "a limited token has chosen", "-c")
}

func TestAnOverrideFileMustBeChosen(t *testing.T) {
	h := &history{t: t}
	h.enter(shopFiles(), checkoutFiles{".env": "PW=1", "compose.override.yaml": "services: {app: {environment: {DEBUG: 'yes'}}}"})
	h.expect(Options{RefusesOverride: true}, "refused", `"-c compose.yaml" to leave it out`)
	h.expect(Options{Files: []string{"compose.yaml"}, RefusesOverride: true}, "MODE=dev PW=1")
	h.expect(Options{}, "MODE=dev PW=1")
}

func TestNoDeployLosesAValue(t *testing.T) {
	h := &history{t: t}
	h.enter(shopFiles(), checkoutFiles{".env": "PW=hunter2"})
	h.expect(Options{Env: []string{"MODE=prod"}}, "MODE=prod PW=hunter2")
	h.expect(Options{}, "MODE=prod PW=hunter2", "the stack's value of MODE")
	h.expect(Options{Env: []string{"PW="}}, "refused", "would become empty", "shoal env set shop PW=")
	h.edit(".env", "")
	h.expect(Options{}, "refused", "variable PW is not set")

	h.enter(shopFiles(), checkoutFiles{".env": "PW=dev"})
	h.expect(Options{}, "refused", ".env would change PW", "--trust-checkout")
	h.expect(Options{EnvFiles: []string{".env"}}, "MODE=prod PW=dev")
	h.enter(shopFiles(), checkoutFiles{".env": "PW=other"})
	h.expect(Options{}, "refused", ".env would change PW")
	h.enter(shopFiles())
	h.expect(Options{}, "MODE=prod PW=dev", "the stack's copy of .env")
	h.edit(".env", "PW=other")
	h.expect(Options{}, "refused", ".env would change PW")
	h.edit(".env", "PW=dev")
	h.expect(h.overriding("MODE", nil), "MODE=dev PW=dev")
	h.expect(Options{}, "MODE=dev PW=dev")
}

func TestADeletedLineRemovesItsVariable(t *testing.T) {
	h := &history{t: t}
	h.enter(checkoutFiles{"compose.yaml": shopFiles()["compose.yaml"] + "    env_file: app.env", ".env": "PW=1\nMODE=prod", "app.env": "FLAG=on"})
	h.expect(Options{}, "FLAG=on MODE=prod PW=1")
	h.edit(".env", "PW=1")
	h.edit("app.env", "")
	h.expect(Options{}, "MODE=dev PW=1", "Removing FLAG, MODE")
}

func TestAnOverrideOutlastsAStaleFile(t *testing.T) {
	for name, keys := range map[string]string{
		"interpolation": "    environment: {PW: '${PW}', URL: '${URL}'}",
		"env_file":      "    env_file: .env",
	} {
		t.Run(name, func(t *testing.T) {
			h := &history{t: t}
			file := func(password string) string { return "PW=" + password + "\nURL=db://${PW}@db" }
			h.enter(checkoutFiles{"compose.yaml": appService + keys, ".env": file("1")})
			h.expect(Options{}, "PW=1 URL=db://1@db")
			h.edit(".env", file("2"))
			h.expect(Options{}, "PW=2 URL=db://2@db")
			h.expect(h.overriding("PW", new("3")), "PW=3 URL=db://3@db")
			h.expect(Options{}, "PW=3 URL=db://3@db", "Keeping PW")
			h.edit(".env", file("1"))
			h.expect(Options{}, "PW=3 URL=db://3@db", "Keeping PW")
			h.edit(".env", file("4"))
			h.expect(Options{}, "PW=4 URL=db://4@db")
		})
	}
}

func TestUnsetOutlastsAStaleEnvFile(t *testing.T) {
	h := &history{t: t}
	h.enter(checkoutFiles{"compose.yaml": appService + "    env_file: app.env", "app.env": "A=1\nFLAG=on"})
	h.expect(Options{}, "A=1 FLAG=on")
	h.expect(h.overriding("FLAG", nil), "A=1")
	h.expect(Options{}, "A=1", "Keeping FLAG")
}

func TestStoredFilesGiveTheSameStack(t *testing.T) {
	h := &history{t: t}
	h.enter(checkoutFiles{
		"compose.yaml": "include: [db/compose.yaml]\n" + appService + `    extends: {file: base/base.yaml, service: base}
    volumes: [./site:/site:ro, ./uploads:/uploads, ./new:/new]
    secrets: [key]
    configs: [conf]
secrets: {key: {file: key}}
configs: {conf: {file: conf}}`,
		"base/base.yaml":  "services: {base: {env_file: base.env, volumes: ['./shared:/shared:ro']}}",
		"base/base.env":   "A=1",
		"base/shared/a":   "a",
		"db/compose.yaml": "services: {db: {image: 'db:${TAG}', volumes: ['./data:/data']}}",
		"db/.env":         "TAG=15",
		"site/index.html": "a", "uploads/a": "a", "key": "hunter2", "conf": "a",
	})
	deployed, err := h.load(Options{})
	if err != nil {
		t.Fatal(err)
	}
	if text, _ := json.Marshal(h.stored); strings.Contains(string(text), "hunter2") {
		t.Error("the inputs have the value of a secret")
	}
	checkout := h.stored.Dir
	t.Chdir(t.TempDir())
	if err := os.Rename(checkout, filepath.Join(t.TempDir(), "gone")); err != nil {
		t.Fatal(err)
	}
	replayed, err := h.load(Options{Replays: true})
	if err != nil {
		t.Fatal(err)
	}
	for i := range deployed.Spec.Secrets {
		deployed.Spec.Secrets[i].Data = nil
	}
	deployed.Spec.Configs[0].Data = nil
	want, _ := json.MarshalIndent([]any{deployed.Spec, deployed.DataPaths, deployed.Record}, "", " ")
	got, _ := json.MarshalIndent([]any{replayed.Spec, replayed.DataPaths, replayed.Record}, "", " ")
	if diff := cmp.Diff(string(want), string(got)); diff != "" || len(replayed.Unchanged) != 4 {
		t.Errorf("unchanged: %q; (-deployed +replayed):\n%s", replayed.Unchanged, diff)
	}
	replayed, err = h.load(h.overriding("TAG", new("16")))
	if err != nil || replayed.Spec.Services[1].TaskTemplate.ContainerSpec.Image != "db:16" {
		t.Errorf("a variable of the included project: %v, %v", replayed, err)
	}
}

func TestExportedValuesSurvive(t *testing.T) {
	characters := rapid.RuneFrom([]rune("\"'\\$#{}= \t\n\rn0aж`"))
	rapid.Check(t, func(t *rapid.T) {
		value := rapid.StringOf(characters).Draw(t, "value")
		file := FormatVariables([]stackspec.Variable{{Name: "A", Value: value}, {Name: "B", Value: "b"}})
		got, err := ParseVariables([]byte(file))
		if err != nil || got["A"] != value || got["B"] != "b" {
			t.Fatalf("%s gives %q, %v", file, got, err)
		}
	})
}

func TestAVariableThatIsPassedOnIsStored(t *testing.T) {
	h := &history{t: t}
	files := checkoutFiles{"compose.yaml": appService + "    environment: [PW, SH]"}
	h.enter(files, checkoutFiles{".env": "PW=1"})
	h.expect(Options{Env: []string{"SH=2"}}, "PW=1 SH=2")
	h.enter(files, checkoutFiles{".env": "PW=dev"})
	h.expect(Options{}, "refused", ".env would change PW")
	h.expect(h.overriding("PW", new("3")), "PW=3 SH=2")
}

func TestAValueFromTheShellOutlastsTheEnvFile(t *testing.T) {
	h := &history{t: t}
	file := func(password string) string { return "O=1\nPW=" + password + "\nURL=db://${PW}" }
	h.enter(checkoutFiles{"compose.yaml": appService + "    environment: {O: $O, URL: $URL}", ".env": file("changeme")})
	h.expect(Options{Env: []string{"PW=real"}}, "O=1 URL=db://real")
	h.expect(h.overriding("O", new("2")), "O=2 URL=db://real")
	h.expect(Options{}, "O=2 URL=db://real", "Keeping PW from the shell")
	h.expect(h.overriding("PW", nil), "O=2 URL=db://changeme")
	h.expect(Options{Env: []string{"PW=real"}}, "O=2 URL=db://real")
	h.edit(".env", file("edited"))
	h.expect(Options{}, "O=2 URL=db://edited")
}

func TestTheShellBringsNoStaleValueBackIntoAnEnvFile(t *testing.T) {
	h := &history{t: t}
	h.enter(checkoutFiles{"compose.yaml": appService + "    env_file: .env\n    environment: {COPY: $PW}", ".env": "PW=leaked"})
	h.expect(Options{}, "COPY=leaked PW=leaked")
	h.expect(h.overriding("PW", new("set")), "COPY=set PW=set")
	h.expect(Options{Env: []string{"PW=shell"}}, "COPY=shell PW=shell")
}

func TestTheFilesOfAnotherCheckoutNeedTrust(t *testing.T) {
	h := &history{t: t}
	files := checkoutFiles{"compose.yaml": appService + "    env_file: app.env\n    secrets: [key]\nsecrets: {key: {file: key}}"}
	h.enter(files, checkoutFiles{"app.env": "A=1", "key": "hunter2"})
	h.expect(Options{}, "A=1")
	h.edit("key", "hunter3")
	h.expect(Options{}, "A=1")

	h.enter(files)
	h.expect(Options{}, "A=1", "the stack's copy of app.env, key")
	h.edit("key", "hunter3")
	h.expect(Options{}, "A=1")
	h.enter(files, checkoutFiles{"app.env": "A=2", "key": "dev"})
	h.expect(Options{}, "refused", "app.env would change A", "key would change secret shop_key")
	h.expect(Options{TrustsCheckout: true}, "A=2")
	h.edit("app.env", "A=3")
	h.expect(Options{}, "A=3")
}

func TestAMisspelledProfileRemovesNothing(t *testing.T) {
	h := &history{t: t}
	h.enter(checkoutFiles{"compose.yaml": appService + "  monitor: {image: a, profiles: [mon]}"})
	h.expect(Options{Profiles: []string{"mon", "unused"}}, "")
	h.expect(Options{Profiles: []string{"mno"}}, "refused", "no service has the profile mno")
	h.expect(Options{Profiles: []string{""}}, "")
}

func TestAnEncryptedFileOfVariablesIsRefused(t *testing.T) {
	h := &history{t: t}
	h.enter(shopFiles(), checkoutFiles{"sops.env": "PW=ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]\nsops_version=3.9.0\n"})
	h.expect(Options{EnvFiles: []string{"sops.env"}}, "refused", "SOPS")
}

func TestAStaleFileOfAColleagueRevertsNothing(t *testing.T) {
	h := &history{t: t}
	h.enter(shopFiles(), checkoutFiles{".env": "PW=old"})
	h.expect(Options{}, "MODE=dev PW=old")
	stale := h.stored.Dir
	h.enter(shopFiles(), checkoutFiles{".env": "PW=old"})
	h.expect(Options{}, "MODE=dev PW=old")
	h.edit(".env", "PW=new")
	h.expect(Options{}, "MODE=dev PW=new")
	t.Chdir(stale)
	h.expect(Options{}, "refused", ".env would change PW")
}
