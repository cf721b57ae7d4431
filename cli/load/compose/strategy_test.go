package compose

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/apierr"
)

// updateConfigs returns a file for each update_config, which starts on line 6.
func updateConfigs(t *testing.T, configs ...string) Options {
	t.Helper()
	o := Options{Stack: "s", Dir: t.TempDir()}
	for i, config := range configs {
		o.Files = append(o.Files, filepath.Join(o.Dir, fmt.Sprintf("%d.yaml", i)))
		text := "services:\n  web:\n    image: web:1\n    deploy:\n      update_config:\n        " + config
		if err := os.WriteFile(o.Files[i], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return o
}

func TestStrategiesAreLoadedMergedAndExported(t *testing.T) {
	for files, want := range map[string]string{
		"x-canary: 5%,manual,hold=9s":                 "&{steps=5%,manual,hold=9s <nil>}",
		"x-canary: [5, 25%]":                          "&{steps=5%,25% <nil>}",
		"x-canary: {steps: 5%, min-requests: 0}":      "&{steps=5%,min_requests=0 <nil>}",
		"x-blue-green: true":                          "&{<nil> promote=auto}",
		"x-blue-green: {}":                            "&{<nil> promote=auto}",
		"x-blue-green: false":                         "<nil>",
		"x-blue-green: {promote: manual, retain: 0s}": "&{<nil> promote=manual,retain=0s}",

		"x-canary: [5%, manual] | x-canary: [manual, 9%, manual]":      "&{steps=manual,9%,manual <nil>}",
		"x-canary: {steps: [5%], hold: 9s} | x-canary: {steps: [50%]}": "&{steps=50%,hold=9s <nil>}",
		"x-canary: {steps: [5%]} | x-canary: {hold: 9s}":               "&{steps=5%,hold=9s <nil>}",
		"x-canary: [5%] | {x-canary: !reset null, x-blue-green: true}": "&{<nil> promote=auto}",

		"x-canary: [5%]\n  a: {extends: b}\n  b: {extends: web, deploy: {update_config: {x-canary: [9%]}}}": "&{steps=9% <nil>}",
	} {
		p, err := Load(t.Context(), updateConfigs(t, strings.Split(files, " | ")...))
		if err != nil {
			t.Errorf("%s: %v", files, err)
			continue
		}
		if got := fmt.Sprint(p.Spec.Services[0].Strategy); got != want || len(p.Warnings) > 0 {
			t.Errorf("%s: got %s, want %s; warnings: %v", files, got, want, p.Warnings)
		}
		p.Spec.Services[0].UpdateConfig = nil // as after "service create"
		if lost, err := Write(t.Context(), io.Discard, "s", p.Spec); err != nil || len(lost) > 0 {
			t.Errorf("%s: the export loses %v: %v", files, lost, err)
		}
	}
}

func TestMergedFileHasOnlyTheLastSteps(t *testing.T) {
	for raw, want := range map[bool]string{false: "- 9%", true: "${STEP:-9}%"} {
		var out strings.Builder
		err := Merged(t.Context(), &out, updateConfigs(t, "x-canary: [5%]", "x-canary: ['${STEP:-9}%']"), raw)
		if err != nil || strings.Contains(out.String(), "5%") || !strings.Contains(out.String(), want) {
			t.Errorf("got %v:\n%s", err, &out)
		}
	}
}

func TestStrategyErrorsAreLocated(t *testing.T) {
	for files, want := range map[string]string{
		"x-canary:":                         "x-canary: has no value",
		"x-canary: {}":                      "x-canary.steps: give at least one weight",
		"x-canary: [5%, soon]":              `x-canary[1]: invalid value "soon"`,
		"x-canary: [5%, null]":              "x-canary[1]: is required",
		"x-canary: {steps: [25%, 5%]}":      "x-canary.steps: 5% follows 25%",
		"x-canary: {steps: 5%, wait: 1m}":   "x-canary.wait: unknown key",
		"x-blue-green: {promote: }":         "x-blue-green.promote: must not be empty",
		"x-blue-green: [manual]":            "x-blue-green: must be a mapping",
		"x-canary: 5% | x-blue-green: true": "x-blue-green: x-canary and x-blue-green exclude each other",
		"x-canary: [5%] | x-canary: 9%":     "x-canary: cannot override a list or mapping with another form",
		"x-canary: 5%":                      "x-canary: refused",
		"x-blue-green: true":                "x-blue-green: refused",
	} {
		p, err := Load(t.Context(), updateConfigs(t, strings.Split(files, " | ")...))
		if err == nil {
			var problems apierr.List
			problems.Add("service", "s_web", apierr.At("Strategy.Canary", apierr.Invalid("refused")))
			problems.Add("service", "s_web", apierr.At("Strategy.BlueGreen", apierr.Invalid("refused too")))
			err = p.LocateError(problems.Err())
		}
		if !strings.Contains(err.Error(), ".yaml:6: services.web.deploy.update_config."+want) {
			t.Errorf("%s: got %v, want %s", files, err, want)
		}
	}
}
