package stackenv

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"shoal/api/stackspec"
)

// shop returns a change of a stack whose files are on no disk.
func shop(values map[string]*string) Change {
	inputs := &stackspec.Inputs{
		Dir: "/srv/shop", ComposeFiles: []string{"compose.yaml"},
		Files: []stackspec.InputFile{
			{Name: "compose.yaml", Data: []byte(`include: [db/compose.yaml]
services:
  web: {build: {context: ., args: {FLAVOR: '${FLAVOR:-}'}}, environment: ['DSN=db/${WORD}', MODE=prod], volumes: ['./data:/data']}
  report: {image: a, deploy: {mode: replicated-job, x-schedule: 'CRON_TZ=Europe/Berlin 0 3 * * *'}}`)},
			{Name: "db/compose.yaml", Data: []byte("services: {db: {image: db, environment: [WORD]}}")},
		},
		Mounts:    []stackspec.InputMount{{Source: "/srv/shop/data", Exists: true, IsDirectory: true}},
		Variables: []stackspec.Variable{{Name: "WORD", Value: "old", Origin: stackspec.FromShell}},
	}
	return Change{Stack: "shop", Stored: stackspec.StoredInputs{Inputs: inputs}, Values: values}
}

func TestLoadAppliesAChangeEverywhere(t *testing.T) {
	d, err := LocalLoader{}.Load(t.Context(), shop(map[string]*string{"WORD": new("new"), "FLAVOR": new("a")}))
	if err != nil {
		t.Fatal(err)
	}
	var env []string
	for _, s := range d.Request.Spec.Services {
		env = append(env, s.TaskTemplate.ContainerSpec.Env...)
	}
	if want := []string{"WORD=new", "DSN=db/new", "MODE=prod"}; !slices.Equal(env, want) {
		t.Errorf("got %q, want %q", env, want)
	}
	if !slices.Equal(d.Notes, []string{"The next build takes FLAVOR"}) || !d.Built["shop-web"] {
		t.Errorf("notes %q, built %v", d.Notes, d.Built)
	}
	want := []stackspec.ProjectPath{{Source: "/srv/shop/data", Relative: "data", HasFiles: true}}
	if !slices.Equal(d.Request.ProjectPaths, want) {
		t.Errorf("the paths are %+v", d.Request.ProjectPaths)
	}
}

func TestANameThatNoFileUsesGetsAdvice(t *testing.T) {
	for name, want := range map[string]string{
		"NEW":  `add "NEW: ${NEW:-}"`,
		"DSN":  "DSN of service shop_web gets its value from WORD",
		"MODE": `write "MODE: ${MODE:-VALUE}"`,
	} {
		_, err := LocalLoader{}.Load(t.Context(), shop(map[string]*string{name: new("a")}))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}

func TestAStackWithASourceStoresANameBeforeItsUse(t *testing.T) {
	change := shop(map[string]*string{"NEW": new("a")})
	change.Stored.HasSource = true
	d, err := LocalLoader{}.Load(t.Context(), change)
	if err != nil {
		t.Fatal(err)
	}
	isStored := slices.ContainsFunc(d.Request.Inputs.Variables, func(v stackspec.Variable) bool { return v.Name == "NEW" && v.Value == "a" })
	if !isStored || !strings.Contains(fmt.Sprint(d.Notes), "No file uses NEW yet") {
		t.Errorf("variables %+v, notes %q", d.Request.Inputs.Variables, d.Notes)
	}
}
