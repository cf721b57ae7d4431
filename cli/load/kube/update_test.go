package kube_test

import (
	"fmt"
	"strings"
	"testing"

	"shoal/cli/load/kube"
)

func TestAnnotationsSelectAStrategy(t *testing.T) {
	const manifest = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web, annotations: {%s}}
spec: {template: {spec: {containers: [{name: web, image: "web:1"}]}}}`
	for annotations, want := range map[string]string{
		`shoal.canary: "5%,manual"`:                "&{steps=5%,manual <nil>}",
		`shoal.blue-green: "true"`:                 "&{<nil> promote=auto}",
		`shoal.canary: "5%,1%"`:                    "Deployment web: metadata.annotations: shoal.canary: steps: 1% follows 5%",
		`shoal.canary: 5%, shoal.blue-green: auto`: "exclude each other",
	} {
		result, err := kube.Translate("shop", []kube.File{{Name: "app.yaml", Text: fmt.Sprintf(manifest, annotations)}}, kube.Options{})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(result.Spec.Services[0].Strategy, result.Spec.Services[0].Labels)
		}
		if !strings.Contains(got, want) || err == nil && strings.Contains(got, "shoal.canary") {
			t.Errorf("%s: got %s, want %s", annotations, got, want)
		}
	}
}
