package taskenv

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"shoal/api/runspec"
)

// resolve uses the target of a secret as its value.
func resolve(base []string, vars ...runspec.EnvVar) (*Env, error) {
	return Resolve(base, vars, func(v runspec.EnvVar) (Value, error) { return Value{Text: v.Secret, Secret: true}, nil })
}

func TestExpansionFollowsKubernetes(t *testing.T) {
	env, err := resolve([]string{"A=1", "B=2", "REF=$(A)", "EMPTY="})
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"$(A)-$(B)": "1-2", "$(REF)": "$(A)", "x$(EMPTY)y": "xy", "$(NONE)": "$(NONE)", "$()": "$()",
		"$$(A)": "$(A)", "$$$(A)": "$1", "$$$$(A)": "$$(A)", "$$": "$", "a$": "a$", "$A ${A}": "$A ${A}",
		"$(A": "$(A", "$(A $$": "$(A $", "$(A$(B))": "$(A$(B))", "$(A))": "1)", "$(foo$$var)": "$(foo$$var)", "$?_$(A)": "$?_1", "$£$(A)": "$£1",
	} {
		if got, _ := env.expand(text); got.Text != want {
			t.Errorf("%s expands to %s, want %s", text, got.Text, want)
		}
	}
}

func TestVariablesAreEvaluatedInOrder(t *testing.T) {
	env, err := resolve([]string{"A=1", "GONE"},
		runspec.EnvVar{Name: "B", Value: "$(A)$(C)"}, runspec.EnvVar{Name: "C", Secret: "$(A)"}, runspec.EnvVar{Name: "A", Value: "$(A)$(A)"})
	config := &container.Config{Labels: map[string]string{}, Cmd: []string{"x", "$(A)"}}
	if err != nil || env.Apply(config, true, false) != nil {
		t.Fatal(err)
	}
	if !slices.Equal(config.Env, []string{"GONE", "A=11", "B=1$(C)", "C=$(A)"}) || config.Entrypoint != nil || config.Cmd[1] != "11" {
		t.Errorf("got %+v", config)
	}
}

func TestErrorsDoNotRevealSecrets(t *testing.T) {
	doubling := []runspec.EnvVar{{Name: "V0", Secret: "hunter2"}}
	for i := range 64 {
		doubling = append(doubling, runspec.EnvVar{Name: "V" + strconv.Itoa(i+1), Value: strings.Repeat("$(V"+strconv.Itoa(i)+")", 2)})
	}
	check := func(err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for want, vars := range map[string][]runspec.EnvVar{
		"NUL": {{Name: "A", Secret: "hunter2\x00"}}, "UTF-8": {{Name: "A", Secret: "hunter2\xff"}}, "128 KiB": doubling,
	} {
		_, err := resolve(nil, vars...)
		check(err, want)
	}
	env, _ := resolve([]string{"UP=a/../b"}, doubling[:2]...)
	check(env.Apply(&container.Config{Cmd: []string{"$(V1)"}}, true, false), "program name")
	for text, want := range map[string]string{"$(V1)": "refers to a secret", "$(NONE)": "NONE is not set", "$(UP)": "without .."} {
		_, err := env.Subpath(text)
		check(err, want)
	}
}

func TestRedact(t *testing.T) {
	env, _ := resolve([]string{"USER=app"}, runspec.EnvVar{Name: "PW", Secret: "hunter2"}, runspec.EnvVar{Name: "URL", Value: "$(USER):$(PW)"})
	config := &container.Config{Labels: map[string]string{}, Cmd: []string{"--url=$(URL)"}}
	if err := env.Apply(config, true, true); err != nil || config.Cmd[0] != "--url=app:hunter2" {
		t.Fatal(err, config.Cmd)
	}
	config.Entrypoint = []string{"/app"} // the engine adds the image's
	for want, response := range map[string]any{
		`"Args":["--url=$(URL)"]`:  map[string]any{"Path": "/app", "Args": config.Cmd, "Config": config},
		`"Command":"--url=$(URL)"`: []container.Summary{{}, {Command: "/app " + config.Cmd[0], Labels: config.Labels}},
	} {
		body, _ := json.Marshal(response)
		if got, err := Redact(body); err != nil || strings.Contains(string(got), "hunter2") || !strings.Contains(string(got), want) {
			t.Errorf("got %s, %v", got, err)
		}
	}
}

func TestRedactProcesses(t *testing.T) {
	config := &container.Config{Env: []string{"P=hunter2", "MODE=serve"}, Labels: map[string]string{Label: `{"env":["P"]}`}}
	got, err := RedactProcesses([]byte(`{"Processes":[["1","db serve -p hunter2"]],"Titles":["PID","CMD"]}`), config)
	if err != nil || !strings.Contains(string(got), `"db serve -p (hidden)"`) {
		t.Errorf("got %s, %v", got, err)
	}
}
