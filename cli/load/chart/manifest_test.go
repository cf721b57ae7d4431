package chart_test

import (
	"slices"
	"testing"

	"shoal/api/appspec"
	"shoal/cli/load/chart"
)

const generatedPassword = `{{- $old := lookup "v1" "Secret" .Release.Namespace "db" }}
apiVersion: v1
kind: Secret
metadata: {name: db}
data:
  password: {{ if $old }}{{ $old.data.password }}{{ else }}{{ randAlphaNum 20 | b64enc }}{{ end }}
---
apiVersion: v1
kind: Pod
metadata: {name: db}
spec:
  containers: [{name: db, image: db, typo: 1, env: [{name: ALLOW_EMPTY_PASSWORD, value: "no"}], envFrom: [{secretRef: {name: db}}]}]
`

func TestManifestsKeepGeneratedPasswords(t *testing.T) {
	all := files{"templates/db.yaml": generatedPassword}
	first, err := tryRender(t, all, set())
	must(t, err)
	contains(t, first.Warnings[0], "app/templates/db.yaml:", "Pod db: spec.containers[0].typo: no effect")
	equal(t, "a switch is sensitive", slices.Contains(first.Content.Sensitive, "no"), false)
	password := string(first.Content.Spec.Secrets[0].Data)
	equal(t, "masked password", appspec.Mask(first.Content.Sensitive...).Replace(password), appspec.Hidden)

	second := render(t, all, chart.RenderOptions{Upgrade: true, Lookup: appspec.Lookup{Manifests: []string{first.Content.Manifest}}})
	equal(t, "password after an upgrade", string(second.Spec.Secrets[0].Data), password)
	if fresh := render(t, all, set()); string(fresh.Spec.Secrets[0].Data) == password {
		t.Error("another install got the same password")
	}
}

func TestManifestsAndComposeFilesDoNotMix(t *testing.T) {
	_, err := tryRender(t, files{"templates/db.yaml": generatedPassword, "templates/web.yaml": webService}, set())
	fails(t, err, "app/templates/web.yaml:1", "cannot be combined")
}

func TestDisabledDependencyMayBeMissing(t *testing.T) {
	all := files{
		"Chart.yaml":         metadata("app", "{name: db, version: 1.0.0, condition: db.enabled}"),
		"templates/web.yaml": webService,
	}
	equal(t, "services", len(render(t, all, set("db.enabled=false")).Spec.Services), 1)
	_, err := tryRender(t, all, set("db.enabled=true"))
	fails(t, err, "dependency db 1.0.0 is missing")
}
