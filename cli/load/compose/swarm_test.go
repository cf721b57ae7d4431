package compose

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"shoal/internal/apierr"

	"github.com/docker/docker/api/types/swarm"
)

const appService = "services:\n  app:\n    image: web:1\n"

// swarmCase is input that "docker stack deploy" or Compose accepts.
type swarmCase struct {
	keys    string            // of the service app
	files   map[string]string // besides compose.yaml
	want    string
	warning string // "" means none
}

func checkSwarmCases(t *testing.T, show func(swarm.ServiceSpec) string, cases map[string]swarmCase) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{"compose.yaml": appService + c.keys}
			maps.Copy(files, c.files)
			p, err := Load(t.Context(), Options{Dir: write(t, files), Stack: "s"})
			if err != nil {
				t.Fatal(err)
			}
			if got := show(p.Spec.Services[0].ServiceSpec); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
			warnings := strings.Join(p.Warnings, "\n")
			if !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" || strings.Contains(warnings, "hunter") {
				t.Errorf("warnings %q, want %q", warnings, c.warning)
			}
		})
	}
}

func TestCommandsKeepShellOperators(t *testing.T) {
	show := func(s swarm.ServiceSpec) string {
		return fmt.Sprintf("%q", append(s.TaskTemplate.ContainerSpec.Command, s.TaskTemplate.ContainerSpec.Args...))
	}
	checkSwarmCases(t, show, map[string]swarmCase{
		"query":        {keys: "    command: run --db=pg://db/x?a=1&ssl=on --strict", want: `["run" "--db=pg://db/x?a=1&ssl=on" "--strict"]`},
		"parentheses":  {keys: "    entrypoint: run --rule=Host(`a.example`)||Path(`/`)", want: "[\"run\" \"--rule=Host(`a.example`)||Path(`/`)\"]"},
		"quoted":       {keys: `    command: sh -c 'a && b | c' "x;y" \; z`, want: `["sh" "-c" "a && b | c" "x;y" ";" "z"]`},
		"substitution": {keys: "    command: echo $$(a | b) 2>&1", want: `["echo" "$(a | b)" "2>&1"]`},
		"shell syntax": {keys: "    command: make && run", want: `["make" "&&" "run"]`, warning: "compose.yaml:4: services.app.command: no shell"},
	})
}

func utf16File(text string) string {
	out := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

func TestEnvironmentIsNotSilentlyChanged(t *testing.T) {
	show := func(s swarm.ServiceSpec) string { return strings.Join(s.TaskTemplate.ContainerSpec.Env, " ") }
	const file, raw = "    env_file: app.env", "    env_file: [{path: app.env, format: raw}]"
	env := func(text string) map[string]string { return map[string]string{"app.env": text} }
	checkSwarmCases(t, show, map[string]swarmCase{
		"dollar":          {file, env("A=1\nB=hunter${fox:-}\nC='x'\nD='y'\nD=y\n"), "A=1 B=hunter C=x D=y", "app.env, line 2, 3: "},
		"raw":             {raw, env("B=hunter$fox\nC=\"a\" \"b\"\n"), `B=hunter$fox C="a" "b"`, ""},
		"CR":              {file, env("A=1\rB=2\r"), "A=1 B=2", ""},
		"CRLF and BOM":    {raw, env("\uFEFFA=1\r\nB=2\r\n"), "A=1 B=2", ""},
		"UTF-16":          {file, env(utf16File("A=Köln\r\n")), "A=Köln", ""},
		"Latin-1 comment": {file, env("# K\xf6ln\nA=1\n"), "A=1", ""},
		"null device":     {"    env_file: " + os.DevNull, nil, "", ""},
		"repeated item":   {"    environment: [A=1, B=2, A=1]", nil, "A=1 B=2", ""},
		"empty document":  {"    environment: [A=1]\n---\n# end\n", nil, "A=1", ""},
		"COMPOSE_FILE": {"    environment: {MODE: dev}", map[string]string{
			".env": "COMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=compose.yaml,prod.yaml\n", "prod.yaml": "services: {app: {environment: {MODE: prod}}}",
		}, "MODE=prod", ""},
	})
}

func TestEnvFileErrorsHaveTheLineAndNoValue(t *testing.T) {
	for text, want := range map[string]string{
		"A=1\nB=hunter\xf6\n":              "line 2 is not UTF-8",
		"\uFEFFB=hunter\xf6\n":             "line 1 is not UTF-8",
		"A='x\ny'\nB='hunter\nC=1\n":       "line 3 is not NAME=VALUE",
		"A=1\nB=\"hunter\" \"b\"\n":        "line 2 is not NAME=VALUE",
		"A=1\n\nhunter two\n":              "line 3 is not NAME=VALUE",
		"A=${hunter\n":                     "line 1 is not NAME=VALUE",
		"A=${NEEDED:?hunter is missing}\n": "variable NEEDED is required",
	} {
		for _, name := range []string{"app.env", ".env"} {
			dir := write(t, map[string]string{"compose.yaml": appService + "    env_file: app.env\n    user: $A", name: text})
			_, err := Load(t.Context(), Options{Dir: dir, Stack: "s"})
			if got := fmt.Sprint(err); !strings.Contains(got, name+": "+want) || strings.Contains(got, "hunter") {
				t.Errorf("%s with %q: got %v, want %q", name, text, err, want)
			}
		}
	}
}

func TestSettingsWithoutEffectAreAccepted(t *testing.T) {
	show := func(s swarm.ServiceSpec) (ports string) {
		for _, p := range s.EndpointSpec.Ports {
			ports += fmt.Sprintf("%d:%d ", p.PublishedPort, p.TargetPort)
		}
		return ports
	}
	override := map[string]string{"compose.override.yaml": "services: {app: {ports: ['80:9090']}}"}
	checkSwarmCases(t, show, map[string]swarmCase{
		"host network":        {"    network_mode: host\n    ports: ['80:80']", nil, "", "compose.yaml:5: services.app.ports: ignored"},
		"overridden port":     {"    ports: ['80:8080', '81:81']", override, "80:9090 81:81 ", ""},
		"absent dependency":   {"    depends_on: [db]", nil, "", "services.app.depends_on.db: ignored"},
		"absent link":         {"    links: ['db:database']", nil, "", "services.app.links: ignored"},
		"driver options":      {"    networks: {default: {driver_opts: {a: b}}}", nil, "", "driver_opts: ignored"},
		"another container":   {"    network_mode: container:vpn", nil, "", "compose.yaml:4: services.app.network_mode: ignored"},
		"cycle":               {"    links: [app]", nil, "", "ignored, as in Swarm: dependency cycle: app → app"},
		"external link":       {"    external_links: [db]", nil, "", "external_links: ignored"},
		"unshared link":       {"    links: [db]\n  db: {image: db, networks: [b]}\nnetworks: {b: }", nil, "", "links: ignored: app and db do not share"},
		"MAC address":         {"    mac_address: 02:42:ac:11:00:02", nil, "", "mac_address: ignored"},
		"large reservation":   {"    deploy: {resources: {limits: {memory: 64M}, reservations: {memory: 1G}}}", nil, "", "exceeds the limit"},
		"unknown role":        {"    deploy: {placement: {constraints: [node.role != master]}}", nil, "", "excludes no node"},
		"global without node": {"    deploy: {mode: global, placement: {constraints: [node.colour == red]}}", nil, "", `key "node.colour" is unknown`},
		"nested subnets":      {"    deploy: {placement: {constraints: [node.ip == 10.0.0.0/8, node.ip == 10.1.0.0/16]}}", nil, "", ""},
	})
}

func TestPipeAndUnrelatedDotEnv(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, ".env"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	fmt.Fprint(w, appService+"    volumes: ['./data:/data']\n")
	w.Close()
	p, err := Load(t.Context(), Options{Files: []string{fmt.Sprint("/dev/fd/", r.Fd())}, Stack: "s"})
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Spec.Services[0].TaskTemplate.ContainerSpec.Mounts[0].Source; got != filepath.Join(dir, "data") {
		t.Errorf("a relative path became %s", got)
	}
}

func TestPortPublishedTwiceInOneOfSeveralFiles(t *testing.T) {
	for _, second := range []string{"'80:9090'", "{published: 80, target: 9090}", "'79-80:9089-9090/tcp'"} {
		dir := write(t, map[string]string{
			"compose.yaml":          appService + "    ports:\n    - 80:8080\n    - " + second,
			"compose.override.yaml": "services: {app: {user: nobody}}",
		})
		_, err := Load(t.Context(), Options{Dir: dir, Stack: "s"})
		if want := "compose.yaml:6: services.app.ports: port 80/tcp is published twice"; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", second, err, want)
		}
	}
}

func TestDotEnvBelowTheProjectIsNotRead(t *testing.T) {
	dir := write(t, map[string]string{"compose.yaml": appService + "    user: $WHO", ".env": "WHO=app", "sub/.env": "WHO=sub\nif true; then"})
	p, err := Load(t.Context(), Options{Dir: filepath.Join(dir, "sub"), Stack: "s"})
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Spec.Services[0].TaskTemplate.ContainerSpec.User; got != "app" {
		t.Errorf("user %q", got)
	}
}

func TestLocateMessagesOfManagers(t *testing.T) {
	file := appService + "    ports: ['80:80']\n    cap_add: [FLY]\n    secrets: [key]\nsecrets:\n  key: {external: true}\n"
	p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: strings.NewReader(file), Dir: t.TempDir(), Stack: "s"})
	if err != nil {
		t.Fatal(err)
	}
	for message, want := range map[string]string{
		"Error response from daemon: service s_app: port '80' is already in use":  "4: services.app.ports: port '80' is already in use",
		`service s_app: invalid CapabilityAdd: unknown capability: "port"`:        `5: services.app.cap_add: invalid CapabilityAdd`,
		"service s_app: requires secret key, which does not exist":                "6: services.app.secrets: requires",
		"service other: unknown\nservice s_app: already exists outside any stack": "service other: unknown\nstandard input:2: services.app: already",
		"secret key: too large": "8: secrets.key: too large",
	} {
		if got := p.Locate(message); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSyntaxErrorsNameInvisibleCauses(t *testing.T) {
	for file, want := range map[string]string{
		"```yaml\n" + appService + "```\n":                    "Markdown fence on line 1",
		"services:\n\tapp: {image: a}\n":                      "indent line 2 with spaces",
		"services:\n  app:\n    image:\u00a0a\n    user: b\n": "no-break space on line 3",
	} {
		if _, err := Load(t.Context(), Options{Dir: write(t, map[string]string{"compose.yaml": file}), Stack: "s"}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestErrorInAMergedListNamesEveryFile(t *testing.T) {
	dir := write(t, map[string]string{"compose.yaml": appService + "    cap_add: [FLY]", "compose.override.yaml": "services: {app: {cap_add: [KILL]}}"})
	p, err := Load(t.Context(), Options{Dir: dir, Stack: "s"})
	if err != nil {
		t.Fatal(err)
	}
	var problems apierr.List
	problems.Add("service", "s_app", apierr.At("TaskTemplate.ContainerSpec.CapabilityAdd", apierr.Invalid("unknown")))
	if got := p.LocateError(problems.Err()).Error(); !strings.Contains(got, "override.yaml:1: ") || !strings.Contains(got, "compose.yaml:4)") {
		t.Errorf("got %q, want both files", got)
	}
}
