package chart_test

import (
	"strings"
	"testing"

	"shoal/cli/load/chart"
	"shoal/manager/plan/deploy"
)

func TestErrorsOfManagersAreLocatedInTemplates(t *testing.T) {
	for template, want := range map[string]string{
		"services:\n  web:\n    image: web:1\n    working_dir: x":                                                              "app/templates/web.yaml: rendered line 4: services.web.working_dir: ",
		"apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec:\n  containers:\n    - {name: web, image: web, workingDir: x}": "web.yaml:6: Pod web: ",
	} {
		rendered, err := tryRender(t, files{"templates/web.yaml": template}, chart.RenderOptions{})
		must(t, err)
		fails(t, rendered.LocateError(deploy.CheckStack("r", &rendered.Content.Spec)), want, "absolute path")
		must(t, rendered.LocateError(nil))
	}
}

func TestMisplacedKeysInTemplatesAreReported(t *testing.T) {
	const template = `x-environment: &env
  A: b
x-route: a.test:80
services:
  web:
    image: web:1
    environment: *env
    labels: {helm.sh/hooks: test}`
	rendered, err := tryRender(t, files{"templates/web.yaml": template}, chart.RenderOptions{})
	must(t, err)
	got := rendered.Warnings
	if len(got) != 2 || !strings.Contains(got[0], "services.NAME.x-route?") || !strings.Contains(got[1], `"helm.sh/hook"?`) {
		t.Errorf("warnings %q", got)
	}
}
