package compose

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// write makes files in a directory of its own.
func write(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestWhichFilesAreRead(t *testing.T) {
	dir := write(t, map[string]string{
		"compose.yaml":           "name: found\nservices: {web: {image: 'web:1', environment: {A: '${A}', B: main}, ports: ['80:80']}}",
		"compose.override.yaml":  "services: {web: {environment: {B: override}}}",
		".env":                   "A=from .env\nCOMPOSE_PROFILES=debug",
		"other.env":              "A=from other.env",
		"more.yaml":              "services: {web: {ports: !override ['81:80'], environment: !reset null}, debug: {image: 'web:1', profiles: [debug]}}",
		"old/docker-compose.yml": "version: '3'\nservices: {web: {image: old}}",
		"deep/er/x":              "",
	})
	for name, c := range map[string]struct {
		o        Options
		want     string // name of the stack, services, ports and environment
		stdinHas string
	}{
		"default names":             {o: Options{Dir: dir}, want: "found web 80 A=from .env,B=override"},
		"above the directory":       {o: Options{Dir: filepath.Join(dir, "deep/er")}, want: "found web 80 A=from .env,B=override"},
		"the old name":              {o: Options{Dir: filepath.Join(dir, "old"), Stack: "s"}, want: "s web  "},
		"variables win over .env":   {o: Options{Dir: dir, Env: []string{"A=set"}}, want: "found web 80 A=set,B=override"},
		"another .env":              {o: Options{Dir: dir, EnvFiles: []string{filepath.Join(dir, "other.env")}}, want: "found web 80 A=from other.env,B=override"},
		"several, and tags":         {o: Options{Files: []string{filepath.Join(dir, "compose.yaml"), filepath.Join(dir, "more.yaml")}}, want: "found debug,web 81 "},
		"COMPOSE_FILE":              {o: Options{Stack: "s", Env: []string{"COMPOSE_FILE=" + filepath.Join(dir, "old/docker-compose.yml")}}, want: "s web  "},
		"standard input on a file":  {o: Options{Files: []string{filepath.Join(dir, "compose.yaml"), "-"}}, stdinHas: "services: {web: {ports: ['90:90']}}", want: "found web 80,90 A=from .env,B=main"},
		"the stack's name is known": {o: Options{Files: []string{"-"}, Stack: "S1"}, stdinHas: "services: {web: {image: w, environment: {N: '${COMPOSE_PROJECT_NAME:?}'}}}", want: "S1 web  N=S1"},
	} {
		t.Run(name, func(t *testing.T) {
			c.o.Stdin = strings.NewReader(c.stdinHas)
			p, err := Load(t.Context(), c.o)
			if err != nil {
				t.Fatal(err)
			}
			var services, ports, env []string
			for _, s := range p.Spec.Services {
				services = append(services, strings.TrimPrefix(s.Name, p.Name+"_"))
				for _, port := range s.EndpointSpec.Ports {
					ports = append(ports, strconv.FormatUint(uint64(port.PublishedPort), 10))
				}
				env = append(env, s.TaskTemplate.ContainerSpec.Env...)
			}
			got := strings.Join([]string{p.Name, strings.Join(services, ","), strings.Join(ports, ","), strings.Join(env, ",")}, " ")
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestNothingToRead(t *testing.T) {
	for name, c := range map[string]struct {
		o    Options
		want string
	}{
		"no file":      {Options{Dir: t.TempDir()}, "no compose file found in"},
		"missing file": {Options{Files: []string{"nowhere.yaml"}}, "nowhere.yaml: no such file"},
		"a directory":  {Options{Files: []string{"."}}, "is a directory"},
		"no stdin":     {Options{Files: []string{"-"}}, "standard input is not available"},
		"no .env":      {Options{Files: []string{"testdata/spec/common.yaml"}, EnvFiles: []string{"nowhere.env"}}, "nowhere.env: no such file"},
		"bad name":     {Options{Files: []string{"testdata/spec/common.yaml"}, Stack: "a b", Env: []string{"TOKEN=x", "TAG=1"}}, `invalid stack name "a b"`},
		"no name":      {Options{Files: []string{"-"}, Stdin: strings.NewReader("services: {a: {image: a}}")}, "a stack name is required"},
	} {
		if _, err := Load(t.Context(), c.o); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestWhatMustExistIsTold(t *testing.T) {
	p, err := Load(t.Context(), Options{Files: []string{"testdata/spec/full.yaml"}, Env: []string{"TOKEN=x"}})
	if err != nil {
		t.Fatal(err)
	}
	e := p.External
	if !slices.Equal(e.Networks, []string{"older", "outside"}) || !slices.Equal(e.Secrets, []string{"older"}) ||
		!slices.Equal(e.Configs, []string{"older"}) || !slices.Equal(e.Volumes, []string{"older", "outside"}) {
		t.Errorf("%+v", e)
	}
}

func TestNumbersThatWereTextsAreTold(t *testing.T) {
	const file = "services: {web: {image: 'web:1', environment: {CODE: 01234, V: 1.0, PORT: 80, Q: '01234', YES: yes}}}"
	p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Stack: "s"})
	want := []string{
		"standard input:1: services.web.environment.CODE: YAML parses this as a number and changes its format: put it in quotes",
		"standard input:1: services.web.environment.V: YAML parses this as a number and changes its format: put it in quotes",
	}
	if err != nil || !slices.Equal(p.Warnings, want) {
		t.Errorf("%v, warnings %q, want %q", err, p.Warnings, want)
	}
}
