package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/api/stackspec"
)

// Each stored compose file names a file that only the machine of the replay has.
func TestAReplayReadsNoLocalFile(t *testing.T) {
	dir := write(t, checkoutFiles{
		"private": "hunter2", "private.env": "PW=hunter2", "profile.json": `{"comment": "hunter2"}`, "site/index.html": "hunter2",
		"other/compose.yaml": "services: {other: {image: hunter2}}", "other/.env": "PW=hunter2",
	})
	t.Chdir(dir)
	t.Setenv("HOME", dir)
	const refused = "deploy from a checkout"
	above := strings.Repeat("../", 30) + dir
	for name, tt := range map[string]struct{ file, want string }{
		"secret":            {appService + "    secrets: [a]\nsecrets: {a: {file: private}}", refused},
		"config":            {appService + "    configs: [a]\nconfigs: {a: {file: DIR/private}}", refused},
		"env_file":          {appService + "    env_file: private.env", refused},
		"optional env_file": {appService + "    env_file: [{path: private.env, required: false}]", ""},
		"env_file in home":  {appService + "    env_file: [{path: ~/private.env, required: false}]", refused},
		"label_file":        {appService + "    label_file: private.env", refused},
		"seccomp":           {appService + "    security_opt: [seccomp=profile.json]", refused},
		"shipped mount":     {appService + "    volumes: ['./site:/site:ro']", refused},
		"mount in home":     {appService + "    volumes: ['~/site:/site']", refused},
		"mount of a node":   {appService + "    volumes: ['/srv/site:/site']", ""},
		"build":             {"services: {app: {build: {context: site, secrets: [a]}}}\nsecrets: {a: {file: private}}", ""},
		"relative include":  {"include: [other/compose.yaml]", ""},
		"absolute include":  {"include: [DIR/other/compose.yaml]", refused},
		"first document":    {"include: [DIR/other/compose.yaml]\n---\ninclude: [other/compose.yaml]", refused},
		"above the root":    {"include: [" + above + "/other/compose.yaml]", "no such file"},
		"env of an include": {"include: [{path: other/compose.yaml, env_file: DIR/private.env}]", refused},
		"project directory": {"include: [{path: other/compose.yaml, project_directory: DIR/other}]", refused},
		"absolute extends":  {"services: {app: {extends: {file: DIR/other/compose.yaml, service: other}}}", refused},
		"extends itself":    {appService + "  copy: {extends: {file: compose.yaml, service: app}}", ""},
		"link in a default": {"include: [nested/compose.yaml]", refused},
	} {
		t.Run(name, func(t *testing.T) {
			stored := &stackspec.Inputs{Dir: dir, ComposeFiles: []string{"compose.yaml"}, Files: []stackspec.InputFile{
				{Name: "compose.yaml", Data: []byte(strings.ReplaceAll(tt.file, "DIR", dir))},
				{Name: "other/compose.yaml", Data: []byte("services: {other: {image: 'stored${PW:-}'}}")},
				{Name: "nested/compose.yaml", Data: []byte("include: ['${NEXT:-" + dir + "/other/compose.yaml}']")},
				{Name: "nested/.env", Data: []byte("NEXT=../other/compose.yaml")},
			}}
			p, err := Load(t.Context(), Options{Stack: "shop", Stored: stored, Replays: true})
			if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
				t.Fatalf("got %v, want %q", err, tt.want)
			}
			if err != nil {
				return
			}
			for _, s := range p.Spec.Services {
				if got := fmt.Sprint(s.TaskTemplate.ContainerSpec); strings.Contains(got, "hunter2") {
					t.Errorf("a local file was read: %s", got)
				}
			}
			for _, b := range p.Builds {
				if len(b.Secrets) > 0 {
					t.Error("the secret of a build was read")
				}
			}
		})
	}
}

func TestAReplayUsesTheStoredCopyOfAChangedFile(t *testing.T) {
	h := &history{t: t}
	h.enter(checkoutFiles{
		"compose.yaml": "include: [{path: ./db.yaml, project_directory: db}]\n" + appService + "    security_opt: [seccomp=profile.json]\n    label_file: labels",
		"profile.json": `{"comment":"stored"}`, "labels": "from=stored",
		"db.yaml": "services: {db: {image: db, volumes: ['./data:/data']}}", "db/data/a": "a",
	})
	if _, err := h.load(Options{}); err != nil {
		t.Fatal(err)
	}
	h.edit("profile.json", `{"comment":"local"}`)
	h.edit("labels", "from=local")
	if err := os.RemoveAll("db"); err != nil {
		t.Fatal(err)
	}
	p, err := h.load(Options{Replays: true})
	if err != nil {
		t.Fatal(err)
	}
	app := p.Spec.Services[0]
	if got := app.Run.SecurityOpt; !slices.Equal(got, []string{`seccomp={"comment":"stored"}`}) {
		t.Errorf("the profile is %q", got)
	}
	if got := app.TaskTemplate.ContainerSpec.Labels["from"]; got != "stored" {
		t.Errorf("the label is %q", got)
	}
	if got := p.Spec.Services[1].TaskTemplate.ContainerSpec.Mounts[0].Source; got != filepath.Join(h.stored.Dir, "db", "data") {
		t.Errorf("the data is in %s", got)
	}
}

func TestAReplayOpensNoStream(t *testing.T) {
	stored := &stackspec.Inputs{Dir: t.TempDir(), ComposeFiles: []string{"/dev/stdin"}}
	streams := map[string][]byte{"/dev/stdin": []byte(appService)}
	_, err := Load(t.Context(), Options{Stack: "shop", Stored: stored, Replays: true, Streams: streams})
	if !strings.Contains(fmt.Sprint(err), "deploy from a checkout") {
		t.Errorf("got %v", err)
	}
}
